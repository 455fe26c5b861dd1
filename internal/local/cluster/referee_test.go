package cluster

import (
	"strings"
	"testing"

	"veche/internal/daemon/cli/view"
)

// leading is a member that leads in a term.
func leading(name string, term uint64, confirmed bool) view.Member {
	return view.Member{Name: name, ID: name, Role: view.RoleLeader, Term: term, Confirmed: confirmed, LeaderID: name}
}

func TestReferee_SeesTwoLeadersOfOneTerm(t *testing.T) {
	// Election safety over samples: the same term with another leader is foul,
	// also when the samples are far apart.
	r := NewReferee(nil)
	r.Judge([]view.Member{leading("n1", 3, true)})
	r.Judge([]view.Member{leading("n2", 4, true)})
	if foul := r.Verdict(); foul != "" {
		t.Fatalf("a change of leader is called foul: %s", foul)
	}
	r.Judge([]view.Member{leading("n3", 3, false)})
	if foul := r.Verdict(); !strings.Contains(foul, "both led in term 3") {
		t.Fatalf("got %q", foul)
	}
}

func TestReferee_FindsTwoConfirmedLeaders(t *testing.T) {
	// Two confirmed leaders in one sample are pointed out for a second look; an
	// old one that is not confirmed is normal after a split.
	r := NewReferee(nil)
	if _, second := r.Judge([]view.Member{leading("n1", 3, false), leading("n2", 4, true)}); second >= 0 {
		t.Error("an unconfirmed old leader was counted")
	}
	if first, second := r.Judge([]view.Member{leading("n1", 3, true), {Err: "down"}, leading("n2", 4, true)}); first != 0 || second != 2 {
		t.Errorf("got %d and %d, want 0 and 2", first, second)
	}
	if _, changes := r.Seen(); changes != 2 {
		t.Errorf("%d changes of leader, want 2: of term 3 and of term 4", changes)
	}
}
