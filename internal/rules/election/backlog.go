package election

import "slices"

const (
	// BacklogMax is how many bytes the accesses may have that a steward has not answered yet. Each counts accessBytes
	// more than its words, which covers what it takes to keep it.
	BacklogMax, accessBytes = 128 << 20, 1 << 10
	// The accesses that are under way are at most underWayMax, and none joins them beyond underWayBytes. A renewal may
	// have to wait behind them. A read counts as readBytes there, since its answer may be large.
	underWayMax, underWayBytes, readBytes = 256, 4 << 20, 32 << 10
	// skipAbove is how many puts of a term may wait for their key before only the latest is sent. Up to then, a watcher
	// of the key sees each value.
	skipAbove = 100
)

// An Access is a put, a delete or a read of an application. T is what its steward needs to carry it out.
type Access[T any] struct {
	Key      string // of a write; a read has none, and waits for no other access
	Election string // of a put, or of a delete within a term, which counts as one
	Token    int64  // of that term
	Bytes    int    // of its words
	Work     T

	// Skipped has earlier puts of the same term and key, which this one overwrites at once. They share its outcome.
	Skipped []*Access[T]

	holds bool // later writes to its key wait for it
}

// A Backlog decides when the accesses of an application are sent. Writes to one key go one after the other, in the
// order of their lines. The zero value is empty.
type Backlog[T any] struct {
	ready  []*Access[T]            // may be sent, in this order
	behind map[string][]*Access[T] // for each key that a write holds, those that wait for it

	bytes             int // of all
	sent, bytesOfSent int
}

// Add takes an access, and reports whether there was room for it.
func (b *Backlog[T]) Add(a *Access[T]) bool {
	if b.bytes+a.Bytes+accessBytes > BacklogMax {
		return false
	}
	b.bytes += a.Bytes + accessBytes
	if waiting, held := b.behind[a.Key]; held {
		b.behind[a.Key] = append(waiting, a)
		return true
	}
	if a.holds = a.Key != ""; a.holds {
		if b.behind == nil {
			b.behind = map[string][]*Access[T]{}
		}
		b.behind[a.Key] = nil
	}
	b.ready = append(b.ready, a)
	return true
}

// Next returns an access to send now, or nil.
func (b *Backlog[T]) Next() *Access[T] {
	if len(b.ready) == 0 || b.sent == underWayMax || b.sent > 0 && b.bytesOfSent+b.ready[0].load() > underWayBytes {
		return nil
	}
	a := b.ready[0]
	b.ready[0], b.ready = nil, b.ready[1:]
	b.sent, b.bytesOfSent = b.sent+1, b.bytesOfSent+a.load()
	return a
}

// Answered records the outcome of an access from Next, and returns all that have this outcome, oldest first.
// A refusal may be about its own value, so the puts that it has skipped then get their turns.
func (b *Backlog[T]) Answered(a *Access[T], refused bool) (all []*Access[T]) {
	b.sent, b.bytesOfSent = b.sent-1, b.bytesOfSent-a.load()
	if refused && a.holds && len(a.Skipped) > 0 {
		b.behind[a.Key], a.Skipped = slices.Concat(a.Skipped, b.behind[a.Key]), nil
	}
	all = append(a.Skipped, a)
	for _, one := range all {
		b.bytes -= one.Bytes + accessBytes
	}
	b.Release(a)
	return all
}

// Release lets the next write to the key of an access go, unless that has happened before.
func (b *Backlog[T]) Release(a *Access[T]) {
	if !a.holds {
		return
	}
	a.holds = false
	waiting := b.behind[a.Key]
	if len(waiting) == 0 {
		delete(b.behind, a.Key)
		return
	}
	n := 1 // the puts in a row that have the same term
	for first := waiting[0]; n < len(waiting) && first.Token != 0 && waiting[n].Token == first.Token &&
		waiting[n].Election == first.Election; {
		n++
	}
	if n <= skipAbove {
		n = 1
	}
	next := waiting[n-1]
	next.Skipped, next.holds = slices.Clone(waiting[:n-1]), true
	clear(waiting[:n])
	b.behind[a.Key], b.ready = waiting[n:], append(b.ready, next)
}

func (a *Access[T]) load() int {
	if a.Key == "" {
		return max(a.Bytes, readBytes)
	}
	return a.Bytes
}
