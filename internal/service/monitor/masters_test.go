package monitor

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"veche/internal/rules/termhistory"
	"veche/internal/service/api"
)

func TestMasterChanges_PairsTheTermsOfAnElection(t *testing.T) {
	type terms = []termhistory.Term
	term := func(election, master string, since, until int64, reason termhistory.Reason) termhistory.Term {
		return termhistory.Term{Election: election, Master: master, Token: 1, Since: since, Until: until, Reason: reason}
	}
	died, lock := term("job", "a", 1, 5, termhistory.Died), term("lock", "c", 7, 8, termhistory.Finished)
	for _, c := range []struct {
		name  string
		terms terms
		want  string
	}{
		{"a take-over", terms{term("job", "b", 5, 0, ""), died}, "5 a>b died;1 >a ;"},
		{"no successor", terms{died}, "5 a> died;1 >a ;"},
		{"a late successor", terms{term("job", "b", 9000, 0, ""), died}, "9000 >b ;5 a> died;1 >a ;"},
		{"another election", terms{term("other", "b", 3, 0, ""), died}, "5 a> died;3 >b ;1 >a ;"},
		{"short locks", append(slices.Repeat(terms{lock}, 100), died), "5 a> died;1 >a ;"},
		{"no time", terms{term("job", "a", 0, 0, "")}, ""},
		{"many", slices.Repeat(terms{term("job", "a", 1, 1, termhistory.Died)}, 100),
			"1 a> died;" + strings.Repeat("1 a>a died;", lookChangesMax-1)},
		{"a user's text", terms{term("job", strings.Repeat("\n", 999), 1, 0, "")},
			"1 >" + strings.Repeat("?", textShown/2) + "…" + strings.Repeat("?", textShown/2) + " ;"},
	} {
		var got strings.Builder
		for _, m := range masterChanges(c.terms) {
			fmt.Fprintf(&got, "%d %s>%s %s;", m.AtMS, m.From, m.To, m.Reason)
		}
		if got.String() != c.want {
			t.Errorf("%s: got %q, want %q", c.name, &got, c.want)
		}
	}
}

// Goal: a term that lasts has the reason of the one before it in its own election, and no other.
func TestTermStarts_HaveTheLastReason(t *testing.T) {
	got := termStarts([]termhistory.Term{
		{Election: "first", Master: "d", Token: 4, Since: 9},
		{Election: "job", Master: "c", Token: 3, Since: 8},
		{Election: "job", Master: "b\n", Token: 2, Since: 5, Until: 7, Reason: termhistory.Failed, Detail: "exit 3"},
		{Election: "job", Master: "a", Token: 1, Since: 1, Until: 5, Reason: termhistory.Died},
	})
	failed := api.MasterChange{AtMS: 7, Election: "job", From: "b?", Reason: "failed", Detail: "exit 3", Unplanned: true}
	if want := (map[presentTerm]termStart{{"first", 4}: {since: 9}, {"job", 3}: {8, failed}}); !maps.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

// Goal: each election without a master is listed with its last term, however many locks follow. A lock that was
// released is not, and one that has failed displaces no job.
func TestVacancies_OutlastLocks(t *testing.T) {
	var terms []termhistory.Term
	add := func(name string, until int64, reason termhistory.Reason) {
		terms = append(terms, termhistory.Term{Election: name, Master: "a", Until: until, Reason: reason})
	}
	add("held", 0, "")
	add("job", 8, termhistory.Declined)
	for k := range 30 {
		add(fmt.Sprint("long ", k), 1e6, termhistory.Finished)
		add(fmt.Sprint("of etcd ", k), 1e6, termhistory.Unknown)
		add(fmt.Sprint("lock ", k), 0, termhistory.Finished)
	}
	add("paused", 9, termhistory.Stopped)
	for _, name := range []string{"job", "held", "job"} {
		add(name, 5, termhistory.Died)
	}
	got := vacancies(terms)
	died := api.MasterChange{AtMS: 5, Election: "job", From: "a", Reason: "died", Unplanned: true}
	if len(got) != 2 || got[0] != died || got[1].Election != "paused" {
		t.Errorf("got %+v", got)
	}
	for k := range 30 {
		add(fmt.Sprint("failed ", k), 9, termhistory.Failed)
	}
	add("stopped", 1e6, termhistory.Stopped)
	if got := vacancies(terms); len(got) != lookVacantMax+1 || got[0].Election != "stopped" {
		t.Errorf("beside locks that have failed: %+v", got)
	}
}

// Goal: the end of a lost master is only an upper bound, unless it is dated or the time is that of the next term.
func TestChange_MarksALateEnd(t *testing.T) {
	lost, next := termhistory.Term{Until: 5, Reason: termhistory.Lost}, termhistory.Term{Since: 6}
	dated := termhistory.Term{Until: 5, Reason: termhistory.Lost, Dated: true}
	var none termhistory.Term
	if !change(lost, none).Before || change(dated, none).Before || change(lost, next).Before {
		t.Errorf("got %+v, %+v and %+v", change(lost, none), change(dated, none), change(lost, next))
	}
}
