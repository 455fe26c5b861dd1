package service

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"veche/internal/service/watch"
	"veche/internal/state/store"
	"veche/internal/sys/sleep"
)

// Goal: a request does not lose its lock to an earlier one with the same lease whose client
// has left. Method: the earlier one removes its key after the later one has begun, before
// and after that has the lock.
func TestLock_OutlivesAnEarlierRequest(t *testing.T) {
	for _, behind := range []int{1, 0} { // the later one has to wait, or not
		synctest.Test(t, func(t *testing.T) {
			s, n := newService(t)
			go s.watches.Run()
			lock := func(lease store.Lease) <-chan *Holder {
				n.apply(store.EncodeLeaseGrant(nil, &store.LeaseGrant{ID: lease, TTL: 100}))
				done := make(chan *Holder, 1)
				go func() {
					h, err := s.Acquire(t.Context(), []byte("l"), nil, lease, func(context.Context, func(error)) (func(), error) { return func() {}, nil })
					if err != nil {
						t.Error(err)
					}
					done <- h
				}()
				synctest.Wait()
				return done
			}
			<-lock(1)
			n.apply(store.EncodeLeaseGrant(nil, &store.LeaseGrant{ID: 2, TTL: 100}))
			earlier := &claim{s: s, queue: queueOf([]byte("l")), key: []byte("l/2"), lease: 2}
			if holds, err := earlier.join(t.Context(), nil); holds || err != nil {
				t.Fatal(holds, err)
			}
			unlock := func() { n.apply(store.EncodeDeleteRange(nil, &store.DeleteRange{Key: []byte("l/1")})) }
			if behind == 0 {
				unlock()
			}
			later := lock(2)
			if waits := len(later) == 0; waits != (behind == 1) {
				t.Fatalf("behind %d: it waits: %v", behind, waits)
			}
			if behind == 1 {
				earlier.leave()
				unlock()
			}
			<-later
			earlier.leave()
			if l, err := s.Leader(t.Context(), []byte("l")); err != nil || l.KV == nil || string(l.KV.Key) != "l/2" {
				t.Errorf("behind %d: the queue begins with %+v, %v", behind, l.KV, err)
			}
			// To ask again changes nothing, as in etcd, if no other request can have waited.
			<-lock(2)
			n.put("x")
			revision := n.machine.store.Revision()
			if h := <-lock(2); h.Held.Revision != revision {
				t.Errorf("%+v at revision %d", h, revision)
			}
		})
	}
}

// Goal: a client without a lease has no lock whose answer comes too late for it, since no other
// client could release it. Method: the lock is granted shortly before the deadline.
func TestLock_TooLateForTheAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, n := newService(t)
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		n.wait = sync.OnceFunc(func() { sleep.For(ctx, 2*time.Second-answerMargin/2) })
		if c, err := s.Acquire(ctx, []byte("l"), nil, 0, nil); err == nil {
			t.Errorf("%s has the lock", c.Key)
		}
		if st := n.machine.store; st.Keys() != 0 || st.Revision() != 3 {
			t.Errorf("%d keys are left at revision %d; want one written and removed", st.Keys(), st.Revision())
		}
	})
}

// Goal: an observer does not wait for the key of a leader that resigned before it was watched.
// Method: the state in which Observe is then, with another leader afterwards.
func TestElection_ObserveAfterALeaderThatIsGone(t *testing.T) {
	s, n := newService(t)
	gone := observed{Request: watch.Request{Key: []byte("e/1")}}
	gone.Local = s.watches.Local(gone.Request)
	defer gone.Close()
	now := Leader{Header: s.Header(1, 0)}
	n.put("e/2")
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if _, err := s.follow(ctx, nil, gone, now, nil); err != nil {
		t.Errorf("it never looks for the next leader: %v", err)
	}
}
