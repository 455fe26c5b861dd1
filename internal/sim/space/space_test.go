package space

import (
	"cmp"
	"flag"
	"fmt"
	"slices"
	"testing"

	"veche/internal/consensus/capacity"
	"veche/internal/state/store"
	"veche/raft"
	"veche/wal"
)

var (
	seeds = flag.Uint64("seeds", 30, "how many seeds to run")
	first = flag.Uint64("first", 1, "the first seed")
)

func TestSpace_HoldsOnUnequalMembers(t *testing.T) {
	runSeeds(t, fillAndEmpty, "refused", "race for the last room", "kept values", "pause", "return by snapshot", "return by log",
		"leader without room", "crash", "stalled reader gives way", "full volume", "delete on a full store", "all data replaced")
}

// Goal: a member that was offered a snapshot beyond its limit comes back with a smaller one. Method: it is down
// while the others lose room, so that the cluster needs it, and then replace all data.
func TestSpace_LargeOfferIsReplaced(t *testing.T) {
	text := runSeed(1, func() {
		w := emptyWorld(1, map[string]int{})
		for i, volume := range []int64{320, 1000, 1000} {
			w.add(&machine{id: raft.NodeID(i + 1), files: wal.NewMemFS(), volume: volume << 20, memory: 400 << 20})
		}
		for _, m := range w.machines {
			w.start(m)
		}
		w.run(raft.Second, nil)
		w.putUntil(0, func() bool { return false })
		small, l := w.machines[0], w.leader()
		small.member.kill()
		for _, m := range w.machines[1:] {
			m.foreign = 400 << 20
		}
		w.run(10*raft.Second, nil)
		if offered := l.group.Core().Status().Peers[0].Snapshot; offered == 0 || l.rules.Limits.Lacks(l.group.Rooms()[1], l.rules.Usage.Size, 0) {
			w.failf("the member was offered snapshot %d, or the cluster can do without it", offered)
		}
		w.empty()
		w.putUntil(100, func() bool { return l.rules.Usage.Size >= 80<<20 })
		w.start(small)
		w.run(30*raft.Second, nil)
		w.comeBack()
	})
	if text != "" {
		t.Fatal(text)
	}
}

// Goal: a member with little memory neither overfills its disk with the values inside a snapshot, nor fetches
// that again and again. Method: it is needed, and its disk holds the file, but not the values beside it.
func TestSpace_ValuesInsideASnapshotNeedRoom(t *testing.T) {
	text := runSeed(1, func() {
		w := emptyWorld(1, map[string]int{})
		for i, memory := range []int64{40, 400, 400} {
			w.add(&machine{id: raft.NodeID(i + 1), files: wal.NewMemFS(), volume: 1000 << 20, memory: memory << 20})
		}
		for _, m := range w.machines {
			w.start(m)
		}
		w.run(raft.Second, nil)
		small := w.machines[0]
		small.member.kill()
		l := w.leader()
		w.putUntil(100, func() bool { return l.rules.Usage.Size >= 45<<20 })
		file := l.measure().Snapshot
		if file < 20<<20 {
			w.failf("the snapshot has %d bytes, and so no values", file)
		}
		other := w.machines[5-l.id-1]
		other.member.kill()
		small.foreign = small.volume - small.used() - file/2*3
		w.count["bytes sent"] = 0
		w.start(small)
		w.run(60*raft.Second, nil)
		if sent := int64(w.count["bytes sent"]) * scale; sent < file || sent > 3*file || l.group.Rooms()[small.id].Paused == 0 {
			w.failf("%d bytes were sent for a snapshot of %d, or the member has not paused", sent, file)
		}
		if kept := small.measure().Temporary; kept > file/2 {
			w.failf("the member keeps %d bytes of a snapshot that it cannot use", kept)
		}
		small.foreign = 0
		w.start(other)
		w.run(5*raft.Second, nil)
		w.comeBack()
	})
	if text != "" {
		t.Fatal(text)
	}
}

// Goal: a leader that is short of room frees the garbage which it keeps for a peer that has stopped fetching.
// Method: the peer is killed within a transfer, and then all keys are deleted.
func TestSpace_StoppedTransferGivesWay(t *testing.T) {
	text := runSeed(1, func() {
		w := emptyWorld(1, map[string]int{})
		for i := range 3 {
			w.add(&machine{id: raft.NodeID(i + 1), files: wal.NewMemFS(), volume: 160 << 20, memory: 20 << 20})
		}
		for _, m := range w.machines {
			w.start(m)
		}
		l := w.leader()
		peer := w.machines[l.id%3]
		peer.member.kill()
		w.putUntil(100, func() bool { return l.rules.Usage.Size >= 40<<20 })
		w.start(peer)
		w.run(10*raft.Second, func() bool { return w.count["bytes sent"] > 0 })
		peer.member.kill()
		w.deleteAll()
		if w.run(raft.Second/2, nil); l.measure().Values < 30<<20 {
			w.failf("the transfer keeps no garbage")
		}
		if w.run(2*raft.Second, nil); l.measure().Values != 0 {
			w.failf("the transfer still keeps garbage")
		}
	})
	if text != "" {
		t.Fatal(text)
	}
}

// tenthIfShort returns a number of seeds, or with -short a tenth of it.
func tenthIfShort(full uint64) uint64 {
	if testing.Short() {
		return (full + 9) / 10
	}
	return full
}

// runSeeds runs a scenario for each seed, and checks that some things have occurred.
func runSeeds(t *testing.T, scenario func(seed uint64, count map[string]int), occurs ...string) {
	count, n := map[string]int{}, tenthIfShort(*seeds)
	for seed := *first; seed < *first+n; seed++ {
		if text := runSeed(seed, func() { scenario(seed, count) }); text != "" {
			t.Fatalf("seed %d: %s", seed, text)
		}
		if done := seed - *first + 1; done%500 == 0 {
			t.Logf("%d seeds hold", done)
		}
	}
	t.Log(count)
	for _, what := range occurs {
		if count[what] == 0 && n >= 30 {
			t.Errorf("no seed had: %s", what)
		}
	}
}

func runSeed(seed uint64, scenario func()) (text failure) {
	defer func() {
		if p := recover(); p != nil {
			var ok bool
			if text, ok = p.(failure); !ok {
				panic(fmt.Sprint("seed ", seed, ": ", p))
			}
		}
	}()
	scenario()
	return ""
}

func fillAndEmpty(seed uint64, count map[string]int) {
	w := newWorld(seed, count)
	w.run(raft.Second, nil)
	w.storm()
	w.empty()
	switch seed % 3 {
	case 0:
		w.fill()
		w.replaceData()
	case 1:
		w.fill()
		w.empty()
	case 2: // the leader's log still has the entries that the member cannot take
		w.putUntil(100, func() bool {
			return slices.ContainsFunc(w.machines, func(m *machine) bool { return m.member.group.NoRoom() })
		})
		w.empty()
	}
	w.comeBack()
}

// storm runs clients of all kinds beside faults, and ends with all members up.
func (w *world) storm() {
	over := false
	large := pick(w, []int{0, 50, 100})
	for range 1 + w.rand.IntN(12) {
		w.client(&over, func(m *member) []byte {
			switch n := w.rand.IntN(200); {
			case n < 2:
				return store.EncodeCompact(nil, &store.Compact{Revision: m.store.Revision()})
			case n < 4:
				return store.EncodeDeleteRange(nil, &store.DeleteRange{Key: w.oldKey(), End: w.oldKey()})
			case n < 8:
				return w.keepValues(m)
			case n < 80:
				return w.put(w.oldKey(), large)
			}
			return w.put(w.newKey(), large)
		}, func(error) {})
	}
	for range 12 {
		w.fault(pick(w, w.machines))
		w.run(raft.Duration(w.rand.Int64N(int64(2*raft.Second))), nil)
	}
	over = true
	w.run(8*raft.Second, nil)
}

// client sends one command after the other to random members, until over.
func (w *world) client(over *bool, next func(*member) []byte, done func(error)) {
	went := false
	goOn := func() {
		if !went && !*over {
			went = true
			w.client(over, next, done)
		}
	}
	w.after(requestTime, goOn) // the member may be killed
	m := pick(w, w.machines).member
	if m == nil {
		w.after(20*raft.Millisecond, goOn)
		return
	}
	m.write(next(m), func(err error) {
		rest := 20 * w.latency()
		if done(err); err != nil {
			rest += 50 * raft.Millisecond
		}
		w.after(rest, goOn)
	})
}

func (w *world) newKey() []byte { w.keys++; return fmt.Appendf(nil, "%06d", w.keys) }
func (w *world) oldKey() []byte { return fmt.Appendf(nil, "%06d", w.rand.IntN(w.keys+1)) }

// put returns a put, whose value is large in a percentage of cases.
func (w *world) put(key []byte, large int) []byte {
	size := w.rand.IntN(store.SmallValueMax)
	if w.rand.IntN(100) < large {
		size = store.SmallValueMax + w.rand.IntN(4000)
	}
	return store.EncodePut(nil, &store.Put{Key: key, Value: make([]byte, size)})
}

// keepValues returns a small transaction that copies many values.
func (w *world) keepValues(m *member) []byte {
	res, _ := m.store.Range(&store.Range{Key: w.oldKey(), End: []byte{0}, Limit: 1 + w.rand.Int64N(60), KeysOnly: true})
	var t store.Txn
	for _, kv := range res.KVs {
		t.Then = append(t.Then, store.Op{Put: &store.Put{Key: kv.Key, IgnoreValue: true}})
		w.count["kept values"]++
	}
	return store.EncodeTxn(nil, &t)
}

func (w *world) fault(on *machine) {
	m, lasts := on.member, raft.Duration(w.rand.Int64N(int64(6*raft.Second)))
	switch n := w.rand.IntN(8); {
	case m == nil:
	case n == 0:
		w.count["crash"]++
		m.kill()
		w.after(lasts, func() { w.start(on) })
	case n == 1 && on.foreign == 0:
		w.count["full volume"]++
		on.foreign = max(on.volume-on.used()-on.reserve, 0)
		w.after(lasts, func() { on.foreign = 0 })
	case n <= 3:
		m.stallReader()
	case n <= 5:
		m.loop.Transfer(group, pick(w, w.machines).id)
		m.turn()
	}
}

// stallReader holds the values of the store until the rules end that.
func (m *member) stallReader() {
	hold, began, kept := m.disk.Hold(), m.w.now, m.w.now
	var look func()
	look = func() {
		large := m.rules.Usage.Size - m.rules.Usage.Resident
		h := capacity.Hold{Garbage: m.engine.bytes*scale - large, Store: large, Short: m.rules.Tight(),
			IdleMillis: int64(m.w.now-began) / 1e6, KeptMillis: int64(m.w.now-kept) / 1e6}
		if h.Garbage <= 0 {
			kept = m.w.now
		}
		if !h.GivesWay() {
			m.after(250*raft.Millisecond, look)
			return
		}
		m.w.count["stalled reader gives way"]++
		hold.Release()
	}
	look()
}

// leader waits for a leader that has room.
func (w *world) leader() (l *member) {
	found := w.run(30*raft.Second, func() bool {
		at := slices.IndexFunc(w.machines, func(m *machine) bool { return m.member != nil && m.member.leads() })
		if at >= 0 {
			l = w.machines[at].member
		}
		return at >= 0
	})
	if !found {
		w.failf("no member with room leads")
	}
	return l
}

// must has a member execute a command. It repeats the command only if the leader has changed.
func (w *world) must(what string, on func() *member, command func(*member) []byte) {
	for {
		m, ended, failed := on(), false, error(nil)
		term := m.group.Core().Term()
		m.write(command(m), func(err error) { ended, failed = true, err })
		if w.run(3*requestTime, func() bool { return ended }); ended && (failed == nil || failed == store.ErrCompacted) {
			return
		}
		if w.run(raft.Second, nil); m.group.Core().Term() == term {
			w.failf("%s on member %d: ended %v, %v", what, m.id, ended, failed)
		}
	}
}

// empty deletes all keys. Before that, other files may fill all volumes.
func (w *world) empty() {
	if w.leader().rules.Full(0) {
		w.count["delete on a full store"]++
	}
	if w.rand.IntN(4) == 0 {
		for _, m := range w.machines {
			m.foreign = max(m.volume-m.used()-m.reserve, 0)
		}
		w.run(6*raft.Second, nil)
	}
	w.deleteAll()
	w.run(10*raft.Second, nil)
	for _, m := range w.machines {
		m.foreign = 0
	}
	w.run(10*raft.Second, nil)
}

// deleteAll deletes all keys, and compacts.
func (w *world) deleteAll() {
	w.must("a delete", w.leader, func(*member) []byte {
		return store.EncodeDeleteRange(nil, &store.DeleteRange{Key: []byte{0}, End: []byte{0}})
	})
	w.must("a compaction", w.leader, func(m *member) []byte { return store.EncodeCompact(nil, &store.Compact{Revision: m.store.Revision()}) })
}

// putUntil puts new keys until that is refused, or enough is true. A percentage of the values is large.
func (w *world) putUntil(large int, enough func() bool) {
	over := false
	for range 8 {
		w.client(&over, func(*member) []byte { return w.put(w.newKey(), large) }, func(err error) { over = over || err == store.ErrNoSpace })
	}
	if !w.run(120*raft.Second, func() bool { return over || enough() }) {
		w.failf("no put is refused")
	}
	over = true
	w.run(2*raft.Second, nil)
}

// replaceData stops the member with the smallest disk, whose store is full. The others replace all data
// with nearly as much as it can hold, and it starts again.
func (w *world) replaceData() {
	small := slices.MinFunc(w.machines, func(a, b *machine) int { return cmp.Compare(a.volume, b.volume) })
	if len(w.machines) < 3 {
		w.empty()
		return
	}
	limit := min(small.member.Room().Disk, 100<<20) // which also fits the settings
	small.member.kill()
	w.run(5*raft.Second, nil)
	w.empty()
	l := w.leader()
	w.putUntil(100, func() bool { return l.rules.Usage.Size >= limit-10<<20 })
	for key := w.keys; w.leader().rules.Usage.Size > limit-2*requestMax; key-- { // the puts under way may have filled the store
		w.must("a delete", w.leader, func(*member) []byte {
			return store.EncodeDeleteRange(nil, &store.DeleteRange{Key: fmt.Appendf(nil, "%06d", key)})
		})
		w.must("a compaction", w.leader, func(m *member) []byte { return store.EncodeCompact(nil, &store.Compact{Revision: m.store.Revision()}) })
	}
	w.start(small)
	w.run(30*raft.Second, nil)
	w.count["all data replaced"]++
}

// fill puts until that is refused, which must not happen before the limit.
func (w *world) fill() {
	w.putUntil(pick(w, []int{0, 100}), func() bool { return false })
	w.count["refused"]++
	l := w.leader()
	var volumes []int64
	memory, setting := l.memory, int64(1<<40)
	for _, m := range w.machines {
		volumes, memory = append(volumes, m.volume), min(memory, m.memory)
		if m.setting != 0 {
			setting = m.setting
		}
	}
	slices.Sort(volumes)
	disk, u := volumes[(len(volumes)-1)/2]/4, l.rules.Usage // a store may take more than a quarter of a volume
	if u.Size < min(disk, setting-2*requestMax) && u.Resident < memory-2*requestMax {
		w.failf("puts are refused before a limit")
	}
	refused := int64(0)
	for _, r := range l.group.Rooms() {
		refused = max(refused, r.Refused)
	}
	if !l.rules.Full(refused) {
		w.failf("puts are refused without an alarm")
	}
}

// comeBack checks that all members take puts again, and have the same data.
func (w *world) comeBack() {
	for _, m := range w.machines {
		large := 50
		if l := w.leader().rules; l.Limits.Disk.Left(l.Usage.Size) < 3*requestMax { // a large value would rightly raise the alarm
			large = 0
		}
		w.must("a put in the end", func() *member { return m.member }, func(*member) []byte { return w.put(w.newKey(), large) })
	}
	w.run(raft.Second, nil)
	for _, m := range w.machines {
		if m.member.store.Digest() != w.leader().store.Digest() || m.member.rules.Full(m.member.Room().Refused) {
			w.failf("member %d has other data in the end, or an alarm", m.id)
		}
	}
}
