package monitor

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"veche/internal/rules/termhistory"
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
