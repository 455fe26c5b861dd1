package server_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// Goal: etcd's client sees each change once and in order, although the member that it
// watches through dies. Method: watch a key, a prefix, and the prefix from a past
// revision, each through the leader first; write through a follower and kill the leader
// meanwhile.
func TestCluster_WatchesOutliveTheLeader(t *testing.T) {
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		leader, follower := c.Leader(), c.Follower()
		ctx, writer := soon(c), dial(c, follower)
		const before, writes = 5, 150
		put := func(i int) error { _, err := writer.Put(ctx, fmt.Sprint("k/", i%3), fmt.Sprint(i)); return err }
		for i := range before {
			testenv.Check(c, put(i))
		}
		var all sync.WaitGroup
		for name, w := range map[string]struct {
			key   string
			opts  []clientv3.OpOption
			first int // of the writes that it must see
			every int
		}{
			"key":    {"k/1", nil, before + 2, 3}, // 7 is the first after those before with 7%3 == 1
			"prefix": {"k/", []clientv3.OpOption{clientv3.WithPrefix()}, before, 1},
			"past":   {"k/", []clientv3.OpOption{clientv3.WithPrefix(), clientv3.WithRev(4)}, 2, 1},
		} {
			cli := dial(c, leader)
			if _, err := cli.Get(ctx, "k/0"); err != nil { // the leader may apply later than the follower
				c.Fatal(err)
			}
			created := make(chan struct{})
			all.Go(func() {
				events := cli.Watch(ctx, w.key, append(w.opts, clientv3.WithCreatedNotify())...)
				if first, ok := <-events; !ok || !first.Created {
					c.Errorf("%s: the first response is %+v", name, first)
				}
				cli.SetEndpoints(testbed.ClientAddrs(c.Members...)...)
				close(created)
				next := w.first
				for next < writes {
					m, ok := <-events
					if !ok || m.Err() != nil {
						c.Errorf("%s ended before write %d: %v", name, next, m.Err())
						return
					}
					for _, e := range m.Events {
						if string(e.Kv.Value) != fmt.Sprint(next) || e.Kv.ModRevision != int64(next+2) {
							c.Errorf("%s: got write %s at revision %d, want %d", name, e.Kv.Value, e.Kv.ModRevision, next)
							return
						}
						next += w.every
					}
				}
			})
			<-created
		}
		for i := before; i < writes; i++ {
			if i == writes/3 {
				testenv.Check(c, killDuring(c, leader, replicating, func() error { return put(i) }))
			} else {
				testenv.Check(c, put(i))
			}
		}
		all.Wait()
	})
}

// Goal: what etcd's client makes of a watch works: it learns of compaction and progress,
// several watches share a stream, and those that it ends are gone here. Method: the real
// client with one member.
func TestCluster_EtcdsClientWatches(t *testing.T) {
	testbed.Virtual(t, 1, func(c *testbed.Cluster) {
		cli, ctx := dial(c, c.Members[0]), soon(c)
		for i := range 5 {
			if _, err := cli.Put(ctx, "a", fmt.Sprint(i)); err != nil {
				c.Fatal(err)
			}
		}
		if _, err := cli.Compact(ctx, 4); err != nil {
			c.Fatal(err)
		}
		lost, ok := <-cli.Watch(ctx, "a", clientv3.WithRev(3))
		if !ok || !errors.Is(lost.Err(), rpctypes.ErrCompacted) || lost.CompactRevision != 4 {
			c.Errorf("a compacted watch ends with %+v, %v", lost, lost.Err())
		}
		watching, cancel := context.WithCancel(ctx)
		defer cancel()
		events := cli.Watch(watching, "a", clientv3.WithRev(lost.CompactRevision), clientv3.WithPrevKV())
		others := cli.Watch(watching, "b", clientv3.WithPrefix(), clientv3.WithFragment())
		first := <-events
		if len(first.Events) != 3 || first.Events[0].PrevKv != nil || string(first.Events[2].PrevKv.Value) != "3" {
			c.Errorf("from the compact revision on: %+v", first)
		}
		if err := cli.RequestProgress(watching); err != nil {
			c.Fatal(err)
		}
		for name, ch := range map[string]clientv3.WatchChan{"a": events, "b": others} {
			if m := <-ch; !m.IsProgressNotify() || m.Header.Revision != 6 {
				c.Errorf("the progress of %s is %+v", name, m)
			}
		}
		cancel()
		for range events {
		}
		for range others {
		}
		c.Until("no watcher is left", func() bool {
			_, text := page(c, c.Members[0].HTTPAddr(), "/metrics")
			return bytes.Contains(text, []byte("\netcd_debugging_mvcc_watcher_total 0\n"))
		})
	})
}
