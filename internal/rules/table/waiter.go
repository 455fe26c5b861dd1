package table

import (
	"math"

	"veche/internal/rules/election"
)

const (
	// listenFor is for how long a steward listens after it was near the front of a queue. So a busy lock needs no
	// LISTEN for each turn.
	listenFor = 10 * second
	// nearPlace is the last place at which a steward listens in a queue that stands still.
	nearPlace = 2
)

// A Queue is what one read shows to a candidate.
type Queue struct {
	Place  int  // of its key; the oldest has 0, and -1 means that it has none, or is a member of a group
	Hinted bool // the stewards of all keys before it send hints
	Moved  bool // the queue differs from that of the read before, and has other keys too
}

// A Position is what a Waiter remembers of one queue. The zero value is that of a steward without a key.
type Position struct {
	place int
	aided bool // a hint will tell of the turn, or has just done so
}

// A Waiter decides how a steward learns of its turns. It listens for a hint, hurries its polls, or rests.
//
// Each notification in the database wakes the process of every listener, so a steward listens only near the front of
// a queue. It does so even if the keys before it promise no hint, since they tell only how things were at their entry.
// Unless it can count on a hint, the next candidate stays alert for minutes, since a deploy stops the master some time
// after the queue has moved. Its pauses then grow with the root of that time:
//
//	after   1 s    10 s    250 s
//	pause   32 ms  100 ms  500 ms
type Waiter struct {
	Pace  Pace
	Hears bool // hints can reach this steward

	near         int                // the queues in which it is near the front
	next         map[*Position]Time // when those have moved in which it is next, unless that is long ago
	listensUntil Time
}

// Saw records a read of the queue that has a position.
func (w *Waiter) Saw(now Time, p *Position, q Queue) {
	from := p.place
	w.count(*p, -1)
	p.place, p.aided = max(q.Place, 0), q.Place > 0 && q.Hinted || q.Place == 0 && from > 0 && p.aided
	if w.count(*p, 1); q.Place != 1 {
		delete(w.next, p)
	}
	if q.Place < 0 || !q.Moved {
		return
	}
	if q.Place == 1 {
		if w.next == nil {
			w.next = map[*Position]Time{}
		}
		w.next[p] = now
	}
	soon := q.Place <= nearPlace+2*max(0, from-q.Place) // at this speed, its turn is two reads away
	if soon && (q.Place > 0 || p.aided) {
		w.listensUntil = now + listenFor
	}
	if !p.aided || !w.Hears || now >= w.ListensUntil(now) {
		w.Pace.Moved(q.Place)
	}
}

// Forget records that the steward has no key in a queue, or does not watch it any more.
func (w *Waiter) Forget(p *Position) {
	w.count(*p, -1)
	delete(w.next, p)
	*p = Position{}
}

// ListensUntil returns until when the steward is to listen, unless a later call says otherwise.
func (w *Waiter) ListensUntil(now Time) Time {
	if w.near > 0 {
		w.listensUntil = now + listenFor
	}
	return w.listensUntil
}

// Next returns the time until the next poll.
func (w *Waiter) Next(now Time) Time {
	pause := w.Pace.Next()
	for p, movedAt := range w.next {
		alert := Time(math.Sqrt(float64(now-movedAt) * float64(election.Millisecond)))
		if alert >= pollMax {
			delete(w.next, p)
		} else if !p.aided || !w.Hears {
			pause = min(pause, max(pollMin, alert))
		}
	}
	return pause
}

func (w *Waiter) count(p Position, n int) {
	if p.place > 0 && p.place <= nearPlace {
		w.near += n
	}
}
