package host

import (
	"context"
	"fmt"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"veche/internal/consensus/replica"
	"veche/internal/dev/testenv"
	"veche/raft"
)

// watched is a Network that calls a function before each Send.
type watched struct {
	Network
	before func()
}

func (w watched) Send(ms []raft.Message) {
	w.before()
	w.Network.Send(ms)
}

// Goal: Receive calls the Network only if that is allowed, since a program's own may hold a lock meanwhile.
// Either way each command is applied once, and none is read after a canceled Propose has returned.
func TestHost_WorksInReceiveOnlyIfAllowed(t *testing.T) {
	for _, allowed := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			ctx := timeLimit(t)
			var nested atomic.Bool
			v := newTown(t, 3, func(c *Config) {
				connect := c.Network
				c.WorkInReceive, c.Network = allowed, func(r Receiver) (Network, error) {
					n, err := connect(r)
					return watched{n, func() {
						nested.CompareAndSwap(false, strings.Contains(string(debug.Stack()), "(*Host).Receive"))
					}}, err
				}
			})
			v.startAll()
			h := v.leader(ctx).h
			var callers sync.WaitGroup
			for k := range 50 {
				callers.Go(func() {
					brief, cancel := context.WithCancel(ctx)
					go cancel()
					dropped := []byte("dropped")
					_, _ = h.Propose(brief, dropped) // it may or may not be applied
					copy(dropped, "changed")
					if _, err := h.Propose(ctx, fmt.Append(nil, k)); err != nil {
						t.Error(err)
					}
				})
			}
			callers.Wait()
			h.View(func(sm StateMachine) {
				for k := range 50 {
					if n := sm.(*tally).times(fmt.Sprint(k)); n != 1 {
						t.Errorf("command %d was applied %d times", k, n)
					}
				}
				if sm.(*tally).times("changed") > 0 {
					t.Error("a command was read after Propose had returned")
				}
			})
			if nested.Load() != allowed {
				t.Errorf("with WorkInReceive %v, Receive has called Send: %v", allowed, nested.Load())
			}
		})
	}
}

// Goal: a turn that leaves work for the next one sets the timer, however often that happens in a row.
// Method: a lone member gets more notes at once than the rounds of two turns can carry.
func TestHost_TakesTurnsUntilAllReadsAreServed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newTown(t, 1, nil)
		v.startAll()
		h := v.leader(timeLimit(t)).h
		testenv.Check(t, h.Read(timeLimit(t), func(StateMachine) {}))
		results := make(chan replica.Result, 12)
		h.deliver(func(in *replica.Inbox) {
			for range cap(results) {
				c := &call{done: results}
				c.Request = replica.Request{Waiter: c, Round: true, Note: strings.Repeat("x", raft.NoteMax)}
				in.Read(h.group, &c.Request)
			}
		})
		if time.Sleep(time.Millisecond); len(results) != cap(results) {
			t.Errorf("%d of %d reads were served", len(results), cap(results))
		}
	})
}
