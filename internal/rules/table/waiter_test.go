package table

import "testing"

// Goal: a steward listens only if a hint may be about to come, and hurries unless one will.
func TestWaiter_ListensHurriesOrRests(t *testing.T) {
	aided := func(place int) Queue { return Queue{Place: place, Hinted: true, Moved: true} }
	for name, c := range map[string]struct {
		reads   []Queue // a minute apart
		deaf    bool
		listens bool
		pause   Time
	}{
		"next":                      {reads: []Queue{aided(1)}, listens: true, pause: pollMax},
		"next for long":             {reads: []Queue{aided(1), {Place: 1, Hinted: true}}, listens: true, pause: pollMax},
		"third":                     {reads: []Queue{aided(2)}, listens: true, pause: pollMax},
		"fourth":                    {reads: []Queue{aided(3)}, pause: 15 * ms},
		"far back, and moving fast": {reads: []Queue{aided(20), aided(12)}, listens: true, pause: pollMax},
		"just elected":              {reads: []Queue{aided(1), aided(0)}, listens: true, pause: pollMax},
		"a master being preempted":  {reads: []Queue{aided(1), aided(0), aided(0)}, pause: pollMin},
		"behind a slow start":       {reads: []Queue{{Place: 1, Moved: true}}, listens: true, pause: pollMin},
		"behind a pooler":           {reads: []Queue{aided(1)}, deaf: true, listens: true, pause: pollMin},
		"without a key":             {reads: []Queue{aided(1), aided(-1), aided(-1)}, pause: pollMax},
	} {
		w, p, now := Waiter{Hears: !c.deaf}, Position{}, Time(0)
		for _, q := range c.reads {
			now, w.Pace = now+60*second, Pace{TTL: 15 * second}
			w.Saw(now, &p, q)
		}
		if listens, pause := now < w.ListensUntil(now), w.Next(now); listens != c.listens || pause != c.pause {
			t.Errorf("%s: it listens: %v, and pauses for %d ms", name, listens, pause/ms)
		}
		if w.Forget(&p); w.near != 0 || len(w.next) != 0 {
			t.Errorf("%s: the waiter stays %+v", name, w)
		}
	}
}

// Goal: without hints, the next candidate polls often during a deploy. After five minutes it is at rest, as the others
// are after a second.
func TestWaiter_StaysAlertWithoutHints(t *testing.T) {
	for place, want := range map[int][]Time{1: {31, 100, 500}, 2: {500, 500, 500}} {
		w, now := Waiter{Pace: Pace{TTL: 15 * second}}, Time(0)
		w.Saw(now, &Position{}, Queue{Place: place, Moved: true})
		for i, at := range []Time{second, 10 * second, 300 * second} {
			for now < at {
				now += w.Next(now)
			}
			if pause := w.Next(at) / ms; pause != want[i] {
				t.Errorf("at the place %d, the pause after %d s is %d ms, want %d", place, at/second, pause, want[i])
			}
		}
	}
}

// Goal: a wait for a lock does not make a steward alert for a queue that has long stood still.
func TestWaiter_IsAlertOnlyForTheQueueThatHasMoved(t *testing.T) {
	for name, end := range map[string]func(*Waiter, *Position){
		"it gets the lock": func(w *Waiter, p *Position) { w.Saw(100*second, p, Queue{}) },
		"it gives up":      (*Waiter).Forget,
	} {
		var job, lock Position
		w := &Waiter{}
		w.Saw(0, &job, Queue{Place: 1, Moved: true})
		w.Saw(99*second, &lock, Queue{Place: 1, Moved: true})
		w.Pace = Pace{TTL: 15 * second}
		during := w.Next(100*second) / ms
		if end(w, &lock); during != 31 || w.Next(100*second)/ms != 316 {
			t.Errorf("%s: it pauses for %d ms, and then for %d", name, during, w.Next(100*second)/ms)
		}
	}
}

// Goal: a pooler and a slow database get no extras, and a hint that has failed is not tried again at once.
func TestExtras_NeedAQuickAndDirectConnection(t *testing.T) {
	for name, c := range map[string]struct {
		ttl, took    Time
		direct, want bool
	}{
		"direct":             {15 * second, ms, true, true},
		"pooled":             {15 * second, ms, false, false},
		"slow for its TTL":   {2 * second, 101 * ms, true, false},
		"slower than a poll": {600 * second, 501 * ms, true, false},
	} {
		e := Extras{TTL: c.ttl}
		for writes := 1; writes <= prepareAfter; writes++ {
			e.Ended(c.took, c.direct, false)
			if e.Ended(c.took, c.direct, true); e.Hints(0) != c.want || e.Prepares() != (c.want && writes == prepareAfter) {
				t.Errorf("%s: after %d writes, it hints: %v, and prepares: %v", name, writes, e.Hints(0), e.Prepares())
			}
		}
		e.Connects()
		if e.HintFailed(0); e.Prepares() || e.Hints(mutedFor-1) || e.Hints(mutedFor) != c.want {
			t.Errorf("%s: the state is %+v", name, e)
		}
	}
}

// Goal: a time of the steward gets the server's date, whether it is before or after the latest renewal.
func TestDating_CarriesTheServersDateForward(t *testing.T) {
	var d Dating
	if d.Latest(second) != 0 {
		t.Error("there is a date before the first answer")
	}
	if d.Renewed(100*second, date(0)); d.Latest(90*second) != date(-10) || d.Latest(3700*second) != date(3600) {
		t.Errorf("the dates are %d and %d", d.Latest(90*second), d.Latest(3700*second))
	}
}
