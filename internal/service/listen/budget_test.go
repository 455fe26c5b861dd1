package listen

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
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

// waitFor begins to wait for a bulk charge, and returns where it will arrive.
func waitFor(t *testing.T, b *Budget, bytes int64) <-chan *Charge {
	got := make(chan *Charge, 1)
	go func() {
		c, _ := b.Wait(t.Context(), bytes)
		got <- c
	}()
	synctest.Wait()
	return got
}

// Goal: bulk charges get room in their order, minor ones may pass, and a wait that is given up
// lets the next one in. Method: one budget, step by step.
func TestBudget_BulkWaitsItsTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &Budget{Max: 100, Minor: 10}
		if _, ok := b.Wait(t.Context(), 101); ok {
			t.Error("there is room for more than the budget")
		}
		first := <-waitFor(t, b, 40)
		ctx, giveUp := context.WithCancel(t.Context())
		go b.Wait(ctx, 90)
		synctest.Wait()
		third, minor := waitFor(t, b, 20), waitFor(t, b, 10)
		if len(third) != 0 || len(minor) != 1 {
			t.Fatalf("behind one that does not fit, %d large and %d minor ones have passed", len(third), len(minor))
		}
		giveUp()
		fourth := waitFor(t, b, 20) // would leave less than a quarter
		if len(third) != 1 || len(fourth) != 0 {
			t.Fatalf("the third has room: %d, the fourth: %d", len(third), len(fourth))
		}
		for _, c := range []*Charge{first, <-minor, <-third} {
			c.Release()
		}
		if (<-fourth).Release(); b.Bytes() != 0 || b.major != 0 || b.Waiting() != 0 {
			t.Errorf("%d bytes are held at the end, %d of large ones; %d wait", b.Bytes(), b.major, b.Waiting())
		}
	})
}

// Goal: a transfer is ended only if it moves too little, and only for another one or if the budget
// expires. Method: in virtual time, a transfer that holds the budget moves at some rate for an hour.
func TestBudget_JudgesProgress(t *testing.T) {
	for _, test := range []struct {
		name              string
		perSecond         uint64
		expires, contends bool
		want              string
	}{
		{"slow, while another waits", 1 << 10, true, true, ""},
		{"stalled, while none waits", 0, false, false, ""},
		{"stalled, while another waits", 0, false, true, "after 5s, expired: false"},
		{"a trickle, while another waits", 10, false, true, "after 5s, expired: false"},
		{"stalled, in a budget that expires", 0, true, false, "after 10s, expired: true"},
	} {
		synctest.Test(t, func(t *testing.T) {
			b, began, ended := &Budget{Max: 100, Expires: test.expires}, time.Now(), make(chan string, 1)
			moving := &transfer{abort: func(expired bool) {
				ended <- fmt.Sprintf("after %v, expired: %v", time.Since(began).Truncate(time.Second), expired)
			}}
			c := <-waitFor(t, b, 100)
			defer c.Release()
			c.Begin(100, moving)
			var other <-chan *Charge
			if test.contends {
				other = waitFor(t, b, 100)
			}
			for range 3600 {
				<-time.After(time.Second)
				moving.moved.Add(test.perSecond)
			}
			synctest.Wait()
			close(ended)
			if got := <-ended; got != test.want || test.contends && (len(other) == 1) != (got != "") {
				t.Errorf("%s: ended %q, want %q; the other has room: %d", test.name, got, test.want, len(other))
			}
		})
	}
}
