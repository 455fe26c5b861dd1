package capacity

import (
	"testing"

	"veche/raft"
)

// clusterOf returns what member 1 knows while it leads members with these reports.
func clusterOf(rooms ...raft.Room) *Cluster {
	c := &Cluster{Config: new(raft.Configuration), Self: 1, Leader: 1, Own: rooms[0], Rooms: map[raft.NodeID]raft.Room{}}
	for i, r := range rooms {
		id := raft.NodeID(i + 1)
		c.Config.Members, c.Config.Voters = append(c.Config.Members, raft.Member{ID: id, Level: raft.LevelNow}), append(c.Config.Voters, id)
		c.Rooms[id] = r
	}
	return c
}

func disk(bytes int64) raft.Room   { return raft.Room{Disk: bytes, DiskNow: bytes} }
func memory(bytes int64) raft.Room { return raft.Room{Memory: bytes, MemoryNow: bytes} }

func TestLimits_OfDisksFollowTheMajority(t *testing.T) {
	silent := raft.Room{Disk: 900, Silent: true}
	joint := clusterOf(disk(900), disk(800), disk(100), disk(200))
	joint.Config.Voters, joint.Config.Outgoing = []raft.NodeID{1, 3, 4}, []raft.NodeID{1, 2, 3}
	learner := clusterOf(disk(900), disk(100))
	learner.Config.Voters, learner.Config.Learners = []raft.NodeID{1}, []raft.NodeID{2}
	for name, c := range map[string]struct {
		*Cluster
		want Limit
	}{
		"alone":       {clusterOf(disk(100)), Limit{100, 1}},
		"two":         {clusterOf(disk(900), disk(100)), Limit{100, 2}},
		"three":       {clusterOf(disk(100), disk(900), disk(400)), Limit{400, 3}},
		"one is down": {clusterOf(disk(400), silent, disk(100)), Limit{100, 3}},
		"no majority": {clusterOf(disk(400), silent, silent), Limit{400, 1}},
		"joint":       {joint, Limit{200, 4}},
		"a learner":   {learner, Limit{900, 1}},
	} {
		if got := c.Limits(0).Disk; got != c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}

// A member that hears only the leader believes it that a majority has room.
func TestLimits_OfAPausedMemberFollowTheLeader(t *testing.T) {
	for majority, want := range map[int64]bool{100: false, 400: true} {
		c := clusterOf(disk(100), raft.Room{Disk: 900, MajorityDisk: majority, Size: 200}, raft.Room{Disk: 400, Silent: true})
		c.Leader = 2
		if l := c.Limits(0); c.Lacks(&l, 1) != want {
			t.Errorf("with a majority at %d: %+v", majority, l)
		}
	}
}

// The least memory counts, also while its member is down, unless the store has outgrown it long ago.
func TestLimits_OfMemoryFollowTheSmallestMember(t *testing.T) {
	down := memory(100)
	down.Silent = true
	for resident, want := range map[int64]Limit{50: {100, 3}, 112: {100, 3}, 113: {400, 2}, 500: {100, 3}} {
		c := clusterOf(memory(900), memory(400), down)
		c.Own.Resident = resident
		if got := c.Limits(0).Memory; got != want {
			t.Errorf("with %d bytes: %+v, want %+v", resident, got, want)
		}
	}
}

// The example in the documentation of the package.
func TestLimits_OfTheExample(t *testing.T) {
	var rooms []raft.Room
	for i, volume := range []int64{160, 400, 1000} {
		lasting, now := Volume{Free: volume << 20}.Capacity(Usage{}, 2<<30)
		if want := []int64{49, 126, 324}[i]; lasting>>20 != want || now>>20 < want-want/8 {
			t.Errorf("%d MiB allow %d MiB, and %d now; want %d", volume, lasting>>20, now>>20, want)
		}
		rooms = append(rooms, disk(lasting))
	}
	c := clusterOf(rooms...)
	l := c.Limits(0)
	if l.Disk.Member != 2 || l.Lacks(rooms[0], 55<<20, 0) || !l.Lacks(rooms[0], 56<<20, 0) || l.Lacks(rooms[1], 200<<20, 0) {
		t.Errorf("%+v", l)
	}
}

func TestRenewal_FollowsTheRoom(t *testing.T) {
	for name, c := range map[string]struct {
		limits Limits
		usage  Usage
		want   int64 // -1 if none is due
	}{
		"no limit":            {Limits{}, Usage{Size: 5}, -1},
		"a removed limit":     {Limits{}, Usage{Size: 5, Quota: 9}, 0},
		"a setting is exact":  {Limits{Quota: Limit{Bytes: 1000}}, Usage{Quota: 999}, 1000},
		"a few large values":  {Limits{Memory: Limit{Bytes: 800}}, Usage{Size: 100, Quota: 800}, -1},
		"more large values":   {Limits{Memory: Limit{Bytes: 800}}, Usage{Size: 101, Quota: 800}, 901},
		"they were compacted": {Limits{Memory: Limit{Bytes: 800}}, Usage{Quota: 2000}, 800},
		"garbage":             {Limits{Disk: Limit{Bytes: 800}, DiskNow: Limit{Bytes: 300}}, Usage{Size: 200, Quota: 800}, 300},
		"full stays full":     {Limits{Disk: Limit{Bytes: 100}}, Usage{Size: 500, Quota: 400}, -1},
	} {
		if got, due := c.limits.Renewal(c.usage); due != (c.want >= 0) || due && got != c.want {
			t.Errorf("%s: %d, %v", name, got, due)
		}
	}
}
