package listen

import (
	"fmt"
	"sync/atomic"
	"testing"
)

// A transfer is a Transfer that a test moves.
type transfer struct {
	moved atomic.Uint64
	abort func(expired bool)
}

func (t *transfer) Moved() *atomic.Uint64 { return &t.moved }
func (t *transfer) Abort(expired bool)    { t.abort(expired) }

// Goal: a new charge finds room as long as others are open, small ones are ended last,
// those that are not open never, and all bytes are released. Method: one budget, step
// by step.
func TestBudget_OldestIsEnded(t *testing.T) {
	b := &Budget{Max: 100}
	var ended []string
	take := func(name string, bytes int64) *Charge {
		t.Helper()
		c, ok := b.Acquire(bytes, &transfer{abort: func(bool) { ended = append(ended, name) }})
		if !ok {
			t.Fatalf("no room for %s", name)
		}
		return c
	}
	first, second := take("first", 40), take("second", 40)
	if !first.Resize(30, false) || b.Bytes() != 70 {
		t.Fatalf("%d bytes are held", b.Bytes())
	}
	small, third := take("small", 5), take("third", 50)
	if fmt.Sprint(ended) != "[second]" || b.Bytes() != 85 || second.Resize(1, true) {
		t.Errorf("ended %v, %d bytes are held", ended, b.Bytes())
	}
	if _, ok := b.Acquire(71, &transfer{}); ok || third.Resize(71, true) {
		t.Error("there is room beside what is kept for more than there is")
	}
	for _, c := range []*Charge{first, second, third, small, third} {
		c.Release()
	}
	if b.Bytes() != 0 || b.small != 0 || b.open.Len() != 0 || len(ended) != 1 {
		t.Errorf("%d bytes are held at the end, %d small, %d open; ended %v", b.Bytes(), b.small, b.open.Len(), ended)
	}
}
