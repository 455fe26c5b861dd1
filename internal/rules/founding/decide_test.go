package founding

import (
	"testing"

	"veche/raft"
)

// Package daemon has the table of all combinations. These tests name the cases that safety rests on.

var (
	self      = raft.Member{ID: 1, Incarnation: 7}
	own, one  = raft.FoundAlone(self, 1, nil)
	three     = raft.Configuration{Members: []raft.Member{self, {ID: 2}, {ID: 3}}, Voters: []raft.NodeID{1, 2, 3}}
	another   = raft.ClusterID{1}
	told      = Settings{Found: true, Listed: 1}
	loneEtcd  = Settings{Kind: Etcd, Listed: 1}
	loneVoter = Settings{Kind: Voter, Found: true, Listed: 1}
)

// Goal: a server founds alone only on command or warily, and by itself never after a claim.
func TestDecide_FoundsNoSecondCluster(t *testing.T) {
	wary, sought := Decision{Action: FoundAlone, Wary: true}, Decision{Action: Refuse, Reason: Sought}
	for _, c := range []struct {
		name     string
		settings Settings
		disk     Disk
		want     Decision
	}{
		{"veche serve alone", Settings{Listed: 1}, Disk{Alone: true}, Decision{Action: AwaitOperator}},
		{"veche found", told, Disk{Alone: true}, Decision{Action: FoundAlone}},
		{"veche found again", told, Disk{Known: true, Stage: Member}, Decision{Action: Refuse, Reason: Exists}},
		{"a lone seat", Settings{Kind: Seat, Found: true}, Disk{Alone: true}, Decision{Action: FoundAlone}},
		{"a lone etcd", loneEtcd, Disk{Alone: true}, wary},
		{"a lone voter", loneVoter, Disk{Alone: true}, wary},
		{"a lone voter again", loneVoter, Disk{Known: true, Stage: Member, SelfFounded: true}, Decision{Action: Resume}},
		{"claimed while empty", loneEtcd, Disk{Claimed: true}, sought},
		{"a voter waits instead", loneVoter, Disk{Claimed: true, Alone: true}, Decision{Action: AwaitCluster}},
		{"claimed while pledged", loneEtcd, Disk{Known: true, Claimed: true, Stage: Pledged, Alone: true}, sought},
		{"claimed after founding", Settings{Listed: 3}, Disk{Known: true, Claimed: true, Stage: Member, SelfFounded: true}, Decision{Action: Refuse, Reason: Second}},
		{"claimed, and then restored", loneVoter, Disk{Known: true, Claimed: true, Stage: Member}, Decision{Action: Resume}},
		{"a longer list after a pledge", Settings{Kind: Etcd, Listed: 3}, Disk{Known: true, Stage: Pledged, Alone: true}, Decision{Action: AwaitOperator}},
		{"--join after a pledge", Settings{Kind: Etcd, Join: true}, Disk{Known: true, Stage: Pledged, Alone: true}, Decision{Action: AwaitOperator}},
		{"a list of three", Settings{Kind: Etcd, Listed: 3}, Disk{}, Decision{Action: MeetFounders}},
		{"an added server", Settings{Kind: Etcd, Existing: true, Listed: 3}, Disk{}, Decision{Action: Join}},
		{"an interrupted join", Settings{Join: true}, Disk{Known: true, Stage: Listed}, Decision{Action: Join}},
	} {
		if got := Decide(c.settings, c.disk); got != c.want {
			t.Errorf("%s: got %+v, want %+v", c.name, got, c.want)
		}
	}
}

// Goal: a list of one makes a server alone only if neither its log nor a cluster knows better.
func TestRead_TheLogGoesBeforeTheList(t *testing.T) {
	for _, c := range []struct {
		name  string
		log   raft.Restored
		taken raft.ClusterID
		want  Disk
	}{
		{name: "empty", want: Disk{Alone: true}},
		{name: "taken", taken: another, want: Disk{Stage: Member}},
		{name: "listed", log: raft.Restored{Cut: raft.Base{Config: three}}, want: Disk{Stage: Listed}},
		{name: "pledged", log: raft.Restored{Hard: raft.HardState{Standing: raft.Pledged, Cluster: another}}, want: Disk{Stage: Pledged, Alone: true}},
		{name: "joining", log: raft.Restored{Hard: raft.HardState{Cluster: another}}, want: Disk{Stage: Member}},
		{name: "damaged", log: raft.Restored{Hard: raft.HardState{Standing: raft.Damaged}}, want: Disk{Stage: Member}},
		{name: "founded", log: raft.Restored{Hard: own}, want: Disk{Stage: Member, SelfFounded: true}},
	} {
		if got := Read(&c.log, self, one, c.taken); got != c.want {
			t.Errorf("%s: got %+v, want %+v", c.name, got, c.want)
		}
	}
}

// Goal: a dial ends a cluster if, and only if, that may be an accident.
func TestGivesWay_OnlyAnAccident(t *testing.T) {
	for _, c := range []struct {
		name     string
		settings Settings
		now      raft.Status
		want     bool
	}{
		{"a lone etcd", loneEtcd, raft.Status{Cluster: own.Cluster, Config: one}, true},
		{"a grown etcd", loneEtcd, raft.Status{Cluster: own.Cluster, Config: three}, false},
		{"a grown voter", loneVoter, raft.Status{Cluster: own.Cluster, Config: three}, true},
		{"a restored voter", loneVoter, raft.Status{Cluster: another, Config: one}, false},
		{"veche found", told, raft.Status{Cluster: own.Cluster, Config: one}, false},
	} {
		if got := GivesWay(c.settings, self, &c.now); got != c.want {
			t.Errorf("%s: got %v", c.name, got)
		}
	}
}

// Goal: each server that may found a cluster for veche elect waits for the opening, so that no token falls.
func TestOpens_EveryFounderOfAnElection(t *testing.T) {
	for s, want := range map[Settings]bool{loneVoter: true, {Kind: Voter, Listed: 3}: true, {Kind: Seat}: true, {Kind: Voter, Join: true}: false, loneEtcd: false, told: false} {
		if s.Opens() != want {
			t.Errorf("%+v: got %v", s, !want)
		}
	}
}
