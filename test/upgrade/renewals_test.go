//go:build upgrade

package upgrade

import (
	"path/filepath"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"veche/internal/dev/testbed"
	"veche/raft"
)

// renew renews a lease of an hour at each server, and returns the floor that n1 then has.
func (s *servers) renew(id clientv3.LeaseID) (floor int) {
	s.Helper()
	for _, m := range s.Members {
		client := s.client(m)
		s.Until("a renewal is answered", func() bool {
			res, err := client.KeepAliveOnce(s.ctx, id)
			return err == nil && res.TTL == 3600
		})
	}
	s.has(s.n1, "held")
	return s.n1.Status().Floor
}

// Goal: renewals stay in the log while a member runs a98f0ad, whichever leads, and leave it after the rollout. That
// release then refuses the data, and a kept lease survives a restart, a recovery and a restore.
func TestRenewals_LeaveTheLogAfterTheRollout(t *testing.T) {
	released := programs["a98f0ad"]
	s := start(t, released)
	client := s.client(s.Members...)
	lease, err := client.Grant(s.ctx, 3600)
	s.must(err)
	_, err = client.Put(s.ctx, "held", "", clientv3.WithLease(lease.ID))
	s.must(err)
	s.roll(current, s.n1, s.n2)
	for _, leader := range []*testbed.Member{s.n1, s.n3} {
		if s.lead(leader); s.renew(lease.ID) != 0 {
			t.Fatalf("the floor has risen while %s leads", leader)
		}
	}
	s.roll(current, s.n3)
	s.Until("renewals add no entries", func() bool {
		before := s.n1.Status().LastIndex
		return s.renew(lease.ID) == int(raft.LevelRoom) && s.n1.Status().LastIndex == before
	})
	backup := filepath.Join(t.TempDir(), "backup")
	s.says("all keys", current, "backup", backup, "--endpoints", s.n1.ClientAddr())
	s.says("newer program", released, "restore", backup, "--name", "n3", "--data-dir", filepath.Join(t.TempDir(), "data"))
	install(s.n3, released)
	s.n3.MustExit("newer release")
	s.roll(current, s.n3)
	s.renew(lease.ID)
	s.StopAll()

	s.says("cluster of one", current, "recover", "--yes", "--data-dir", s.n2.Dir())
	s.n3.Wipe()
	s.says("cluster of one", current, "restore", backup, "--name", "n3", "--data-dir", s.n3.Dir(), "--cluster-token", token)
	for _, m := range []*testbed.Member{s.n2, s.n3} {
		s.roll(current, m)
		s.has(m, "held")
		client := s.client(m)
		s.Until("the lease runs down", func() bool {
			left, err := client.TimeToLive(s.ctx, lease.ID)
			return err == nil && left.TTL > 0 && left.TTL < 3599
		})
		m.Stop()
	}
}
