package space

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"testing"

	"veche/internal/consensus/replica"
	"veche/internal/state/store"
	"veche/raft"
	"veche/wal"
)

// Goal: damage changes no entry's result, and costs a value only if all members have it. Method: clients
// compare, keep, sort and read large values while bits flip and members crash. The bits flip on one member at
// a time, on all but one that is down, or anywhere.
func TestDamage_IsRepairedOrLostAlike(t *testing.T) {
	runSeeds(t, rotAndRepair, "rot", "repaired", "repaired from the log", "blocked entry", "decided by hash", "decided by a note", "lost", "found again", "command fails for a lost value",
		"skipped", "return by snapshot", "last copy was down", "crash", "restart after a waiver")
}

// Goal: a member starts and is repaired although damage has taken every value of its checkpoint.
func TestDamage_TakesAllValuesOfACheckpoint(t *testing.T) {
	text := runSeed(1, func() {
		w := emptyWorld(1, map[string]int{})
		for i := range 3 {
			w.add(&machine{id: raft.NodeID(i + 1), files: wal.NewMemFS(), volume: 4 << 30, memory: 4 << 30, budget: 1, scrubEvery: 2 * raft.Second})
		}
		for _, m := range w.machines {
			w.start(m)
		}
		w.work(func() { w.run(3*raft.Second, nil) })
		w.awaitRepairs()
		victim := w.machines[0]
		victim.member.kill()
		var ids []store.ValueID
		w.check(victim.engine.IDs(func(id store.ValueID) error { ids = append(ids, bytes.Clone(id)); return nil }))
		for _, id := range ids {
			victim.engine.damage(id, true)
		}
		w.start(victim)
		w.awaitRepairs()
		if len(ids) == 0 || victim.member.disk.Health().Repaired == 0 {
			w.failf("none of %d values was repaired", len(ids))
		}
	})
	if text != "" {
		t.Fatal(text)
	}
}

func rotAndRepair(seed uint64, count map[string]int) {
	w := newRottingWorld(seed, count)
	switch kind := seed % 4; {
	case kind == 0 && len(w.machines) > 1:
		w.rotInTurn()
	case kind == 1 && len(w.machines) > 2:
		w.rotBesideTheLastCopy()
	default:
		w.rotAnywhere()
	}
}

func newRottingWorld(seed uint64, count map[string]int) *world {
	w := emptyWorld(seed, count)
	w.results = map[raft.Index]string{}
	for i := range pick(w, []int{1, 2, 3, 3, 3, 5}) {
		w.add(&machine{id: raft.NodeID(i + 1), files: wal.NewMemFS(), volume: 4 << 30, memory: 4 << 30,
			budget: pick(w, []int64{1, 1, 2000}), scrubEvery: pick(w, []raft.Duration{2 * raft.Second, 20 * raft.Second})})
	}
	for _, m := range w.machines {
		w.start(m)
	}
	w.run(raft.Second, nil)
	return w
}

func someKey(w *world) []byte { return []byte{'a' + byte(w.rand.IntN(20))} }

// someValue returns one of few values, so that comparisons for equality hold often.
func someValue(w *world) []byte {
	return bytes.Repeat([]byte{'0' + byte(w.rand.IntN(3))}, store.SmallValueMax+50)
}

// useValues returns a random command. Most of them need a value, and few write one.
func (w *world) useValues(m *member) []byte {
	key, write := someKey(w), []store.Op{{Put: &store.Put{Key: []byte("small"), Value: someKey(w)}}}
	switch n := w.rand.IntN(100); {
	case n < 2:
		return store.EncodeCompact(nil, &store.Compact{Revision: m.store.Revision()})
	case n < 4:
		return store.EncodeDeleteRange(nil, &store.DeleteRange{Key: key})
	case n < 25:
		return store.EncodePut(nil, &store.Put{Key: key, Value: someValue(w)})
	case n < 35:
		return store.EncodePut(nil, &store.Put{Key: key, IgnoreValue: true})
	case n < 38:
		sorted := &store.Range{Key: key, End: []byte{key[0] + 3}, SortTarget: store.SortByValue, SortOrder: store.SortDescend, Limit: 1}
		return store.EncodeTxn(nil, &store.Txn{Large: n == 37, Then: append(write, store.Op{Range: sorted})})
	case n < 48:
		return store.EncodeTxn(nil, &store.Txn{Compares: []store.Compare{{Key: key, Target: store.CompareValue, Result: store.CompareGreater, Value: someValue(w)}}, Then: write})
	}
	return store.EncodeTxn(nil, &store.Txn{Compares: []store.Compare{{Key: key, Target: store.CompareValue, Value: someValue(w)}}, Then: write})
}

// work runs clients and readers while f runs.
func (w *world) work(f func()) {
	over := false
	for range 1 + w.rand.IntN(3) {
		w.client(&over, w.useValues, func(error) {})
	}
	var read func()
	read = func() {
		if m := pick(w, w.machines).member; m != nil {
			res, _ := m.store.Range(&store.Range{Key: someKey(w)})
			for _, kv := range res.KVs {
				if err := kv.Load(m.disk); err == nil && bytes.Count(kv.Bytes(), kv.Bytes()[:1]) != store.SmallValueMax+50 {
					w.failf("member %d returns a value that no client wrote", m.id)
				}
			}
		}
		if !over {
			w.after(200*raft.Millisecond, read)
		}
	}
	read()
	w.run(2*raft.Second, nil)
	f()
	over = true
}

// noteResult checks that an entry has the same result on all members, and in each replay.
func (w *world) noteResult(m *member, e replica.Entry, res *store.Result) {
	if w.results == nil {
		return
	}
	got := fmt.Sprint(res.Err, res.Txn.Succeeded, m.store.Digest())
	if want, known := w.results[e.Index]; known && got != want {
		w.failf("entry %d has the result %s on member %d, and had %s", e.Index, got, m.id, want)
	}
	w.results[e.Index] = got
	c, _ := store.Decode(e.Data)
	switch {
	case errors.Is(res.Err, store.ErrLost):
		w.count["command fails for a lost value"]++
	case c.Loss != nil && c.Loss.Found:
		w.count["found again"]++
	case c.Loss != nil && m.store.Lost().Len() > 0:
		if w.count["lost"]++; !w.mayLose {
			w.failf("%v counts as lost, though a member has it", c.Loss.IDs[0])
		}
	case m.disk.Health().Damaged > 0 && res.Txn.Succeeded && len(c.Txn.Compares) > 0:
		if _, err := m.disk.GetNow(idOfCompared(m.store, c.Txn)); errors.Is(err, store.ErrNoCopy) {
			w.count[map[bool]string{true: "decided by hash", false: "decided by a note"}[c.Txn.Compares[0].Result == store.CompareEqual]]++
		}
	}
}

func idOfCompared(s *store.Store, t *store.Txn) (found store.ValueID) {
	for _, id := range idsOf(s) {
		if bytes.Equal(id.Key(), t.Compares[0].Key) && (found == nil || id.Revision() > found.Revision()) {
			found = id
		}
	}
	return found
}

// noteSkip checks that no member has ever applied an entry that is skipped.
func (w *world) noteSkip(i raft.Index) {
	if w.count["skipped"]++; !w.mayLose {
		w.failf("entry %d is skipped, though a member has its value", i)
	}
	if result, applied := w.results[i]; applied {
		w.failf("entry %d is skipped, though it had the result %s", i, result)
	}
}

func idsOf(s *store.Store) (ids []store.ValueID) {
	for c := new(store.ValueCursor); s.NextValues(c, 100, func(id store.ValueID, _ []byte) bool { ids = append(ids, id); return true }); {
	}
	return ids
}

// rot damages or removes a value on some machines.
func (w *world) rot(id store.ValueID, on ...*machine) {
	for _, m := range on {
		if m.engine.damage(id, w.rand.IntN(8) == 0 && m.engine.Len() > 10) {
			w.count["rot"]++
		}
	}
}

// someID returns a value that a running member has, or nil.
func (w *world) someID() store.ValueID {
	if m := pick(w, w.machines).member; m != nil {
		if ids := idsOf(m.store); len(ids) > 0 {
			return pick(w, ids[:min(len(ids), 25)]) // mostly of the present
		}
	}
	return nil
}

// crash stops a member for up to some time.
func (w *world) crash(m *machine, most raft.Duration) {
	if m.member != nil {
		w.count["crash"]++
		m.member.kill()
		w.after(raft.Duration(w.rand.Int64N(int64(most))), func() { w.start(m) })
	}
}

// restartAfterWaiver sometimes kills a member that has given up an entry, before the others skip it.
func (m *member) restartAfterWaiver(index raft.Index) {
	if m.waived != index && m.disk.Waived(index) != nil {
		if m.waived = index; (uint64(index)+uint64(m.id))%3 == 0 {
			m.after(raft.Duration(m.w.rand.Int64N(int64(raft.Second))), func() {
				m.w.count["restart after a waiver"]++
				m.w.crash(m.machine, 500*raft.Millisecond)
			})
		}
	}
}

// rotInTurn damages one member after the other.
func (w *world) rotInTurn() {
	for range 2 {
		victim := pick(w, w.machines)
		w.work(func() {
			for range 20 {
				if id := w.someID(); id != nil {
					w.rot(id, victim)
				}
				if w.rand.IntN(8) == 0 {
					w.crash(pick(w, w.machines), 3*raft.Second)
				}
				w.run(raft.Duration(w.rand.Int64N(int64(300*raft.Millisecond))), nil)
			}
		})
		w.awaitRepairs()
	}
}

// rotBesideTheLastCopy damages values on all members but one, which is down for long.
func (w *world) rotBesideTheLastCopy() {
	w.work(func() {})
	w.awaitRepairs()
	keeper := w.machines[0]
	ids := idsOf(keeper.member.store)
	keeper.member.kill()
	for _, id := range ids {
		w.rot(id, w.machines[1:]...)
	}
	w.work(func() { w.run(25*raft.Second, nil) })
	if w.machines[1].member.disk.Health().Damaged > 0 {
		w.count["last copy was down"]++
	}
	w.start(keeper)
	w.awaitRepairs()
}

// rotAnywhere damages values on any members, often on all.
func (w *world) rotAnywhere() {
	w.mayLose = true
	w.work(func() {
		for range 25 {
			if id := w.someID(); id != nil {
				w.rot(id, w.machines[w.rand.IntN(2)*w.rand.IntN(len(w.machines)):]...)
			}
			if w.rand.IntN(6) == 0 {
				w.crash(pick(w, w.machines), 3*raft.Second)
			}
			w.run(raft.Duration(w.rand.Int64N(int64(raft.Second))), nil)
		}
	})
	w.awaitRepairs()
}

// awaitRepairs waits until all members have the same state, and each value is intact on all or lost on all.
func (w *world) awaitRepairs() {
	problem := ""
	for range 120 {
		if w.run(raft.Second, nil); !slices.ContainsFunc(w.machines, func(m *machine) bool { problem = w.problemOf(m); return problem != "" }) {
			for _, m := range w.machines {
				w.count["repaired"] += int(m.member.disk.Health().Repaired)
			}
			return
		}
	}
	w.failf("%s", problem)
}

func (w *world) problemOf(on *machine) string {
	m, first := on.member, w.machines[0].member
	if m == nil || first == nil {
		return "a member is down"
	}
	if st := m.group.Core().Status(); st.Leader == 0 || m.group.Applier().Index() != st.LastIndex || m.store.Digest() != first.store.Digest() {
		return fmt.Sprintf("member %d does not catch up: %+v", m.id, m.disk.Health())
	}
	for _, id := range idsOf(m.store) {
		value, err := m.engine.Get(id)
		if err != nil {
			value, _ = m.store.VersionOf(id).Value()
		}
		intact := id.Matches(value)
		if lost := m.store.Lost().Has(id); lost == intact {
			return fmt.Sprintf("on member %d, %v is lost: %v, intact: %v; %+v", m.id, id, lost, intact, m.disk.Health())
		}
	}
	return ""
}
