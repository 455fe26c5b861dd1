package service

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"veche/internal/memory"
	"veche/internal/values"
	"veche/raft"
	"veche/store"
)

// A spaceRig is member 1 of two, with values on disk and a capacity of about 6 MiB. Only keep looks
// after its space.
type spaceRig struct {
	*fakeNode
	t     *testing.T
	s     *Service
	space *Space
	log   bytes.Buffer
	began time.Time

	other     raft.Member
	reported  int64 // the capacity of the other member; 0 if that is not known
	heard     raft.Time
	free, own int64 // of a volume of 4 GiB
	keys      int
}

const rigVolume = 4 << 30

func newSpaceRig(t *testing.T, setting, fixedDefault int64) *spaceRig {
	r := &spaceRig{t: t, began: time.Now(), other: raft.Member{ID: 2, Name: "b", Level: raft.LevelNow}, reported: 1 << 30, free: rigVolume}
	r.fakeNode = &fakeNode{machine: NewLimitedMachine(memory.Limit{Bytes: 64 << 20}, 0), wait: func() {}}
	r.machine.memory.limit = memory.Limit{} // this process has more
	r.machine.room.shares.Engine = 0
	KeepOnDisk(r.machine, values.New(new(values.Memory), 1, func(err error) { t.Error(err) }))
	WatchVolume(r.machine, r, fixedDefault)
	r.leader.Store(1)
	r.s = New(Config{Node: r, Self: 1, Running: context.Background(), Log: slog.New(slog.NewTextHandler(&r.log, nil)),
		RequestBytes: 2 << 20, RequestTimeout: time.Minute, Protocol: textProtocol{}})
	r.space = NewSpace(r.s, setting, Compaction{Period: time.Hour})
	r.keep()
	return r
}

func (r *spaceRig) Space() (free, total int64) { return r.free, rigVolume }
func (r *spaceRig) Used() (all, values int64)  { return r.own, r.own }

func (r *spaceRig) Status() (st Status) {
	st.Self, st.Leader, st.Role = 1, raft.NodeID(r.leader.Load()), raft.Follower
	st.Config.Members = []raft.Member{{ID: 1, Name: "a", Level: raft.LevelNow}, r.other}
	st.Capacities = map[raft.NodeID]int64{1: CapacityOf(r.machine)()}
	if st.Leader != 1 {
		return st
	}
	st.Role, st.Peers = raft.Leader, []raft.PeerStatus{{ID: 2, LastContact: r.heard}}
	if r.reported != 0 {
		st.Capacities[2] = r.reported
	}
	return st
}

func (r *spaceRig) keep() { r.space.Keep(time.Since(r.began)) }

// putOf puts a new key and a value of these lengths.
func (r *spaceRig) putOf(key, value int) error {
	r.keys++
	_, _, err := r.s.Put(r.t.Context(), &store.Put{Key: fmt.Appendf(nil, "%0*d", key, r.keys), Value: make([]byte, value)})
	return err
}

// must puts n keys.
func (r *spaceRig) must(n, key, value int) {
	r.t.Helper()
	for i := range n {
		if err := r.putOf(key, value); err != nil {
			r.t.Fatalf("put %d: %v", i, err)
		}
	}
}

// refuses checks the answer to a small put, and the alarm.
func (r *spaceRig) refuses(want bool, when string) {
	r.t.Helper()
	if err := r.putOf(8, 0); (err != nil) != want || want && !errors.Is(err, store.ErrNoSpace) || r.s.SpaceShort() != want {
		r.t.Fatalf("%s: %v; the alarm is on: %v", when, err, r.s.SpaceShort())
	}
}

func (r *spaceRig) compact() {
	r.apply(store.EncodeCompact(nil, &store.Compact{Revision: r.machine.store.Revision()}))
}

// Large values count against the setting only. Keys count against the least capacity too.
func TestRoom_CountsOnlyWhatIsInMemory(t *testing.T) {
	const setting, capacity = 64 << 20, 1 << 20
	r := newSpaceRig(t, setting, 0)
	r.reported = capacity
	r.must(20, 8, 1<<20)
	if r.keep(); r.s.Quota() != setting || r.s.usage().quota != setting {
		t.Fatalf("the quota is %d", r.s.Quota())
	}
	for r.putOf(4<<10, 0) == nil { // without keep, so this member's own check ends it
	}
	u := r.s.usage()
	if u.resident > capacity || u.resident < capacity-5<<10 || !r.s.SpaceShort() {
		t.Errorf("refused at %+v; the alarm is on: %v", u, r.s.SpaceShort())
	}
	if r.keep(); r.s.usage().quota != 20<<20+capacity || r.s.Quota() > u.size/100*101 || !strings.Contains(r.log.String(), "95 % of its quota") {
		t.Errorf("the quota is %d, and shown as %d:\n%s", r.s.usage().quota, r.s.Quota(), &r.log)
	}
}

// Large puts that are faster than the quota wait for it, also under a leader that has not heard of the
// member with the least memory. That member's limit stays.
func TestRoom_LaggingQuotaRefusesNothing(t *testing.T) {
	const capacity = 1 << 20
	for _, reported := range []int64{capacity, 0} {
		synctest.Test(t, func(t *testing.T) {
			r := newSpaceRig(t, 1<<30, 0)
			r.reported = capacity
			r.must(6, 100<<10, 0)
			r.must(1, 8, 1<<10)
			r.keep()
			r.reported = reported
			r.wait = func() { <-time.After(time.Millisecond) } // so that the store refuses some that fitted
			r.s.room.leastCapacity.Store(0)
			var clients sync.WaitGroup
			for c := range 8 {
				clients.Go(func() {
					for i := range 10 {
						if _, _, err := r.s.Put(t.Context(), &store.Put{Key: fmt.Append(nil, c, i), Value: make([]byte, 100<<10)}); err != nil {
							t.Error(err)
						}
					}
				})
			}
			renewals := 0
			for ; r.s.usage().size < 86*100<<10 && !t.Failed(); renewals++ {
				if <-time.After(time.Second); r.s.SpaceShort() {
					t.Error("the alarm is on")
				}
				r.keep()
			}
			clients.Wait()
			if u := r.s.usage(); renewals < 15 || u.quota > capacity+u.size-u.resident {
				t.Errorf("after %d renewals: %+v", renewals, u)
			}
		})
	}
}

// A follower waits for a leader with a lower setting once, and then knows that the store is full.
func TestRoom_WaitsOnceForALowerSetting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newSpaceRig(t, 1<<30, 0)
		r.leader.Store(2)
		r.must(1, 8, 1<<20)
		r.apply(store.EncodeQuota(nil, &store.Quota{Bytes: r.s.usage().size}))
		for _, want := range []time.Duration{renewalWait, 0} {
			began := time.Now()
			if r.refuses(true, "at the quota"); time.Since(began) != want {
				t.Errorf("refused after %v, want %v", time.Since(began), want)
			}
		}
	})
}

// Puts that are under way together do not exceed the capacity, although the quota would allow it.
func TestRoom_CountsPutsUnderWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newSpaceRig(t, 1<<30, 0)
		r.wait = func() { <-time.After(time.Second) }
		var clients sync.WaitGroup
		for c := range 20 {
			clients.Go(func() {
				if _, _, err := r.s.Put(t.Context(), &store.Put{Key: bytes.Repeat([]byte{byte(c)}, 1<<20)}); err != nil && !errors.Is(err, store.ErrNoSpace) {
					t.Error(err)
				}
			})
		}
		clients.Wait()
		if left := r.s.room.capacity - r.s.usage().resident; left < 0 || left > 1<<20+200 {
			t.Errorf("%d bytes of the capacity are left", left)
		}
	})
}

// History goes early if it fills the memory, although it is little beside the large values.
func TestSpace_CompactsForMemory(t *testing.T) {
	r := newSpaceRig(t, 1<<30, 0)
	r.reported = 1 << 20
	r.must(32, 8, 1<<20)
	for range 100 {
		if _, _, err := r.s.Put(t.Context(), &store.Put{Key: make([]byte, 32<<10)}); err != nil {
			t.Fatal(err)
		}
		r.keep()
	}
}

// A nearly full disk stops the puts of this member, and of all if its own data have filled it. Deletes
// work, their space is freed however little it is, and puts work again once there is room.
func TestVolume_RefusesPutsUntilSpaceReturns(t *testing.T) {
	const setting = 1 << 30
	r := newSpaceRig(t, setting, 0)
	r.space.compactor.Compaction = Compaction{}
	r.free = 1 << 20
	r.keep()
	r.refuses(false, "without values on disk")
	r.must(20, 8, 1<<10)
	for _, own := range []int64{1 << 20, rigVolume / 4 * 3} {
		r.free, r.own = diskMargin, own
		r.keep()
		r.keep() // with its own report
		r.refuses(true, "nearly full")
		if u := r.s.usage(); (u.quota == u.size) != (own > 1<<20) || !strings.Contains(r.log.String(), "the disk is nearly full") {
			t.Errorf("with %d bytes of its own: %+v\n%s", own, u, &r.log)
		}
		r.free = 2 * diskMargin
		r.keep()
		r.keep()
		r.refuses(false, "with room again")
	}
	if log := r.log.String(); strings.Contains(log, "of its quota") || strings.Contains(log, "the store has room") {
		t.Errorf("the log blames the quota:\n%s", log)
	}
	if _, _, err := r.s.DeleteRange(t.Context(), &store.DeleteRange{Key: []byte("00000002")}); err != nil {
		t.Fatal(err)
	}
	if r.compact(); r.s.disk.Due(0) {
		t.Fatal("a little garbage is collected on an empty disk")
	}
	r.free = diskMargin
	if r.keep(); !r.s.disk.Due(0) {
		t.Error("the garbage stays on a full disk")
	}
}

// The full disk of another member holds the store while that member answers.
func TestVolume_OfAnotherMemberCountsWhileItRuns(t *testing.T) {
	r := newSpaceRig(t, 1<<30, 0)
	r.must(1, 8, 0)
	r.reported = diskFull
	r.keep()
	if r.refuses(true, "while it answers"); !strings.Contains(r.log.String(), `origin="the disk of b"`) {
		t.Errorf("the log has\n%s", &r.log)
	}
	if u := r.s.usage(); r.s.Quota() != u.size {
		t.Errorf("the quota is shown as %d at %+v", r.s.Quota(), u)
	}
	r.heard = -raft.Time(2 * silentAfter)
	r.keep()
	r.refuses(false, "after it has stopped")
}

// A member that is down does not keep the quota where a full disk has put it.
func TestVolume_ReleasesTheQuotaWithoutAllReports(t *testing.T) {
	r := newSpaceRig(t, 1<<30, 0)
	r.must(1, 8, 1<<10)
	r.reported, r.own = 0, rigVolume
	for _, free := range []int64{0, rigVolume} {
		r.free = free
		r.keep()
		r.keep()
		if u := r.s.usage(); (u.quota == 1<<30) != (free != 0) {
			t.Errorf("with %d free bytes: %+v", free, u)
		}
	}
}

// The default that follows the disk waits for members that keep all in memory, and does not cut off a store
// that another leader's disk has allowed.
func TestSpace_DefaultQuota(t *testing.T) {
	const byDisk, fixed, larger = 4 << 20, 2 << 20, 8 << 20
	r := newSpaceRig(t, byDisk, fixed)
	for level, want := range map[raft.Level]int64{0: byDisk, raft.LevelHeir: fixed, raft.LevelNow: byDisk} {
		r.other.Level = level
		if r.keep(); r.s.Quota() != want {
			t.Errorf("with a member of level %d: %d, want %d", level, r.s.Quota(), want)
		}
	}
	r.other.Level = raft.LevelNow
	for _, want := range []int64{byDisk, larger} {
		r.keep()
		r.must(1, 8, 1600<<10)
		r.apply(store.EncodeQuota(nil, &store.Quota{Bytes: larger}))
		if r.keep(); r.s.Quota() != want {
			t.Errorf("at %d bytes: %d, want %d", r.s.usage().size, r.s.Quota(), want)
		}
	}
}
