package compat

import (
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"veche/internal/dev/testbed"
	"veche/test/internal/releases"
)

// recordedAge is for how long the cluster of service-aged.zip has served at least.
const recordedAge = 3 * time.Second

// A cluster that a release has restored keeps its age, so its stewards do not wait once more.
func TestService_KeepsItsAge(t *testing.T) {
	for _, r := range releases.Since("a33fcf9c") {
		t.Run(r.Commit, func(t *testing.T) {
			testbed.Virtual(t, 0, func(c *testbed.Cluster) {
				s, began := siteOn(c), time.Now()
				check(s, os.CopyFS(s.dir, fixture(s, r.Commit+"/service-aged")))
				check(s, os.Rename(filepath.Join(s.dir, "a.veche"), s.a.Dir()))
				s.a.Serve(s.flags(s.a)...)
				s.a.MustLack("new")
				if earlier := s.age() - time.Since(began); earlier < recordedAge-time.Second {
					s.Errorf("the cluster has served for %v before this start, want about %v", earlier, recordedAge)
				}
			})
		})
	}
}

// age returns for how long server a says that its cluster has served since a restore.
func (s *site) age() time.Duration {
	var header metadata.MD
	leases := pb.NewLeaseClient(s.a.Conn())
	_, err := leases.LeaseGrant(deadline(s.T), &pb.LeaseGrantRequest{TTL: 3600}, grpc.Header(&header))
	check(s, err)
	told := header.Get("veche-restored-ms")
	if len(told) == 0 {
		s.Fatal("the cluster does not count as restored")
	}
	millis, err := strconv.Atoi(told[0])
	check(s, err)
	return time.Duration(millis) * time.Millisecond
}
