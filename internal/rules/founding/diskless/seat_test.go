package diskless

import (
	"testing"

	"veche/raft"
)

// Goal: a later View does not seat a member again, which would start it with an empty disk under the same id.
func TestSeat_IsTakenOnce(t *testing.T) {
	n := voterAt("a", 11)
	first := n.Seat
	if first == nil {
		t.Fatal("the voter has no Seat")
	}
	n.hear(2, leaderOf(6, configOf(abc...)))
	if n.View().Index != 6 {
		t.Fatal("it has not adopted the later View")
	}
	if n.Seat != first {
		t.Errorf("it has taken the Seat %+v", n.Seat)
	}
}

// Goal: a leader shows no View of its own before the revision is raised, since stewards would take tokens from it.
func TestPeerTable_BeginsOnceTheClusterIsOpened(t *testing.T) {
	for _, opened := range []bool{false, true} {
		n, m := voterAt("c", 31), follower(31, configOf(abc...), 5)
		m.Term, m.Role, m.Confirmed, m.Opened = 2, raft.Leader, true, opened
		n.Observe(2, m)
		if shown := n.View().Term == m.Term; shown != opened {
			t.Errorf("opened is %v, and the View is of term %d", opened, n.View().Term)
		}
	}
}

// Goal: a member runs only as long as its Seat is valid. Method: give a voter each reason to stop.
func TestSeat_Ends(t *testing.T) {
	foreign := func(revision int64, trusted bool) func(*Node) {
		c := &Status{View: View{Cluster: raft.ClusterID{2}, Term: 1, Revision: revision}}
		return func(n *Node) { n.Accept(2, c, trusted) }
	}
	without := leaderOf(6, configOf(abc...))
	config := &without.View.Config
	config.Members, config.Voters = config.Members[1:], config.Voters[1:]
	for name, row := range map[string]struct {
		event  func(*Node)
		seated bool
	}{
		"nothing":              {func(*Node) {}, true},
		"a founding":           {func(n *Node) { n.Reserve(12) }, false},
		"its removal":          {func(n *Node) { n.hear(2, without) }, false},
		"a later cluster":      {foreign(2000, true), false},
		"a stranger's cluster": {foreign(2000, false), true},
		"an earlier cluster":   {foreign(500, true), true},
		"a failure":            {func(n *Node) { n.Ended(2, true) }, false},
	} {
		n := voterAt("a", 11)
		if row.event(n); (n.Seat != nil) != row.seated || (n.ID == 11) != row.seated {
			t.Errorf("after %s, it has the Seat %v and the CandidateID %d", name, n.Seat, n.ID)
		}
	}
}

// Goal: a candidate that kept its CandidateID for a founding takes another when it finds a leader, and can be added.
func TestSeat_IsOpenToAFormerFounder(t *testing.T) {
	n := nodeAt("d", 100)
	n.Reserve(101)
	if n.Status(2).Guest {
		t.Fatal("a founder is a guest")
	}
	if n.hear(3, leaderOf(5, configOf(abc...))); !n.Status(3).Guest || n.ID == 101 {
		t.Errorf("its Status is %+v", n.Status(3))
	}
}
