package journal

import (
	"slices"
	"testing"
	"time"
)

// Goal: the judge finds two masters, whatever the order in which their lines arrive. Method: lines
// of two nodes, of which the second node's are read first.
func TestJournal_FindsViolations(t *testing.T) {
	for _, c := range []struct {
		name          string
		first, second []string
		want          []string
	}{
		{"in turn", []string{"step 1 5 1000", "step 1 5 2000"}, []string{"step 2 6 2001"}, nil},
		{"overlap", []string{"step 1 5 1000", "step 1 5 5000"}, []string{"step 2 6 2000"}, []string{"n2 (token 6) began 3ms before n1 (token 5) ended"}},
		{"smaller token", []string{"step 1 5 1000"}, []string{"step 2 4 2000"}, []string{"n2 (token 4) followed n1 (token 5)"}},
		{"no tokens", []string{"step 1 0 1000"}, []string{"step 2 0 2000"}, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			if got := Violations(historyOf(t, c.first, c.second)); !slices.Equal(got, c.want) {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func historyOf(t *testing.T, nodes ...[]string) []Term {
	j := New()
	for node, lines := range slices.Backward(nodes) {
		for _, line := range lines {
			if !j.Record(node, line) {
				t.Fatalf("%q was not recorded", line)
			}
		}
	}
	return j.History()
}

// Goal: a gap counts from the fault or the old job's last step, whichever is later.
func TestJournal_MeasuresTheVacancy(t *testing.T) {
	history := historyOf(t, []string{"step 1 5 1000", "step 1 5 4000"}, []string{"step 2 6 9000", "step 2 6 20000"})
	for fault, want := range map[int64]time.Duration{2000: 5 * time.Millisecond, 6000: 3 * time.Millisecond, 10000: 0} {
		if got := Vacancy(history, time.UnixMicro(fault), time.UnixMicro(9000)); got != want {
			t.Errorf("after a fault at %d: got %v, want %v", fault, got, want)
		}
	}
}
