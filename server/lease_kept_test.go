package server

import (
	"errors"
	"sync"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"veche/host"
	"veche/internal/dev/testenv"
	"veche/internal/service"
	"veche/raft"
	"veche/store"
)

// leaseAt grants a lease of an hour through a member, renews it once, and returns the client.
func leaseAt(t *testing.T, c *realCluster, m *realMember) (*clientv3.Client, clientv3.LeaseID) {
	t.Helper()
	client := c.dial(m)
	lease, err := client.Grant(t.Context(), 3600)
	testenv.Check(t, err)
	renewOnce(t, client, lease.ID)
	return client, lease.ID
}

func renewOnce(t *testing.T, client *clientv3.Client, id clientv3.LeaseID) {
	t.Helper()
	if res, err := client.KeepAliveOnce(t.Context(), id); err != nil || res.TTL != 3600 {
		t.Fatalf("the renewal returns %v, %v", res, err)
	}
}

func (m *realMember) keeps(id clientv3.LeaseID) (kept bool) {
	m.host.View(func(sm host.StateMachine) {
		status, _ := service.StoreOf(sm).LeaseStatus(store.Lease(id))
		kept = status.Kept
	})
	return kept
}

// Goal: renewals at any member add no entries, unless they are to be in the log, which then keeps
// its floor. Method: count the entries that 100 renewals add within one Raft term.
func TestLease_RenewalsStayOutOfTheLog(t *testing.T) {
	for _, inLog := range []bool{false, true} {
		c := (&realCluster{t: t, adjust: func(c *Config) { c.RenewalsInLog = inLog }}).startAll(3)
		for _, m := range c.members {
			m.await(t, func(s host.Status) bool { return len(s.Config.Below(raft.LevelRoom)) == 0 })
		}
		for _, m := range c.members {
			client, id := leaseAt(t, c, m)
			var before, after host.Status
			for before.Term == 0 || before.Term != after.Term || !inLog && !m.keeps(id) { // an election closes the lease
				renewOnce(t, client, id)
				before = m.host.Status()
				for range 100 {
					renewOnce(t, client, id)
				}
				after = m.host.Status()
			}
			// The rest of an election may come meanwhile, and a Tick for a lease that it has closed.
			if added := after.LastIndex - before.LastIndex; (added >= 100) != inLog || !inLog && added > 10 || after.Config.Allows(raft.LevelRoom) == inLog {
				t.Errorf("in the log: %v; %s has added %d entries, and the floor is %d", inLog, m.name, added, after.Config.Floor)
			}
		}
	}
}

// Goal: every member tells how long a kept lease has left, which only the leader knows, and asking renews
// nothing. Method: wait until each reports that 2 s have passed, and renew the lease again.
func TestLease_TimeToLiveOfAKeptOne(t *testing.T) {
	c := startCluster(t, 3, 0)
	client, id := leaseAt(t, c, c.members[0])
	left := func(m *realMember) int64 {
		res, err := m.server.service.Lease(t.Context(), store.Lease(id), false)
		testenv.Check(t, err)
		return int64(res.Left / 1000)
	}
	aged := testenv.Await(patient, 50*time.Millisecond, func() bool {
		if !c.members[0].keeps(id) { // a member had not reported its level, or there was an election
			renewOnce(t, client, id)
		}
		return left(c.members[0]) < 3598 && left(c.members[1]) < 3598 && left(c.members[2]) < 3598 && c.members[0].keeps(id)
	})
	began := time.Now()
	renewOnce(t, client, id)
	for _, m := range c.members {
		if now := left(m); !aged || now < 3599-int64(time.Since(began)/time.Second) {
			t.Errorf("the lease has aged: %v; after a renewal, %s reports %d s", aged, m.name, now)
		}
	}
}

// Goal: leases end although the commands that end them exceed the limit for requests. Method: 100 kept leases
// fall silent together.
func TestLease_EndsWithASmallLimitForRequests(t *testing.T) {
	c := (&realCluster{t: t, adjust: func(c *Config) { c.RequestBytes = 32 }}).startAll(1)
	client := c.dial(c.members[0])
	var all sync.WaitGroup
	for range 100 {
		all.Go(func() {
			if lease, err := client.Grant(t.Context(), 2); err != nil {
				t.Error(err)
			} else if _, err := client.KeepAliveOnce(t.Context(), lease.ID); err != nil && !errors.Is(err, rpctypes.ErrLeaseNotFound) {
				t.Error(err)
			}
		})
	}
	all.Wait()
	if !testenv.Await(patient, 50*time.Millisecond, func() bool {
		left, err := client.Leases(t.Context())
		return err == nil && len(left.Leases) == 0
	}) {
		t.Error("the leases do not end")
	}
}
