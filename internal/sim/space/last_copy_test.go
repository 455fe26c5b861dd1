package space

import (
	"bytes"
	"testing"

	"veche/internal/consensus/replica"
	"veche/internal/state/store"
	"veche/raft"
	"veche/wal"
)

// Goal: a value survives whose last copy is on a member that returns by a snapshot, though the others have
// only later versions that keep it.
func TestDamage_LastCopyIsOfAnOlderVersion(t *testing.T) {
	returnWithLastCopy(t, func(w *world, keeper *machine) {
		put := keeper.member.group.Core().Status().LastIndex
		w.cutLog()
		if cut, _, _ := keeper.member.group.Core().Log(); cut < put {
			w.failf("the member's log still has the put")
		}
	})
}

// Goal: the last copy may be in an entry that the member has not applied. Method: the member is killed before it
// learns that the put is committed.
func TestDamage_LastCopyIsInTheLog(t *testing.T) {
	returnWithLastCopy(t, func(w *world, keeper *machine) {
		if keeper.member.store.LargeSize() != 0 {
			w.failf("the member has applied the put")
		}
	})
}

// returnWithLastCopy puts a value, and kills a follower once it has stored the entry and before has returned. The
// value is then damaged on the others, and kept by a put. The follower returns by a snapshot. In a second run, it
// is killed again before it has loaded that.
func returnWithLastCopy(t *testing.T, before func(w *world, keeper *machine)) {
	for name, crashes := range map[string]bool{"at once": false, "after a crash": true} {
		text := runSeed(1, func() {
			w := emptyWorld(1, map[string]int{})
			w.results = map[raft.Index]string{}
			for i := range 3 {
				w.add(&machine{id: raft.NodeID(i + 1), files: wal.NewMemFS(), volume: 4 << 30, memory: 4 << 30, budget: 1, scrubEvery: 2 * raft.Second})
			}
			for _, m := range w.machines {
				w.start(m)
			}
			w.run(raft.Second, nil)
			keeper := w.machines[int(w.leader().id)%3]
			core := keeper.member.group.Core()
			put := core.Status().LastIndex + 1
			w.leader().submit(store.EncodePut(nil, &store.Put{Key: []byte("kept"), Value: bytes.Repeat([]byte("k"), 1000)}), func(replica.Result) {})
			w.run(raft.Second, func() bool { return len(keeper.member.effects.Records) > 0 && core.Status().LastIndex == put })
			before(w, keeper)
			left := core.Status().LastIndex
			keeper.member.kill()
			w.run(2*raft.Second, nil)
			first := idsOf(w.leader().store)[0]
			w.cutLog()
			for _, m := range w.machines {
				if m != keeper {
					w.rot(first, m)
				}
			}
			w.do(store.EncodePut(nil, &store.Put{Key: []byte("kept"), IgnoreValue: true}))
			w.do(store.EncodeCompact(nil, &store.Compact{Revision: w.leader().store.Revision()}))
			w.cutLog()
			l := w.leader()
			if cut, _, _ := l.group.Core().Log(); cut <= left || l.store.VersionOf(first) != nil || l.disk.Health().Damaged == 0 {
				w.failf("the log is cut at %d, the member left at %d, and the leader has %+v", cut, left, l.disk.Health())
			}
			if w.start(keeper); crashes {
				w.crashBeforeRestore(keeper, left)
			}
			w.awaitRepairs()
		})
		if text != "" {
			t.Errorf("%s: %s", name, text)
		}
	}
}

// crashBeforeRestore restarts a member as soon as it has a snapshot that is newer than an index.
func (w *world) crashBeforeRestore(on *machine, after raft.Index) {
	m := on.member
	m.busy[1] = w.now + raft.Time(10*raft.Second) // the applier is slow
	m.mending.repairer = idle{}
	w.run(5*raft.Second, func() bool { return m.group.Core().Status().Snapshot > after })
	if got, applied := m.group.Core().Status().Snapshot, m.group.Applier().Index(); got <= after || applied > after {
		w.failf("the member has a snapshot at %d, and has applied %d", got, applied)
	}
	m.kill()
	w.start(on)
}

// idle is a Repairer that does not get its turn.
type idle struct{}

func (idle) Mend(replica.MendInput) replica.Mending { return replica.Mending{Wake: raft.Never} }

// do submits a command, and waits for a moment.
func (w *world) do(command []byte) {
	w.leader().submit(command, func(replica.Result) {})
	w.run(20*raft.Millisecond, nil)
}

// cutLog writes more than a log holds.
func (w *world) cutLog() {
	for range 400 {
		w.do(store.EncodePut(nil, &store.Put{Key: []byte("other"), Value: someValue(w)}))
	}
}
