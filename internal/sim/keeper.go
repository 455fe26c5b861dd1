package sim

import (
	"veche/internal/consensus/replica"
	"veche/raft"
)

// keep passes work on snapshot files to a node's keeper.
func (w *World) keep(i int, works []*replica.SnapshotWork) {
	n := &w.nodes[i]
	idle := len(n.works) == 0
	n.works = append(n.works, works...)
	if idle && len(n.works) > 0 {
		w.keepNext(i)
	}
}

// keepNext starts the keeper's oldest work.
func (w *World) keepNext(i int) {
	n := &w.nodes[i]
	took := raft.Time(n.wear.Between(int64(n.syncMin), int64(n.syncMax)))
	w.at(w.now+took, event{kind: evKept, node: i, run: n.run})
}

// kept handles the end of the keeper's oldest work.
func (w *World) kept(e *event) {
	n := &w.nodes[e.node]
	if n.paused {
		n.inbox = append(n.inbox, *e)
		return
	}
	k := n.works[0]
	n.works = append(n.works[:0], n.works[1:]...)
	n.keeper.Do(k)
	if n.dying != nil {
		w.diskFailed(e.node, "work on a snapshot", nil)
		return
	}
	if w.reached(e.node, atKept, anything) {
		return
	}
	n.loop.Kept(k)
	if len(n.works) > 0 {
		w.keepNext(e.node)
	}
	w.planTurn(e.node)
}

// applyBatch applies a batch, or restores the snapshot that it names.
func (w *World) applyBatch(i int, b *replica.ApplyBatch) error {
	n := &w.nodes[i]
	if b.Restore == nil {
		return n.group.Applier().Apply(b, &n.applied)
	}
	if w.reached(i, atRestore, anything) {
		return nil
	}
	file, err := loadSnapshot(n.log, b.Restore.Index)
	if err != nil {
		return err
	}
	defer file.Close()
	w.witness.restored(i, b.Restore.Index)
	return n.group.Applier().Restore(b, file, &n.applied)
}
