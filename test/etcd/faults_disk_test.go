package etcd

import (
	"errors"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/dev/volume"
)

// fullDisk is the fault for which each member needs a volume.
const fullDisk = "full disk"

// mountVolumes gives each member a volume. etcd reserves 128 MB of it for its log.
func (c *cluster) mountVolumes() {
	for _, m := range c.Members {
		volume.Mount(c, filepath.Dir(m.Dir()), "tmpfs", 400)
	}
}

// fillerOf returns the file that fills a member's volume.
func fillerOf(m *testbed.Member) string { return filepath.Join(filepath.Dir(m.Dir()), "filler") }

// passLockBesideFullDisk fills the follower's disk, and releases a lock. Each of its waiters must get it in turn.
// The first and the last watch at that follower, and know all members, so their leases live on.
func (o *ordeal) passLockBesideFullDisk() {
	o.write(clientv3.OpPut("queue/holder", ""))
	var passed atomic.Int64
	homes := []*testbed.Member{o.own, o.leader, o.own}
	for k, m := range homes {
		client := o.connect(m)
		<-client.Watch(o.ctx, "unused", clientv3.WithCreatedNotify()) // the lock's watch shares this stream
		session, err := concurrency.NewSession(client, concurrency.WithContext(o.ctx))
		testenv.Check(o, err)
		o.client("waiters", func() error {
			defer passed.Add(1)
			lock := concurrency.NewMutex(session, "queue")
			return errors.Join(lock.Lock(o.ctx), lock.Unlock(o.ctx))
		})
		o.Until("the waiter is in the queue", func() bool {
			res, err := o.admin.Get(o.ctx, "queue/", clientv3.WithPrefix())
			return err == nil && res.Count == int64(k+2)
		})
		client.SetEndpoints(o.endpoints...)
	}
	o.Until("the follower has paused or exited", func() bool {
		testenv.Check(o, volume.Fill(fillerOf(o.own))) // again, since Veche frees its reserve
		o.write(clientv3.OpPut("large", strings.Repeat("v", 50_000)))
		return !o.own.Runs() || strings.Contains(o.own.Log(), "has paused")
	})
	o.write(clientv3.OpDelete("queue/holder"))
	released := time.Now()
	o.Until("each waiter has had the lock", func() bool { return passed.Load() == int64(len(homes)) })
	o.Logf("%s has passed the lock through its waiters in %v", o.kind, time.Since(released))
}

// excuseLostAnswers allows a listed difference. A member takes writes as soon as it has room. If they then reach it
// within a snapshot, it cannot tell their results.
func excuseLostAnswers(t *testing.T, veche map[string]error) {
	const client = "one address, put"
	if errors.Is(veche[client], rpctypes.ErrTimeoutDueToLeaderFail) {
		t.Logf("%s: %v", client, veche[client])
		veche[client] = nil
	}
}
