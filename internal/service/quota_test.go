package service

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"veche/host"
	"veche/internal/consensus/capacity"
	"veche/internal/service/memory"
	"veche/internal/state/store"
	"veche/raft"
)

// limitedService returns a service whose machine has a limit of memory.
func limitedService(limit memory.Limit, node func(*fakeNode) Node) (*Service, *fakeNode) {
	n := &fakeNode{machine: NewLimitedMachine(limit, 0), wait: func() {}}
	n.leader.Store(1)
	return New(Config{Node: node(n), Running: context.Background(), Log: slog.New(slog.DiscardHandler),
		RequestBytes: 1 << 20, RequestTimeout: time.Minute, Protocol: textProtocol{}}), n
}

func itself(n *fakeNode) Node { return n }

// Under a leader that knows nothing of its memory, a member refuses the puts of its own clients.
func TestRoom_EndsAtTheOwnCapacity(t *testing.T) {
	s, n := limitedService(memory.Limit{Bytes: 1 << 20}, itself)
	n.apply(store.EncodeQuota(nil, &store.Quota{Bytes: 2 << 30}))
	put := &store.Put{Key: []byte("a"), Value: make([]byte, s.Loan().Shares().Quota/2)}
	for _, want := range []error{nil, store.ErrNoSpace} {
		if _, _, err := s.Put(t.Context(), put); !errors.Is(err, want) {
			t.Errorf("%v, want %v", err, want)
		}
	}
}

// What clients borrow is closed to puts at once, before the leader has lowered the quota.
func TestRoom_ShrinksWithTheLoan(t *testing.T) {
	s, n := limitedService(memory.Limit{Bytes: 1 << 20}, itself)
	put := &store.Put{Key: []byte("a"), Value: make([]byte, s.Loan().Shares().Quota/2)}
	if !s.Loan().Borrow(s.Loan().Max()) || CapacityOf(n.machine)() != s.Loan().Shares().Quota/4 {
		t.Fatalf("the capacity is %d of %d", CapacityOf(n.machine)(), s.Loan().Shares().Quota)
	}
	for _, want := range []error{store.ErrNoSpace, nil} {
		if _, _, err := s.Put(t.Context(), put); !errors.Is(err, want) {
			t.Errorf("%v, want %v", err, want)
		}
		s.Loan().Repay(0)
		s.Loan().Repay(0)
	}
	if s.Loan().Borrow(s.Loan().Max()) {
		t.Error("the store lends what it uses")
	}
}

// A follower that has yet to apply an acknowledged compaction does not refuse a put for what that frees.
func TestRoom_IsCheckedAgainAfterCatchingUp(t *testing.T) {
	s, n := limitedService(memory.Limit{Bytes: 1 << 20}, itself)
	put := &store.Put{Key: []byte("a"), Value: make([]byte, s.Loan().Shares().Quota/2)}
	n.apply(store.EncodePut(nil, put))
	n.apply(store.EncodeDeleteRange(nil, &store.DeleteRange{Key: put.Key}))
	n.wait = func() { n.apply(store.EncodeCompact(nil, &store.Compact{Revision: 3})) }
	if _, _, err := s.Put(t.Context(), put); err != nil {
		t.Error(err)
	}
}

// A member that exceeds its memory refuses puts below the quota, but no deletes, until it has memory again.
func TestRoom_EndsWithTheMemory(t *testing.T) {
	s, _ := limitedService(memory.Limit{Bytes: 64 << 10}, itself) // less than this process has
	space := NewSpace(s, 0, Compaction{})
	for i, want := range []error{store.ErrNoSpace, nil} {
		space.Keep(time.Duration(i) * exhaustedEvery)
		if _, _, err := s.Put(t.Context(), &store.Put{Key: []byte("a")}); !errors.Is(err, want) || s.SpaceShort() != (want != nil) {
			t.Errorf("%v, want %v; the alarm is on: %v", err, want, s.SpaceShort())
		}
		if _, _, err := s.DeleteRange(t.Context(), &store.DeleteRange{Key: []byte("a")}); err != nil {
			t.Error(err)
		}
		s.memory.limit.Bytes = math.MaxInt64
	}
}

// fullLog is a Node whose log is full until a time.
type fullLog struct {
	*fakeNode
	until  *time.Time
	failed *bool // the latest snapshot
}

func (n fullLog) Status() Status { return Status{Status: host.Status{SnapshotFailed: *n.failed}} }

func (n fullLog) Propose(ctx context.Context, command []byte) (host.Result, error) {
	if time.Now().Before(*n.until) {
		return host.Result{}, host.ErrLogFull
	}
	return n.fakeNode.Propose(ctx, command)
}

// A write waits for the snapshot that makes room in the log, but not for one that never comes.
func TestPropose_WaitsForRoomInTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var until time.Time
		var failed bool
		s, _ := limitedService(memory.Limit{Bytes: 1 << 30}, func(n *fakeNode) Node { return fullLog{n, &until, &failed} })
		for _, c := range []struct {
			name       string
			full, most time.Duration
			want       error
		}{
			{"a snapshot", time.Second, 2 * time.Second, nil},
			{"a full disk", time.Hour, 0, host.ErrLogFull},
			{"the leader's disk", time.Hour, time.Duration(capacity.LogTimeout) + time.Second, host.ErrLogFull},
			{"still full", time.Hour, 0, host.ErrLogFull},
			{"room again", 0, 0, nil},
			{"the next snapshot", time.Second, 2 * time.Second, nil},
		} {
			began := time.Now()
			until, failed = began.Add(c.full), c.name == "a full disk"
			if _, _, err := s.Put(t.Context(), &store.Put{Key: []byte("a")}); !errors.Is(err, c.want) || time.Since(began) > c.most {
				t.Errorf("%s: %v after %v", c.name, err, time.Since(began))
			}
		}
	})
}

// A machine that has dropped its store for a snapshot that does not fit answers no read.
func TestMachine_StopsWhenMemoryRunsOut(t *testing.T) {
	put := store.EncodePut(nil, &store.Put{Key: []byte("a"), Value: make([]byte, 1<<20)})
	s, n := limitedService(memory.Limit{Bytes: 1 << 20, Fatal: 1 << 20}, itself) // less than this process has
	if n.apply(put); n.machine.Halted() == nil {
		t.Error("the machine continues")
	}
	if err := n.machine.Restore(bytes.NewReader(n.machine.store.Snapshot())); err == nil || !strings.Contains(err.Error(), "give it about") {
		t.Errorf("restore: %v", err)
	}
	if _, err := s.Range(t.Context(), &store.Range{Key: []byte("a")}, true); !errors.Is(err, host.ErrStopped) {
		t.Errorf("a read: %v", err)
	}
}

// A store that is too large for its memory refuses to delete very many keys at once, in any way,
// and deletes them in parts.
func TestDelete_BeyondTheMemoryWorksInParts(t *testing.T) {
	s, n := limitedService(memory.Limit{Bytes: 1 << 20, Fatal: 1 << 20}, itself)
	n.apply(store.EncodeLeaseGrant(nil, &store.LeaseGrant{ID: 1, TTL: 60}))
	for i := range deleteAlways + 1 {
		n.machine.store.Execute(&store.Command{Put: &store.Put{Key: fmt.Appendf(nil, "%06d", i), Lease: 1}})
	}
	n.machine.room.note(n.machine.store)
	all := &store.DeleteRange{Key: []byte{0}, End: []byte{0}}
	for _, command := range [][]byte{
		store.EncodeDeleteRange(nil, all),
		store.EncodeTxn(nil, &store.Txn{Else: []store.Op{{Txn: &store.Txn{Then: []store.Op{{DeleteRange: all}}}}}}),
		store.EncodeLeaseRevoke(nil, &store.LeaseRevoke{ID: 1}),
	} {
		if _, _, err := s.propose(t.Context(), command); err == nil || !strings.Contains(err.Error(), "10001 keys at once") {
			t.Errorf("%x: %v", command, err)
		}
	}
	for _, part := range []*store.DeleteRange{{Key: []byte("000000"), End: []byte("005000")}, all} {
		if res, _, err := s.DeleteRange(t.Context(), part); err != nil || res.Deleted < 5000 {
			t.Errorf("%s: %+v, %v", part.Key, res, err)
		}
	}
}

// That refusal has the number of keys, so a user who may not delete them does not get it.
func TestDelete_BeyondTheMemoryHidesOthersKeys(t *testing.T) {
	s, n := limitedService(memory.Limit{Bytes: 1 << 20, Fatal: 1 << 20}, itself)
	n.apply(store.EncodeLeaseGrant(nil, &store.LeaseGrant{ID: 1, TTL: 60}))
	for i := range deleteAlways + 1 {
		n.machine.store.Execute(&store.Command{Put: &store.Put{Key: fmt.Appendf(nil, "%06d", i), Lease: 1}})
	}
	n.changeAuth(t, store.AuthChange{Verb: store.AuthAddUser, User: store.Root}, store.AuthChange{Verb: store.AuthGrantRole, User: store.Root, Role: store.Root},
		store.AuthChange{Verb: store.AuthAddUser, User: "ann"}, enableAuth)
	for user, want := range map[string]string{"ann": store.ErrPermissionDenied.Error(), store.Root: "10001 keys at once"} {
		ctx := WithActor(t.Context(), store.Actor{User: user})
		for _, err := range []error{third(s.DeleteRange(ctx, &store.DeleteRange{Key: []byte{0}, End: []byte{0}})), second(s.Revoke(ctx, 1))} {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: %v", user, err)
			}
		}
	}
}

// A client may read a backup however slowly, unless that keeps compacted data while memory is short.
func TestBackup_GivesWayToMemory(t *testing.T) {
	runtime.GC() // so that the heap has been measured
	for _, c := range []struct {
		name    string
		memory  int64
		compact bool
		want    error
	}{
		{"short, and compacted", 1 << 10, true, errBackupMemory},
		{"short", 1 << 10, false, nil},
		{"compacted", math.MaxInt64, true, nil},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, n := limitedService(memory.Limit{Bytes: c.memory}, itself)
			n.apply(store.EncodePut(nil, &store.Put{Key: []byte("a"), Value: make([]byte, 1<<20)}))
			capture := &host.Capture{Write: n.machine.Snapshot()}
			client, w := io.Pipe()
			go func() { w.CloseWithError(s.writeReleasing(w, capture, nil)) }()
			if synctest.Wait(); c.compact {
				n.apply(store.EncodeCompact(nil, &store.Compact{Revision: 2}))
			}
			<-time.After(time.Minute)
			if synctest.Wait(); (capture.Write == nil) != (c.want != nil) {
				t.Errorf("%s: the state was dropped: %v", c.name, capture.Write == nil)
			}
			if _, err := io.Copy(io.Discard, client); !errors.Is(err, c.want) {
				t.Errorf("%s: %v", c.name, err)
			}
		})
	}
}

// A leader takes up to spaceEvery to set its quota. Its own clients must not exceed that meanwhile.
func TestQuota_OfANewLeaderAppliesAtOnce(t *testing.T) {
	s, n := newService(t)
	n.leader.Store(uint64(s.cfg.Self + 1)) // which has set no quota
	NewSpace(s, 1000, Compaction{})
	put := &store.Put{Key: []byte("a"), Value: make([]byte, 600)}
	n.apply(store.EncodePut(nil, put))
	for leader, want := range map[raft.NodeID]error{s.cfg.Self: store.ErrNoSpace, s.cfg.Self + 1: nil} {
		n.leader.Store(uint64(leader))
		if _, _, err := s.Put(t.Context(), put); !errors.Is(err, want) {
			t.Errorf("while member %d leads: %v, want %v", leader, err, want)
		}
	}
}
