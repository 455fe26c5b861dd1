//go:build upgrade

package upgrade

import (
	"os"
	"path/filepath"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"veche/cluster"
	"veche/raft"
)

// renew renews a lease of an hour at each server, and returns the floor that server 0 then has.
func (s *servers) renew(id clientv3.LeaseID) (floor int) {
	s.t.Helper()
	for i := range 3 {
		client := s.client(s.Nodes[i].Client)
		s.await("a renewal is answered", func() bool {
			res, err := client.KeepAliveOnce(s.ctx, id)
			return err == nil && res.TTL == 3600
		})
	}
	s.has(0, "held")
	return s.report(0).Floor
}

// Goal: renewals stay in the log while a member runs a98f0ad, whichever leads, and leave it after the rollout. That
// release then refuses the data, and a kept lease survives a restart, a recovery and a restore.
func TestRenewals_LeaveTheLogAfterTheRollout(t *testing.T) {
	released := programs["a98f0ad"]
	s := start(t, released)
	client := s.client(s.Endpoints()...)
	lease, err := client.Grant(s.ctx, 3600)
	s.must(err)
	_, err = client.Put(s.ctx, "held", "", clientv3.WithLease(lease.ID))
	s.must(err)
	s.roll(current, 0, 1)
	for _, leader := range []int{0, 2} {
		if s.lead(leader); s.renew(lease.ID) != 0 {
			t.Fatalf("the floor has risen while n%d leads", leader+1)
		}
	}
	s.roll(current, 2)
	s.await("renewals add no entries", func() bool {
		before := s.report(0).LastIndex
		return s.renew(lease.ID) == int(raft.LevelRoom) && s.report(0).LastIndex == before
	})
	backup := filepath.Join(t.TempDir(), "backup")
	s.says("all keys", current, "backup", backup, "--endpoints", s.Nodes[0].Client)
	s.says("newer program", released, "restore", backup, "--name", "n3", "--data-dir", filepath.Join(t.TempDir(), "data"))
	s.launch(2, released)
	s.stops(2, "newer release")
	s.roll(current, 2)
	s.renew(lease.ID)
	s.must(s.StopAll())

	s.says("cluster of one", current, "recover", "--yes", "--data-dir", s.Nodes[1].Dir)
	s.must(os.RemoveAll(s.Nodes[2].Dir))
	s.says("cluster of one", current, "restore", backup, "--name", "n3", "--data-dir", s.Nodes[2].Dir, "--cluster-token", cluster.Token)
	for _, i := range []int{1, 2} {
		s.roll(current, i)
		s.has(i, "held")
		client := s.client(s.Nodes[i].Client)
		s.await("the lease runs down", func() bool {
			left, err := client.TimeToLive(s.ctx, lease.ID)
			return err == nil && left.TTL > 0 && left.TTL < 3599
		})
		s.must(s.Stop(i))
	}
}
