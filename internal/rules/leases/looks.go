package leases

import "veche/internal/state/store"

// A record is what a leader knows of a kept lease. Its times are on the stopwatch.
type record struct {
	id    store.Lease
	heard store.Time // no renewal that has succeeded was sent later
	look  store.Time // when the lease may have been silent for too long
	verb  byte       // of the notes that renew it
	place int        // in looks
}

// looks is a heap of records, with the earliest look first. A note does not move its record, so that it costs little.
type looks []*record

func (l looks) Len() int           { return len(l) }
func (l looks) Less(i, j int) bool { return l[i].look < l[j].look }

func (l looks) Swap(i, j int) {
	l[i], l[j] = l[j], l[i]
	l[i].place, l[j].place = i, j
}

func (l *looks) Push(x any) {
	x.(*record).place = len(*l)
	*l = append(*l, x.(*record))
}

func (l *looks) Pop() any {
	last := (*l)[len(*l)-1]
	(*l)[len(*l)-1], *l = nil, (*l)[:len(*l)-1]
	return last
}

// silentAt returns when a lease is to be closed unless it is renewed again.
func silentAt(heard, ttl store.Time) store.Time {
	grain := min(ttl/grainsPerTTL, restMax)
	return (heard + ttl/2 + min(grain, jitter) + grain) / grain * grain
}
