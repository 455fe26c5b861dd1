package diskless

import (
	"testing"

	"veche/raft"
)

// Goal: a later View does not seat a member again, which would start it with an empty disk under the same id.
func TestSeat_IsTakenOnce(t *testing.T) {
	n := voterAt("a", 11)
	first, _ := n.Duty(1)
	if first == nil {
		t.Fatal("the voter has no Seat")
	}
	n.hear(2, leaderOf(6, configOf(abc...)))
	if n.View().Index != 6 {
		t.Fatal("it has not adopted the later View")
	}
	if second, _ := n.Duty(2); second != first {
		t.Errorf("it has taken the Seat %+v", second)
	}
}

// Goal: a leader shows no View of its own before the revision is raised, since stewards would take tokens from it.
func TestOffice_BeginsOnceTheClusterIsOpened(t *testing.T) {
	for _, opened := range []bool{false, true} {
		n, m := voterAt("c", 31), follower(31, configOf(abc...), 5)
		m.Term, m.Role, m.Confirmed, m.Opened = 2, raft.Leader, true, opened
		n.Observe(2, m)
		if shown := n.View().Term == m.Term; shown != opened {
			t.Errorf("opened is %v, and the View is of term %d", opened, n.View().Term)
		}
	}
}
