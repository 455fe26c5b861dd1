//go:build system

package host

import (
	"testing"

	"veche/raft"
)

// Goal: a read is repeated if its lease ends while it reads. Method: the eager clock jumps
// once within the reading function.
func TestHost_ReadLooksAgainWhenTheLeaseIsOver(t *testing.T) {
	ctx := timeLimit(t)
	v := newTown(t, 3, func(c *Config) { c.Raft.LeaseReads, c.Clock = true, nil }) // with the kernel's clocks
	v.startAll()
	l := v.leader(ctx)
	if _, err := l.h.Propose(ctx, []byte("x")); err != nil {
		t.Fatal(err)
	}
	for looks := 0; looks != 2; {
		looks = 0
		if err := l.h.Read(ctx, func(StateMachine) {
			_, eager := l.h.clocks.now()
			if looks++; looks > 1 || l.h.Status().Lease <= eager {
				return
			}
			l.h.clocks.suspend(10 * raft.Second)
		}); err != nil {
			t.Fatalf("no read looked again: %v", err) // ctx has ended
		}
		if looks > 2 {
			t.Fatalf("a read looked %d times", looks)
		}
	}
}

// suspend advances the eager clock alone.
func (c *clocks) suspend(d raft.Duration) {
	for {
		last := c.mark.Load()
		if c.mark.CompareAndSwap(last, &mark{last.kernel, last.patient, last.eager + int64(d)}) {
			return
		}
	}
}
