package server

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"veche/internal/dev/testenv"
	"veche/internal/service"
	"veche/internal/state/store"
	"veche/raft"
)

// space returns a Space like that of the server, which a test drives by itself.
func (r *rig) space() *service.Space {
	return service.NewSpace(r.s.service, r.s.cfg.Quota, r.s.cfg.Compaction)
}

// Goal: the leader sets the quota. Beyond it puts get etcd's error, until there is room; the
// log warns before. Method: fill a small store, then delete and compact.
func TestSpace_RefusesPutsBeyondTheQuota(t *testing.T) {
	withRig(t, func(c *Config) { c.Quota = 100_000 }, func(t *testing.T, r *rig) {
		ctx, space := r.context(), r.space()
		space.Keep(0)
		value := []byte(strings.Repeat("v", 5000))
		put := func() error {
			_, err := r.kv.Put(ctx, &pb.PutRequest{Key: []byte("a"), Value: value})
			space.Keep(0)
			return err
		}
		for n := 1; ; n++ {
			err := put()
			if warned := strings.Contains(r.log.String(), "82 % of its quota"); warned != (n >= 16) {
				t.Fatalf("after %d puts of 5 %% the log has warned: %v", n, warned)
			}
			if err != nil {
				if err.Error() != rpctypes.ErrGRPCNoSpace.Error() || n != 20 {
					t.Errorf("put %d: %v", n, err)
				}
				break
			}
		}
		if st, err := pb.NewMaintenanceClient(r.conn).Status(ctx, &pb.StatusRequest{}); err != nil || !strings.Contains(fmt.Sprint(st.Errors), "alarm:NOSPACE") {
			t.Errorf("the status has the errors %v, %v", st.GetErrors(), err)
		}
		if res, err := r.http.Get(r.clientURL("/health")); err != nil || res.StatusCode != http.StatusServiceUnavailable {
			t.Errorf("/health: %+v, %v", res, err)
		} else {
			_ = res.Body.Close()
		}
		op := &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: []byte("b"), Value: value}}}
		if _, err := r.kv.Txn(ctx, &pb.TxnRequest{Success: []*pb.RequestOp{op}}); err == nil || err.Error() != rpctypes.ErrGRPCNoSpace.Error() {
			t.Errorf("a transaction with a put: %v", err)
		}
		res, err := r.kv.DeleteRange(ctx, &pb.DeleteRangeRequest{Key: []byte("a")})
		testenv.Check(t, err)
		if _, err = r.kv.Compact(ctx, &pb.CompactionRequest{Revision: res.Header.Revision}); err != nil {
			t.Fatal(err)
		}
		if err := put(); err != nil {
			t.Errorf("after a compaction: %v", err)
		}
		if !strings.Contains(r.log.String(), "has room again") {
			t.Error("the log does not tell of the end")
		}
	})
}

// Goal: no put is refused for the sake of history that may go. Method: with automatic
// compaction overwrite one key, with ten times what the quota allows.
func TestSpace_ShortSpaceCostsHistory(t *testing.T) {
	withRig(t, func(c *Config) { c.Quota, c.Compaction = 100_000, Compaction{Period: time.Hour} }, func(t *testing.T, r *rig) {
		ctx, space := r.context(), r.space()
		for range 200 {
			space.Keep(0)
			if _, err := r.kv.Put(ctx, &pb.PutRequest{Key: []byte("a"), Value: make([]byte, 5000)}); err != nil {
				t.Fatal(err)
			}
		}
	})
}

// Goal: a strict retention is never cut short. Method: as before, until a put is refused.
func TestSpace_StrictRetentionCostsPuts(t *testing.T) {
	withRig(t, func(c *Config) { c.Quota, c.Compaction = 100_000, Compaction{Period: time.Hour, Strict: true} }, func(t *testing.T, r *rig) {
		ctx, space := r.context(), r.space()
		var err error
		for n := 0; n < 200 && err == nil; n++ {
			space.Keep(0)
			_, err = r.kv.Put(ctx, &pb.PutRequest{Key: []byte("a"), Value: make([]byte, 5000)})
		}
		space.Keep(0)
		if at := service.StoreOf(r.node.machine).CompactRevision(); !errors.Is(err, rpctypes.ErrGRPCNoSpace) || at != 0 {
			t.Errorf("the last put: %v; compacted at %d", err, at)
		}
	})
}

// Goal: only the leader compacts and sets the quota. Method: a follower with a due compaction.
func TestSpace_FollowersDecideNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, func(c *Config) {
			c.Quota, c.Compaction = 100_000, Compaction{Revisions: 1}
			c.Node.(*fakeNode).status.Role = raft.Follower
		})
		ctx := r.context()
		for range 10 {
			if _, err := r.kv.Put(ctx, &pb.PutRequest{Key: []byte("a")}); err != nil {
				t.Fatal(err)
			}
		}
		r.space().Keep(time.Hour)
		if st := service.StoreOf(r.node.machine); st.CompactRevision() != 0 {
			t.Errorf("compacted at %d", st.CompactRevision())
		} else if _, quota := st.Room(); quota != 0 {
			t.Errorf("the quota is %d", quota)
		}
	})
}

// A quota that differs from the stored one applies to the first write after the start.
func TestSpace_QuotaAppliesFromTheFirstWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, c := range []struct {
			name         string
			stored, want int64
			refused      bool
		}{
			{"new", 0, 1000, true},
			{"lowered", 100_000, 1000, true},
			{"raised", 1000, 100_000, false},
			{"removed", 1000, 0, false},
		} {
			r := newRig(t, func(cfg *Config) {
				cfg.Quota = c.want
				if _, err := cfg.Node.Propose(t.Context(), store.EncodeQuota(nil, &store.Quota{Bytes: c.stored})); err != nil {
					t.Fatal(err)
				}
			})
			_, err := r.kv.Put(r.context(), &pb.PutRequest{Key: []byte("a"), Value: make([]byte, 5000)})
			if (err != nil) != c.refused || err != nil && err.Error() != rpctypes.ErrGRPCNoSpace.Error() {
				t.Errorf("%s: %v", c.name, err)
			}
			if got := r.s.service.Quota(); got != c.want {
				t.Errorf("%s: the quota is %d", c.name, got)
			}
		}
	})
}
