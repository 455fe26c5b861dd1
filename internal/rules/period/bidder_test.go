package period

import (
	"strings"
	"testing"
)

// play takes a start to its verdict, and returns that, the key's value, and how often it has read.
// meanwhile changes the key before each read.
func play(s *Start, value string, over bool, meanwhile func(reads int, value string) string) (Action, string, int) {
	b, reads := Bidder{Start: s}, 0
	for step := b.Begin(); ; {
		if step.Amendment.Value != "" {
			value = applied(value, step.Amendment)
		}
		switch step.Action {
		case Amend:
			step = b.Saw(value)
		case Read:
			if reads++; meanwhile != nil {
				value = meanwhile(reads, value)
			}
			step = b.Saw(value)
		case Inspect:
			step = b.Inspected(over)
		default:
			return step.Action, value, reads
		}
	}
}

// Goal: each state of a claim, and each fate of its claimant, gives the verdict that the manual's table has.
func TestBidder_Verdicts(t *testing.T) {
	const old = "at 5.03 by a (A)" // as earlier releases have stored it
	const oldRuns, own = old + ", running with token 7 and lease ff", "by b (B), waiting, unless killed"
	a, patient, next := claimOf("a", 5, false), claimOf("a", 5, false), claimOf("c", 6, false).waiting()
	patient.patient = true
	waiting, running := a.waiting(), a.Running(Runner{7, 255}).Value
	answers := func(_ int, value string) string { answer, _ := a.Answer(value); return applied(value, answer) }
	crowded := func(n int, value string) string { return answers(n, value) + askedBy + "C?" }
	becomes := func(at int, next string) func(int, string) string {
		return func(n int, value string) string { return map[bool]string{true: next, false: value}[n == at] }
	}
	for _, c := range []struct {
		name, found string
		over        bool
		meanwhile   func(int, string) string
		want        Action
		leaves      string
		reads       int
	}{
		{"the first start", "", false, nil, Won, own, 0},
		{"done", a.Done().Value, true, nil, Yield, ", done", 0},
		{"failed", old + failed + "3", true, nil, Failed, "with 3", 0},
		{"runs", running, false, answers, Yield, running, 1},
		{"waits", waiting, false, answers, Yield, waiting, 1},
		{"others ask all the time", running, false, crowded, Yield, "C?", 1},
		{"fails meanwhile", running, false, becomes(2, old+failed+"3"), Failed, "with 3", 2},
		{"killed", running, false, nil, Silent, "B?", 7},
		{"killed, and asked before", running + askedBy + "C?", false, nil, Silent, "C?", 8},
		{"killed, and its term is over", running, true, nil, Failed, "is killed", 0},
		{"killed, and the next period comes", running, false, becomes(5, next), Silent, next, 5},
		{"the next period comes at once", running, false, becomes(1, "at 6.03 by c (C), done"), Yield, "done", 1},
		{"killed while it waits", waiting, false, nil, Won, own, 7},
		{"killed while it waits patiently", patient.waiting(), false, nil, Silent, "B?", 7},
		{"killed while it waits for the next period", next, false, nil, Silent, "B?", 7},
		{"gives its period back", waiting, false, becomes(1, a.Failed("124").Value), Won, own, 1},
		{"deleted", running, false, becomes(1, ""), Won, own, 1},
		{"no state", old, true, nil, Yield, old, 0},
		{"runs, and is not open", oldRuns, false, nil, Yield, oldRuns, 0},
		{"not open, and its term is over", oldRuns, true, nil, Failed, "is killed", 0},
	} {
		got, value, reads := play(startAt("b", 5, 4), c.found, c.over, c.meanwhile)
		if got != c.want || !strings.HasSuffix(value, c.leaves) || reads != c.reads {
			t.Errorf("%s: the verdict is %d after %d reads, and leaves %q", c.name, got, reads, value)
		}
	}
}

// Goal: a start in the last hour claims the next period, unless one in the hour before has marked the claim.
func TestBidder_MarkForbidsAnEarlyClaim(t *testing.T) {
	before, last := startAt("b", 5, 22), startAt("c", 5, 23)
	before.LateBefore, last.Bids = date(5, 1), append(last.Bids, bidAt(6, 0))
	last.Bids[1].Limit = date(5, 1)
	for _, found := range []string{"at 5.00 by a (A), done", "at 5.00 by a (A), running with token 7 and lease ff"} {
		if got, _, _ := play(last, found, false, nil); got != Won {
			t.Errorf("a daily line gets the verdict %d", got)
		}
		_, value, _ := play(before, found, false, nil)
		for range 2 {
			var got Action
			if got, value, _ = play(last, value, true, nil); got == Won {
				t.Errorf("an hourly line runs again after %q", found)
			}
		}
		if got, _, _ := play(startAt("d", 6, 0), value, false, nil); got != Won {
			t.Errorf("the next day gets the verdict %d", got)
		}
	}
}
