//go:build upgrade

package upgrade

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"veche/internal/dev/testbed"
)

// Goal: a release and this tree show the same history, whichever of them the candidates and the servers have.
// Method: each program ends a term before an upgrade, during it, after it, and after the rollback.
func TestHistory_IsReadByBothReleases(t *testing.T) {
	s, terms := start(t, released), 0
	at := "--endpoints=" + testbed.Endpoints(s.Members...)
	type term struct{ Master, Until, Reason string }
	history := func(program string) (all []term) {
		shown := s.run(program, "elections", "--history", "-ojson", "--endpoints", s.n1.ClientAddr())
		s.must(json.Unmarshal([]byte(shown), &all))
		return all
	}
	addTerms := func() {
		for _, program := range []string{current, released} {
			terms++
			s.run(program, "elect", "job", at, "--once", fmt.Sprint("--value=m", terms), "--", "true")
		}
		s.Until("all terms are written", func() bool {
			records := s.run(current, "get", "/veche/terms/", "--prefix", at)
			return strings.Count(records, "finished") == terms
		})
		old, today := history(released), history(current)
		undated := func(x term) bool { return x.Until == "" || x.Reason != "finished" }
		if len(today) != terms || !slices.Equal(old, today) || slices.ContainsFunc(today, undated) {
			t.Fatalf("of %d terms, the release shows %v, and this tree %v", terms, old, today)
		}
	}
	addTerms()
	s.roll(current, s.n1)
	addTerms()
	s.roll(current, s.n2, s.n3)
	addTerms()
	if !strings.Contains(s.run(current, "get", "/veche/terms/", "--prefix", at), "\t+") {
		t.Fatal("no record has the mark of a dated end")
	}
	s.roll(released, s.Members...)
	addTerms()
}
