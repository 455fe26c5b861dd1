//go:build upgrade && older

package upgrade

import (
	"path/filepath"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"veche/internal/dev/testbed"
)

// grantMillis asks a server for a lease of an hour less half a second, and reports whether it got that.
func (s *servers) grantMillis(m *testbed.Member) (id clientv3.LeaseID, exact bool) {
	var header metadata.MD
	ctx := metadata.AppendToOutgoingContext(s.ctx, "veche-ttl-ms", "3599500")
	res, err := pb.NewLeaseClient(s.client(m).ActiveConnection()).
		LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: 3600}, grpc.Header(&header), grpc.WaitForReady(true))
	s.must(err)
	return clientv3.LeaseID(res.ID), len(header.Get("veche-ttl-ms")) > 0
}

// A lease in milliseconds is granted in seconds while a member runs a1b0932. Afterwards it raises
// the floor, and survives restore and recover with its key; keys that are created then are younger
// than all of the lost cluster.
func TestLeaseInMilliseconds_FromRolloutToRestore(t *testing.T) {
	released := programs["a1b0932"]
	s := start(t, released)
	s.roll(current, s.n1, s.n2)
	for _, leader := range s.Members {
		s.lead(leader)
		for _, m := range s.Members {
			if _, exact := s.grantMillis(m); exact {
				t.Fatalf("%s has granted milliseconds while %s leads", m, leader)
			}
		}
	}
	s.statusLeadsBack(true)
	s.roll(current, s.n3)
	lease, exact := s.grantMillis(s.n1)
	if !exact {
		t.Fatal("all members are upgraded, and the lease is in seconds")
	}
	s.statusSays("features of level 4 are in use")
	held, err := s.client(s.Members...).Put(s.ctx, "held", "", clientv3.WithLease(lease))
	s.must(err)
	s.has(s.n2, "held")
	backup := filepath.Join(t.TempDir(), "backup")
	s.says("all keys", current, "backup", backup, "--endpoints", s.n1.ClientAddr())
	s.lead(s.n1)
	s.n2.Stop()
	s.must(s.put(s.n1, "lost"))
	lost := s.keys(s.n1)["lost"]
	s.StopAll()

	s.says("cluster of one", current, "recover", "--yes", "--data-dir", s.n2.Dir())
	s.n3.Wipe()
	s.says("cluster of one", current, "restore", backup, "--name", "n3", "--data-dir", s.n3.Dir(), "--cluster-token", token)
	for _, m := range []*testbed.Member{s.n2, s.n3} {
		s.roll(current, m)
		s.must(s.put(m, "later"))
		if keys := s.keys(m); len(keys) != 2 || keys["held"] != held.Header.Revision || keys["later"] <= lost {
			t.Errorf("%s has %v; the lost cluster had reached revision %d", m, keys, lost)
		}
		client := s.client(m)
		left, err := client.TimeToLive(s.ctx, lease, clientv3.WithAttachedKeys())
		if err != nil || left.GrantedTTL != 3600 || len(left.Keys) != 1 || m.Status().Floor != 4 {
			t.Errorf("%s has the lease as %+v, %v, and the floor %d", m, left, err, m.Status().Floor)
		}
		m.Stop()
	}
}
