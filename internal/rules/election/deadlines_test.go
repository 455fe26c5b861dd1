package election

import (
	"fmt"
	"testing"
)

// Goal: a term whose job is due to end stays so, even if Expire has not been called yet. Method: a
// promise arrives just before that moment, at it, and after the deadline.
func TestDeadlines_LatePromiseExtendsNothing(t *testing.T) {
	for arrives, want := range map[Time]Time{799 * ms: 1600 * ms, 800 * ms: 1000 * ms, 1100 * ms: 1000 * ms} {
		h := Deadlines{Grace: 200 * ms}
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
func TestDeadlines_PromiseExtendsNoStoppedTerm(t *testing.T) {
	h := Deadlines{Grace: 200 * ms}
	term := h.Elected("job", 5)
	h.Promised(101*ms, h.Ask(100*ms), 900)
	h.Stop(200*ms, "job", 5, Withdrawn)
	h.Promised(301*ms, h.Ask(300*ms), 900)
	if want := 1000 * ms; term.Deadline != want {
		t.Errorf("the deadline is %d, want %d", term.Deadline, want)
	}
}

// Goal: with many terms, the promise after an election starts that term alone. One that adds time extends all, and
// each job is told to end in time.
func TestDeadlines_ServesManyTerms(t *testing.T) {
	const terms = 10 * few
	h, served := Deadlines{Grace: 200 * ms}, 0
	for n := range terms {
		held := h.Elected(fmt.Sprint(n), 1)
		if started := h.Promised(ms, h.Ask(ms), 1000); len(started) != 1 || started[0] != held {
			t.Fatalf("the term %d has not started", n)
		}
		h.Expire(ms)
		served += len(h.Extended())
	}
	if h.Promised(100*ms, h.Ask(100*ms), 1000); served > terms+few*few || len(h.Extended()) != terms {
		t.Errorf("the first promises have served %d terms, and a later one %d", served, len(h.Extended()))
	}
	short := h.Elected("short", 1)
	h.Promised(200*ms, h.Ask(200*ms), 300)
	for _, c := range []struct {
		at     Time
		ending int
	}{{300*ms - 1, 0}, {300 * ms, 1}, {900*ms - 1, 0}, {900 * ms, terms}} {
		if ending, _ := h.Expire(c.at); len(ending) != c.ending {
			t.Errorf("at %d ms, %d jobs are to end, want %d", c.at/ms, len(ending), c.ending)
		}
	}
	if h.Done(short); h.Stop(0, "short", 1, Deleted) != nil || len(h.Lost()) != terms {
		t.Error("a term that is done is still known")
	}
}
