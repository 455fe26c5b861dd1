package values

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"

	"veche/internal/state/store"
	"veche/raft"
	"veche/wal"
)

// pagedRecent is how many bytes of pages a paged member keeps in memory.
const pagedRecent = 4 << 10

// A paged is a member with Pages, and with a twin that has all values in memory.
type paged struct {
	*member
	fs   *wal.MemFS
	twin *store.Store
}

// newPaged returns a member that keeps budget bytes of large values in memory.
func newPaged(t *testing.T, budget int64) *paged {
	m := &paged{member: newMember(t), fs: wal.NewMemFS(), twin: store.New()}
	m.ok(m.fs.MkdirAll("data"))
	m.budget = budget
	m.PageTo(NewPages(m.fs, "data", pagedRecent))
	m.AllowPages(1 << 30)
	m.NewStore()
	return m
}

// both applies a command to the member and its twin.
func (m *paged) both(c store.Command) {
	m.t.Helper()
	got, want := m.store.Execute(&c), m.twin.Execute(&c)
	if got.Unsorted() {
		m.ok(got.Sort())
	}
	for kv := range got.Versions {
		m.ok(kv.Load(m.Disk))
	}
	if m.Applied(); !reflect.DeepEqual(got, want) {
		m.t.Fatalf("%+v returns %+v, want %+v", c, got, want)
	}
}

// overwrite puts values of a size that all differ to ten keys.
func (m *paged) overwrite(puts, size int) {
	m.t.Helper()
	for i := range puts {
		value := fmt.Appendf(nil, "%*d", size, m.store.Revision())
		m.both(store.Command{Put: &store.Put{Key: fmt.Append(nil, "k", i%10), Value: value}})
	}
}

// first returns the first version that was put, without loading it.
func (m *paged) first() *store.KeyValue {
	m.t.Helper()
	res, err := m.store.Range(&store.Range{Key: []byte("k0"), Revision: 2})
	m.ok(err)
	return &res.KVs[0]
}

func (m *paged) mustEqual() {
	m.t.Helper()
	if m.state() != string(m.twin.Snapshot()) || m.stopped != nil {
		m.t.Fatalf("the state differs from that of the twin: %v", m.stopped)
	}
}

// collect has the garbage collector find the pages that nothing needs, until some bytes are left.
func (m *paged) collectPages(left int64) {
	m.t.Helper()
	for range 1000 {
		runtime.GC()
		runtime.Gosched() // for the cleanups
		m.pages.mu.Lock()
		bytes := m.pages.bytes
		if m.pages.mu.Unlock(); bytes <= left {
			return
		}
	}
	m.t.Fatal("the pages are still there")
}

// Goal: where the values of the history are changes no result, no change and no snapshot. Method: random commands,
// restores and limits of the disk, beside a twin.
func TestPages_ChangeNoResult(t *testing.T) {
	for seed, budget := range []int64{1 << 30, 20_000, 0} {
		m, r, stubs := newPaged(t, budget), rand.New(rand.NewPCG(uint64(seed), 0)), 0
		key := func() []byte { return fmt.Append(nil, strings.Repeat("k", 1+r.IntN(20)/19*200), r.IntN(12)) }
		put := func() *store.Put {
			value := fmt.Appendf(nil, "%*d", []int{1, 17, 100, 256, 257, 2000}[r.IntN(6)], r.Int32())
			return &store.Put{Key: key(), Value: value, PrevKV: true}
		}
		past := func() store.Revision {
			return m.twin.CompactRevision() + 1 + store.Revision(r.Int64N(int64(m.twin.Revision()-m.twin.CompactRevision())))
		}
		for range 2500 {
			m.both(store.Command{Put: put()})
			switch n := r.IntN(400); {
			case n < 2:
				m.both(store.Command{Compact: &store.Compact{Revision: past()}})
			case n < 4:
				m.restore(m.checkpoint())
			case n < 8:
				m.AllowPages([]int64{0, 30_000, 1 << 30, 1 << 30}[r.IntN(4)])
			case n < 12:
				m.mustEqual()
				stubs += m.compareChanges(past())
			case n < 30:
				m.both(store.Command{DeleteRange: &store.DeleteRange{Key: key(), End: key(), PrevKV: true}})
			case n < 70:
				q := &store.Range{Key: []byte("k"), End: []byte("l"), Revision: past(), SortOrder: store.SortDescend}
				q.SortTarget = []store.SortTarget{store.SortByKey, store.SortByMod, store.SortByValue}[r.IntN(3)]
				q.SortOrder, q.Limit, q.KeysOnly = store.SortOrder(r.IntN(3)), r.Int64N(5), r.IntN(4) == 0
				ops := []store.Op{{Put: put()}, {Range: q}, {Txn: &store.Txn{Then: []store.Op{{Range: q}}}}}
				r.Shuffle(len(ops), reflect.Swapper(ops))
				m.both(store.Command{Txn: &store.Txn{Then: ops, Large: r.IntN(2) == 0}})
			}
			m.ok(m.TendPages())
		}
		if stubs < 100 {
			t.Errorf("with a budget of %d, only %d values were in the file", budget, stubs)
		}
	}
}

// compareChanges compares the changes from a revision on with those of the twin. It returns how many were Paged.
func (m *paged) compareChanges(from store.Revision) (stubs int) {
	m.t.Helper()
	list := func(s *store.Store) (all []*store.KeyValue) {
		m.ok(s.ChangesIn([]byte("k"), []byte("l"), from, func(c store.Change) bool {
			if c.KV.Paged() {
				stubs++
			}
			for _, kv := range []*store.KeyValue{c.KV, s.Previous(c)} {
				kv, err := s.Loaded(kv)
				m.ok(err)
				all = append(all, kv)
			}
			return true
		}))
		return all
	}
	if !reflect.DeepEqual(list(m.store), list(m.twin)) {
		m.t.Fatalf("the changes from %d on differ", from)
	}
	return stubs
}

// Goal: no command and no read waits for the file. Method: count its operations.
func TestPages_OnlyLoadsAndTendingUseTheDisk(t *testing.T) {
	m, used := newPaged(t, 1<<30), 0
	m.overwrite(300, 100)
	m.ok(m.TendPages())
	m.fs.Fail = func(wal.Op, string, int64) error { used++; return nil }
	m.overwrite(300, 100)
	old := m.first()
	m.ok(m.store.Changes(2, func(c store.Change) bool { m.store.Previous(c); return true }))
	if m.compact(); used != 0 || !old.Paged() {
		t.Errorf("%d operations; the value is paged: %v", used, old.Paged())
	}
}

// sortsOf returns a transaction that puts a key, and reads the greatest value of a revision some times.
func sortsOf(at store.Revision, times int, large bool) store.Command {
	q := &store.Range{Key: []byte("k"), End: []byte("l"), Revision: at, Limit: 1}
	q.SortTarget, q.SortOrder = store.SortByValue, store.SortDescend
	ops := append(slices.Repeat([]store.Op{{Range: q}}, times), store.Op{Put: &store.Put{Key: []byte("other")}})
	return store.Command{Txn: &store.Txn{Then: ops, Large: large}}
}

// Goal: a command that sorts the past by value leaves that to its caller, who may be overtaken by a compaction.
func TestPages_CommandLeavesItsSortToTheCaller(t *testing.T) {
	for _, large := range []bool{false, true} {
		m, used, c := newPaged(t, 1<<30), 0, sortsOf(15, 2, large)
		m.overwrite(300, 100)
		m.ok(m.TendPages())
		m.fs.Fail = func(wal.Op, string, int64) error { used++; return nil }
		m.store.Replay(store.EncodeTxn(nil, c.Txn))
		res := m.store.Execute(&c)
		for m.compact(); m.store.Sweep(1000); {
		}
		if used != 0 || !res.Unsorted() {
			t.Fatalf("large %v: %d operations on the file, and the error %v", large, used, res.Err)
		}
		m.ok(res.Sort())
		if kvs := res.Txn.Responses[1].Range.KVs; len(kvs) != 1 || kvs[0].ModRevision != 15 {
			t.Errorf("large %v: it returns %v", large, kvs)
		}
	}
}

// Goal: a member with a file refuses the same transactions for their cost as one without. Method: more and more
// sorts, whose answer is the smallest of values that differ in size.
func TestPages_SortsCostTheSame(t *testing.T) {
	const big = 1 << 20
	m, refused := newPaged(t, 1<<30), 0
	for range 2 {
		m.both(store.Command{Put: &store.Put{Key: []byte("k0"), Value: make([]byte, big)}})
		m.both(store.Command{Put: &store.Put{Key: []byte("k1"), Value: bytes.Repeat([]byte("z"), big/2)}})
	}
	m.ok(m.TendPages())
	for times := 15; times < 21; times++ {
		before := m.store.Revision()
		if m.both(sortsOf(3, times, true)); m.store.Revision() == before {
			refused++
		}
	}
	if refused == 0 || refused > 4 {
		t.Errorf("%d were refused", refused)
	}
}

// Goal: a reader that goes through the history reads the file in blocks.
func TestPages_AreReadAhead(t *testing.T) {
	m, reads := newPaged(t, 1<<30), 0
	m.overwrite(300, 20)
	m.ok(m.TendPages())
	m.fs.Fail = func(wal.Op, string, int64) error { reads++; return nil }
	if stubs := m.compareChanges(2); stubs < 50 || reads > stubs/4 {
		t.Errorf("%d reads for %d values and their previous ones", reads, stubs)
	}
}

// Goal: a damaged file gives no wrong value, and stops the member. Method: each way in which a page is read.
func TestPages_DamageStopsTheMember(t *testing.T) {
	for harm, do := range map[string]func(*paged){
		"flipped":    func(m *paged) { m.fs.Rot("data/history-1.tmp", 50, 1) },
		"unreadable": func(m *paged) { m.fs.Fail = func(wal.Op, string, int64) error { return wal.ErrIO } },
	} {
		for use, fails := range map[string]func(*paged) bool{
			"load":       func(m *paged) bool { return m.first().Load(m.Disk) != nil },
			"load again": func(m *paged) bool { _ = m.first().Load(m.Disk); return m.first().Load(m.Disk) != nil },
			"snapshot":   func(m *paged) bool { return m.Snapshot()(new(bytes.Buffer)) != nil },
			"return":     func(m *paged) bool { m.AllowPages(0); return m.TendPages() == nil && m.first().Paged() },
		} {
			m := newPaged(t, 1<<30)
			m.overwrite(300, 100)
			m.ok(m.TendPages())
			if do(m); !fails(m) || !strings.Contains(fmt.Sprint(m.stopped), "1.tmp, which a start rebuilds") {
				t.Errorf("%s, %s: the member has stopped with %v", harm, use, m.stopped)
			}
		}
	}
}

// Goal: the file gives way on a disk that fills, whether the limit falls first or a write fails, and comes back.
func TestPages_ReturnToMemory(t *testing.T) {
	for name, fill := range map[string]func(*paged){
		"the limit falls": func(m *paged) { m.AllowPages(100); m.ok(m.TendPages()) },
		"a write fails": func(m *paged) {
			m.fs.SetSpace(m.fs.Used() + 700)
			if err := m.TendPages(); !errors.Is(err, wal.ErrNoSpace) {
				t.Errorf("the write ends with %v", err)
			}
		},
	} {
		m := newPaged(t, 1<<30)
		m.overwrite(300, 100)
		m.ok(m.TendPages())
		old := m.first()
		m.overwrite(100, 100)
		if fill(m); !old.Paged() || m.fs.Used() != 0 || m.first().OnDisk() {
			t.Errorf("%s: the disk still has %d bytes", name, m.fs.Used())
		}
		m.ok(old.Load(m.Disk))
		m.mustEqual()
		m.fs.SetSpace(1 << 30)
		m.AllowPages(1 << 30)
		if m.ok(m.TendPages()); !m.first().Paged() {
			t.Errorf("%s: the values stay in memory", name)
		}
		m.mustEqual()
	}
}

// Goal: the file stays within its limit, also if one value is larger than that.
func TestPages_KeepTheirLimit(t *testing.T) {
	for _, size := range []int{100, 50_000} {
		m := newPaged(t, 1<<30)
		m.AllowPages(40_000)
		m.fs.Fail = func(op wal.Op, name string, _ int64) error {
			if name != "data/history-1.tmp" {
				return errors.New("the file was replaced")
			}
			return nil
		}
		m.overwrite(20+100_000/size, size)
		if m.ok(m.TendPages()); m.fs.Used() > 20_000 {
			t.Errorf("values of %d bytes: the file has %d", size, m.fs.Used())
		}
	}
}

// Goal: a compaction frees the file, except for the page of a version that a reader still has.
func TestPages_AreFreedAfterTheirLastReader(t *testing.T) {
	m := newPaged(t, 1<<30)
	m.overwrite(2000, 100)
	m.ok(m.TendPages())
	old, before := m.first(), m.fs.Used()
	for m.compact(); m.store.Sweep(1000); {
	}
	m.collectPages(pagedRecent / pageParts)
	if m.ok(m.TendPages()); before < 150_000 || m.fs.Used() > pagedRecent {
		t.Errorf("the file had %d bytes, and has %d", before, m.fs.Used())
	}
	if m.ok(old.Load(m.Disk)); strings.TrimSpace(string(old.Bytes())) != "1" {
		t.Errorf("the value is %q", old.Bytes())
	}
	m.collectPages(0)
}

// Goal: a checkpoint saves the large values that are only in the file, since that does not outlast the process.
func TestPages_CheckpointSavesTheirLargeValues(t *testing.T) {
	m := newPaged(t, 50_000)
	m.overwrite(100, 1000)
	if m.ok(m.TendPages()); !m.first().Paged() || !m.Spills() {
		t.Fatal("the first value is not in the file, or the last not in the engine")
	}
	if m.restart(m.checkpoint()).state() != string(m.twin.Snapshot()) {
		t.Error("the state differs after a restart")
	}
}

// Goal: a value in the file is a copy like one in memory: the scrub does not miss it, and a repair finds it.
func TestPages_HaveCopiesOfLargeValues(t *testing.T) {
	m := newPaged(t, 50_000)
	m.overwrite(100, 1000)
	m.ok(m.TendPages())
	id := m.first().ValueID()
	if !m.first().Paged() || !id.Matches(m.otherCopy(id)) {
		t.Error("there is no copy in the file")
	}
	m.ScrubEvery(raft.Second)
	if m.alone(m.NewRepairer(), 0, 5*raft.Second); m.Health().Scrubs == 0 || m.Health().Found+m.Health().Repaired != 0 {
		t.Errorf("after the scrub: %+v", m.Health())
	}
	names, _ := m.fs.List("data")
	if m.pages.Close(); !slices.ContainsFunc(names, IsPages) || m.fs.Used() != 0 {
		t.Errorf("%d bytes are left of %v", m.fs.Used(), names)
	}
}
