package election

import (
	"cmp"
	"container/heap"
	"iter"
	"slices"
)

// A step looks only at the entries that an input has touched, or whose time has come. So a steward with 10,000
// elections does no more for a change in one of them than a steward with ten. It looks at all entries if one of
// their common conditions has changed.

// conditions is what the step of an entry reads outside that entry, apart from the time.
type conditions struct {
	lease          int64
	proven, ending bool
	away           Reason
	opens          Time
}

// slot is the part of an entry that belongs to the agenda.
type slot struct {
	order   int  // of its creation
	touched bool // it is in agenda.touched
	wake    Time // when it must be stepped, if it is in agenda.timers
	timer   int  // its index there, plus 1; otherwise 0
	gone    bool // it is no longer in Steward.byName

	wants, queued bool // as Steward.wanted and Steward.queued count it
}

// An agenda has the entries of a steward, and knows which of them need a step.
type agenda struct {
	list    []*entry // oldest first; up to half of them may be gone
	created int
	gone    int

	touched, stepped []*entry
	timers           timers
	conditions       conditions // of the latest step
}

// all returns the entries, oldest first.
func (a *agenda) all() []*entry {
	if a.gone > 0 {
		a.list, a.gone = slices.DeleteFunc(a.list, func(e *entry) bool { return e.gone }), 0
	}
	return a.list
}

func (a *agenda) len() int { return len(a.list) - a.gone }

func (a *agenda) add(e *entry) {
	a.created++
	e.order, a.list = a.created, append(a.list, e)
}

func (a *agenda) remove(e *entry) {
	a.wakeAt(e, Never)
	if e.gone, a.gone = true, a.gone+1; a.gone > len(a.list)/2 {
		a.all()
	}
}

// touch has the next step look at an entry, which may be nil. It returns that entry.
func (a *agenda) touch(e *entry) *entry {
	if e != nil && !e.touched {
		e.touched, a.touched = true, append(a.touched, e)
	}
	return e
}

func (a *agenda) touchAll() {
	for _, e := range a.all() {
		a.touch(e)
	}
}

// take returns the entries that need a step, oldest first.
func (a *agenda) take(now Time, c conditions) []*entry {
	if c != a.conditions {
		a.conditions = c
		a.touchAll()
	}
	for len(a.timers) > 0 && a.timers[0].wake <= now {
		a.touch(heap.Pop(&a.timers).(*entry))
	}
	clear(a.stepped)
	a.stepped, a.touched = a.touched, a.stepped[:0]
	slices.SortFunc(a.stepped, func(x, y *entry) int { return cmp.Compare(x.order, y.order) })
	for _, e := range a.stepped {
		e.touched = false
	}
	return a.stepped
}

// wakeAt sets when an entry needs a step without an input.
func (a *agenda) wakeAt(e *entry, at Time) {
	if e.timer != 0 {
		heap.Remove(&a.timers, e.timer-1)
	}
	if e.wake = at; at != Never {
		heap.Push(&a.timers, e)
	}
}

// wake returns the earliest of those times.
func (a *agenda) wake() Time {
	if len(a.timers) == 0 {
		return Never
	}
	return a.timers[0].wake
}

// Stepped returns the elections at which the latest step has looked. Nothing has changed in the others.
func (s *Steward) Stepped() iter.Seq[string] {
	return func(yield func(string) bool) {
		for _, e := range s.entries.stepped {
			if !yield(e.name) {
				return
			}
		}
	}
}

// restAfterWalk returns for how long a decision that can wait is not looked at again, after a walk over n entries.
// Such walks then take a small share of the time, and none is put off with few entries.
func restAfterWalk(n int) Time { return Time(n/few) * Millisecond / 4 }

// timers is a heap.
type timers []*entry

func (t timers) Len() int           { return len(t) }
func (t timers) Less(i, j int) bool { return t[i].wake < t[j].wake }

func (t timers) Swap(i, j int) {
	t[i], t[j] = t[j], t[i]
	t[i].timer, t[j].timer = i+1, j+1
}

func (t *timers) Push(e any) {
	*t = append(*t, e.(*entry))
	e.(*entry).timer = len(*t)
}

func (t *timers) Pop() any {
	last := len(*t) - 1
	e := (*t)[last]
	(*t)[last], *t, e.timer = nil, (*t)[:last], 0
	return e
}
