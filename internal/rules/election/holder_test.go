package election

import "testing"

// Goal: a term whose job is due to end stays so, even if Expire has not been called yet. Method: a
// promise arrives just before that moment, at it, and after the deadline.
func TestHolder_LatePromiseExtendsNothing(t *testing.T) {
	for arrives, want := range map[Time]Time{799 * ms: 1600 * ms, 800 * ms: 1000 * ms, 1100 * ms: 1000 * ms} {
		h := Holder{Grace: 200 * ms}
		term := h.Elected("job", 5)
		if started := h.Promised(101*ms, h.Ask(100*ms), 900); len(started) != 1 || term.Deadline != 1000*ms {
			t.Fatalf("the first promise has left %+v", term)
		}
		if h.Promised(arrives, h.Ask(700*ms), 900); term.Deadline != want {
			t.Errorf("after a promise at %d the deadline is %d, want %d", arrives, term.Deadline, want)
		}
	}
}

// Goal: a promise does not extend a term that was stopped, since the steward is no longer bound for it.
func TestHolder_PromiseExtendsNoStoppedTerm(t *testing.T) {
	h := Holder{Grace: 200 * ms}
	term := h.Elected("job", 5)
	h.Promised(101*ms, h.Ask(100*ms), 900)
	h.Stop(200*ms, "job", 5, Withdrawn)
	h.Promised(301*ms, h.Ask(300*ms), 900)
	if want := 1000 * ms; term.Deadline != want {
		t.Errorf("the deadline is %d, want %d", term.Deadline, want)
	}
}
