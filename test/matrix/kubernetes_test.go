//go:build matrix && linux

package matrix

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// Of a hundred requests, so many are lists and gets. The others are updates.
const lists, gets = 2, 28

// kubernetes sends what an API server does. Each member has a watch of all keys, with their previous values.
// An update is a transaction that compares the key's revision, and it lasts until the caller's member reports its event.
func kubernetes(s *side) work {
	var waiting sync.Map // from a key to a channel for its event
	for _, m := range s.Members {
		c, own := s.dial(m), m == s.memberOf(0)
		events := c.Watch(c.Ctx(), "/registry/pods/", clientv3.WithPrefix(), clientv3.WithPrevKV())
		go func() {
			for r := range events {
				for _, e := range r.Events {
					if seen, ok := waiting.Load(string(e.Kv.Key)); ok && own {
						seen.(chan bool) <- true
					}
				}
			}
		}()
	}
	reader := s.dial(s.ranked[0])
	cache := must(get(reader.Ctx(), reader, s.keys(), "/registry/", clientv3.WithPrefix(), clientv3.WithKeysOnly())).Kvs
	update := func(ctx context.Context, c *clientv3.Client, k int) error {
		name, seen := key(k), make(chan bool, 1)
		waiting.Store(name, seen)
		defer waiting.Delete(name)
		r, err := c.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(name), "=", cache[k].ModRevision)).
			Then(clientv3.OpPut(name, string(noise(stored)))).Else(clientv3.OpGet(name)).Commit()
		if err != nil || !r.Succeeded {
			return errors.Join(fmt.Errorf("%s was not updated", name), err)
		}
		cache[k].ModRevision = r.Header.Revision
		select {
		case <-seen:
			return nil
		case <-ctx.Done():
			return fmt.Errorf("the event of %s is missing", name)
		}
	}
	return s.calls(func(c *clientv3.Client, caller int) call {
		random := rand.New(rand.NewPCG(uint64(caller), 0))
		return func(ctx context.Context) error {
			k := random.IntN(s.keys()/s.callers)*s.callers + caller // no other caller has it
			switch draw := random.IntN(100); {
			case draw < lists:
				return errOf(get(ctx, c, group, prefix(k), clientv3.WithPrefix(), clientv3.WithLimit(group)))
			case draw < lists+gets:
				return errOf(get(ctx, c, 1, key(k)))
			}
			return update(ctx, c, k)
		}
	})
}
