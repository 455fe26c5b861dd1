package server_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"go.etcd.io/etcd/client/v3/concurrency"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"veche/internal/dev/testbed"
)

// Goal: the sessions, locks and elections of etcd's client work, also while a leader dies.
// Method: four clients take turns with a lock, which only one may hold; the leader of the
// cluster is killed meanwhile. Then the winner of an election ends its session, and another
// one wins.
func TestConcurrency_LocksAndElections(t *testing.T) {
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		leader := c.Leader()
		ctx := soon(c)
		var mu sync.Mutex // guards: holders, turns
		holders, turns, midway := 0, 0, make(chan struct{})
		// The client does not repeat a write whose connection broke.
		again := func(do func(context.Context) error) error {
			for {
				if err := do(ctx); status.Code(err) != codes.Unavailable {
					return err
				}
			}
		}
		var all sync.WaitGroup
		for range 4 {
			cli := dial(c, c.Members...)
			all.Go(func() {
				session, err := concurrency.NewSession(cli, concurrency.WithTTL(10))
				if err != nil {
					c.Error(err)
					return
				}
				lock := concurrency.NewMutex(session, "lock")
				for range 10 {
					if err := again(lock.Lock); err != nil {
						c.Error(err)
						return
					}
					mu.Lock()
					if holders, turns = holders+1, turns+1; holders > 1 {
						c.Error("two clients hold the lock")
					}
					if turns == 15 {
						close(midway)
					}
					mu.Unlock()
					<-time.After(20 * time.Millisecond)
					mu.Lock()
					holders--
					mu.Unlock()
					if err := again(lock.Unlock); err != nil {
						c.Error(err)
						return
					}
				}
				if err := session.Close(); err != nil {
					c.Error(err)
				}
			})
		}
		select {
		case <-midway:
			leader.Kill()
		case <-ctx.Done():
			c.Error("the clients take no turns")
		}
		all.Wait()
		cli := dial(c, c.Members...)
		won := make(chan int, 2)
		var sessions [2]*concurrency.Session
		for i := range sessions {
			var err error
			if sessions[i], err = concurrency.NewSession(cli, concurrency.WithTTL(2), concurrency.WithContext(ctx)); err != nil {
				c.Fatal(err)
			}
			go func() {
				if err := concurrency.NewElection(sessions[i], "election").Campaign(ctx, fmt.Sprint(i)); err != nil {
					c.Error(err)
				}
				won <- i
			}()
		}
		first := <-won
		sessions[first].Orphan() // it is no longer renewed
		begin := time.Now()
		if second := <-won; second == first {
			c.Error("the same client has won twice")
		}
		c.Logf("another client won %v after the first one was gone", time.Since(begin))
		if res, err := concurrency.NewElection(sessions[1-first], "election").Leader(context.WithoutCancel(ctx)); err != nil || string(res.Kvs[0].Value) != fmt.Sprint(1-first) {
			c.Errorf("the leader is %v, %v", res, err)
		}
	})
}
