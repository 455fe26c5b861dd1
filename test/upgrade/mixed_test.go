//go:build upgrade && older

package upgrade

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"veche/internal/dev/testbed"
)

// Users and large transactions are refused while a member runs a1b0932, whoever leads, and the
// way back stays open. The quota refuses the same puts on all members.
func TestMixed_LargeTransactionsUsersAndQuota(t *testing.T) {
	const quota = 4 << 20
	released := programs["a1b0932"]
	s := start(t, released, "--quota-backend-bytes", fmt.Sprint(quota))
	upgrade := func(m *testbed.Member) {
		m.Flags = append(m.Flags, "--max-txn-ops=1000")
		s.roll(current, m)
	}
	upgrade(s.n1)
	client := s.client(s.n1)
	value := strings.Repeat("v", 1<<20)
	for k := range 3 {
		_, err := client.Put(s.ctx, fmt.Sprint("big/", k), value)
		s.must(err)
	}
	s.Until("the quota is in force", func() bool { // a leader of a1b0932 takes a second to set it
		res, err := client.Status(s.ctx, s.n1.ClientAddr())
		return err == nil && res.DbSizeQuota == quota
	})
	var long []clientv3.Op
	for k := range 200 {
		long = append(long, clientv3.OpPut(fmt.Sprint("long/", k), ""))
	}
	// Release a1b0932 charges each of these reads for all three values.
	costly := append(slices.Repeat([]clientv3.Op{clientv3.OpGet("big/", clientv3.WithPrefix(), clientv3.WithKeysOnly())}, 30), clientv3.OpPut("costly", ""))
	try := func() (errLong, errCostly, errUser error) {
		_, errLong = client.Txn(s.ctx).Then(long...).Commit()
		_, errCostly = client.Txn(s.ctx).Then(costly...).Commit()
		_, errUser = client.UserAddWithOptions(s.ctx, "alice", "", &clientv3.UserAddOptions{NoPassword: true})
		return errLong, errCostly, errUser
	}
	agree := func(keys int) {
		t.Helper()
		var hashes []uint32
		for _, m := range s.Members {
			if got := s.keys(m); len(got) != keys {
				t.Fatalf("%s has %d keys; want %d", m, len(got), keys)
			}
			res, err := pb.NewMaintenanceClient(s.client(m).ActiveConnection()).HashKV(s.ctx, &pb.HashKVRequest{})
			s.must(err)
			hashes = append(hashes, res.Hash)
			if strings.Contains(m.Logs(), "DIFFER") {
				t.Errorf("%s has logged a difference", m)
			}
		}
		if len(slices.Compact(hashes)) != 1 {
			t.Fatalf("the hashes differ: %v", hashes)
		}
	}
	for _, leader := range s.Members[:2] {
		s.lead(leader)
		errLong, errCostly, errUser := try()
		if !errors.Is(errLong, rpctypes.ErrTooManyOps) || !strings.Contains(fmt.Sprint(errCostly), "transaction") || !strings.Contains(fmt.Sprint(errUser), "n3 (level 3)") {
			t.Fatalf("while %s leads: %v; %v; %v", leader, errLong, errCostly, errUser)
		}
		_, err := client.Txn(s.ctx).Then(costly[:30]...).Commit() // no other member executes a read
		s.must(err)
		for _, m := range s.Members[:2] {
			if _, err := s.client(m).Put(s.ctx, "big/3", value); !errors.Is(err, rpctypes.ErrNoSpace) {
				t.Fatalf("a put beyond the quota at %s, while %s leads: %v", m, leader, err)
			}
		}
		agree(3)
	}
	s.statusLeadsBack(true)

	upgrade(s.n2)
	upgrade(s.n3)
	s.must(errors.Join(try()))
	agree(3 + len(long) + 1)
	s.statusSays("features of level 4 are in use")
}
