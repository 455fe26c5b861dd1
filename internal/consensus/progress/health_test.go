package progress

import (
	"testing"

	"veche/raft"
)

// Goal: each probe fails only for what its caller can cure. Method: verdicts of member 1, whose leader is 2 unless it is alone.
func TestHealth_EachProbeHasItsOwnReasons(t *testing.T) {
	type probes struct{ unhealthy, unready, allWait, restart bool }
	for _, x := range []struct {
		name                     string
		own, leader              Cause
		seconds                  raft.Duration
		relieved, blocked, alone bool
		want                     probes
	}{
		{name: "sound"},
		{name: "another is stuck", leader: Disk},
		{name: "blocked by others", leader: Disk, blocked: true, want: probes{unhealthy: true, allWait: true}},
		{name: "one disk", own: Disk, seconds: 99, relieved: true, want: probes{unhealthy: true, unready: true}},
		{name: "all disks", own: Disk, leader: Disk, seconds: 99, blocked: true, want: probes{unhealthy: true, allWait: true}},
		{name: "link", own: Link, seconds: 99, relieved: true, want: probes{unhealthy: true, unready: true}},
		{name: "deleted", own: Deleted, seconds: 99, relieved: true, want: probes{unhealthy: true, unready: true}},
		{name: "catching up", own: Behind, seconds: 99, want: probes{unhealthy: true}},
		{name: "a machine that may wait for its disk", own: Machine, seconds: 2, relieved: true, want: probes{unhealthy: true, unready: true}},
		{name: "one machine", own: Machine, seconds: 5, relieved: true, want: probes{unhealthy: true, unready: true, restart: true}},
		{name: "all machines", own: Machine, leader: Machine, seconds: 99, want: probes{unhealthy: true, allWait: true}},
		{name: "a slow command alone", own: Machine, seconds: 59, alone: true, want: probes{unhealthy: true, allWait: true}},
		{name: "hung alone", own: Machine, seconds: 60, alone: true, want: probes{unhealthy: true, allWait: true, restart: true}},
	} {
		s := &raft.Status{Self: 1, Leader: 2, Config: raft.Configuration{Voters: []raft.NodeID{1, 2, 3}}}
		if x.alone {
			s.Leader, s.Config.Voters = 1, []raft.NodeID{1}
		}
		own := Finding{Member: 1, Cause: x.own, Waited: x.seconds * raft.Second}
		v := &Verdict{Own: own, Findings: []Finding{own, {Member: 2, Cause: x.leader}}, Relieved: x.relieved, Blocked: x.blocked}
		if got := (probes{Unhealthy(v, &s.Config) != "", Unready(v, &s.Config) != "", AllWait(v, s.Leader), NeedsRestart(v, s)}); got != x.want {
			t.Errorf("%s: got %+v, want %+v", x.name, got, x.want)
		}
	}
}
