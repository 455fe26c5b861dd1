package host

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"veche/raft"
)

// Goal: members are added to and removed from running Hosts. Only the leader does it;
// another member names the leader, and a removed one stops with ErrRemoved.
func TestHost_ChangeAndRemove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := timeLimit(t)
		v := newTown(t, 3, nil)
		v.startAll()
		l, f := v.leader(ctx), v.follower(ctx)
		if _, err := f.h.Propose(ctx, []byte("ready")); err != nil {
			t.Fatal(err)
		}
		remove := []raft.Change{{Kind: raft.ChangeRemove, Member: raft.Member{ID: f.id}, Force: true}}
		if _, err := f.h.Change(ctx, remove); !errors.Is(err, ErrNotLeader) || !strings.Contains(err.Error(), l.h.memberName(l.id)) {
			t.Fatalf("at a follower: %v", err)
		}
		_, err := l.h.ChangeInTerm(ctx, l.h.Status().Term+1, remove)
		if refused, ok := errors.AsType[*RefusedError](err); !ok || refused.Reason != raft.ReasonStaleTerm {
			t.Fatalf("for another term: %v", err)
		}
		index, err := l.h.Change(ctx, remove)
		for (errors.Is(err, ErrChangePending) || errors.Is(err, ErrNewcomer)) && ctx.Err() == nil { // a leader that is new has its own to end first
			<-time.After(time.Millisecond)
			index, err = l.h.Change(ctx, remove)
		}
		if err != nil || index == 0 {
			t.Fatalf("at the leader: %d, %v", index, err)
		}
		select {
		case <-f.h.Done():
		case <-ctx.Done():
			t.Fatal("the removed one runs on")
		}
		if err := f.h.Err(); !errors.Is(err, ErrRemoved) {
			t.Errorf("the removed one stopped: %v", err)
		}
		if _, err := l.h.Propose(ctx, []byte("x")); err != nil {
			t.Errorf("the two that are left: %v", err)
		}
		if _, err := l.h.Change(ctx, nil); !errors.Is(err, ErrBadChange) {
			t.Errorf("a change of nothing: %v", err)
		}
		ended, cancel := context.WithCancel(ctx)
		cancel()
		if _, err := l.h.Change(ended, remove); !errors.Is(err, context.Canceled) {
			t.Errorf("without time: %v", err)
		}
		told := func() int { // since the last call
			v.w.mu.Lock()
			defer v.w.mu.Unlock()
			before := len(v.w.removed)
			v.w.removed = slices.DeleteFunc(v.w.removed, func(r [2]raft.NodeID) bool { return r == [2]raft.NodeID{l.id, f.id} })
			return before - len(v.w.removed)
		}
		v.stop(l)
		if told() == 0 {
			t.Error("the network was not told that a member has left")
		}
		v.start(l)
		if told() == 0 {
			t.Error("after a restart the network still dials a founder that has left")
		}
	})
}
