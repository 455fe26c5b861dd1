package replica

import (
	"cmp"

	"veche/raft"
)

// snapshotTrigger decides when the state is captured for the next snapshot: after enough bytes
// of entries, when the log is full, and some time after a snapshot that could not be saved.
type snapshotTrigger struct {
	bytes   int       // handed to the Applier since the latest capture
	size    int       // of the latest snapshot; 0 if it is unknown
	running bool      // a capture is being made or saved
	failed  bool      // the latest could not be saved
	retryAt raft.Time // when the state is captured again after that
	due     bool      // the next batch captures the state, whatever was applied
	logFull bool      // the core has reported a full log, which may have been cut since
	needed  bool      // something waits for the capture that is running, or for the next
	again   bool      // another capture is due after the one that is running
	owed    bool      // a pause has kept entries out of the latest capture, and bytes no longer counts them
}

// want makes a capture due as soon as none is running.
func (t *snapshotTrigger) want() { t.due, t.again = t.due || !t.running, t.running }

// captureIfDue makes a batch end with a capture of the state if a snapshot is due.
func (g *Group) captureIfDue(b *ApplyBatch) {
	t := &g.trigger
	full := len(b.Entries) > 0 && t.bytes >= g.SnapshotEvery()
	if t.running || !full && !t.due {
		return
	}
	base := raft.Base{Index: g.handed, Term: g.handedAt, Config: g.config}
	base.Config.Skipped = g.core.SkippedAt(g.handed)
	if t.owed = g.room.paused != 0; t.owed {
		if base, t.due = g.core.BaseAt(g.room.paused - 1); !t.due {
			return
		}
	}
	*t = snapshotTrigger{
		size: t.size, running: true, needed: t.needed || t.due, failed: t.failed, logFull: t.logFull,
		retryAt: raft.Never, owed: t.owed,
	}
	b.capture = new(base)
}

// SnapshotEvery returns after how many bytes of entries the next snapshot is due. It is at most
// half of the log's limit, so that the other half takes writes while the snapshot is saved.
func (g *Group) SnapshotEvery() int {
	most := min(g.cfg.SnapshotBytes, max(1, cmp.Or(g.room.logBytes, g.cfg.Raft.MaxLogBytes)/2))
	if g.cfg.SnapshotBytesMin == 0 {
		return most
	}
	return min(most, max(g.cfg.SnapshotBytesMin, g.trigger.size))
}

// SnapshotMayRest reports whether the snapshot that is being saved has time: nothing waits for it, and the log has
// grown little since its capture.
func (g *Group) SnapshotMayRest() bool {
	t := &g.trigger
	return t.running && !t.needed && !t.again && !t.logFull && !g.room.out && t.bytes < g.SnapshotEvery()/leisurePart
}

// captureIfFull makes a capture due if the log is full and a newer snapshot would shorten it.
// After a failure, retryCapture decides.
func (g *Group) captureIfFull() {
	t := &g.trigger
	if !t.logFull || t.running || t.failed {
		return
	}
	s := g.core.Status()
	if t.logFull = s.LogFull; s.LogFull && g.handed > s.Snapshot {
		t.due = true
	}
}

// SetSnapshotSize sets the size of the snapshot that the group was started with.
func (g *Group) SetSnapshotSize(n int) { g.trigger.size = n }

// captured notes whether the latest capture was saved. If it was not, the next one is made
// after a pause, even if nothing is applied meanwhile, since a full log accepts no entries.
// For the same reason the next one is made at once if enough bytes were applied while this
// one was being saved.
func (g *Group) captured(saved bool, size int, now raft.Time) {
	t := &g.trigger
	t.running, t.failed, t.needed = false, !saved, false
	if !saved {
		t.retryAt = now + raft.Time(snapshotRest)
		return
	}
	g.room.saved = g.room.captured
	if t.size = size; t.again || t.bytes >= g.SnapshotEvery() {
		t.due = true
	}
}

// SnapshotFailed reports whether the latest snapshot could not be saved.
func (g *Group) SnapshotFailed() bool { return g.trigger.failed }

// retryCapture makes a capture due once the pause after a failure is over.
func (g *Group) retryCapture(now raft.Time) {
	if t := &g.trigger; now >= t.retryAt {
		t.retryAt, t.due = raft.Never, true
	}
}

// noteRoom makes a capture due after a failure if e frees space: the snapshot may fit now.
func (g *Group) noteRoom(e *raft.Entry) {
	shrinks := g.cfg.Shrinks
	if g.trigger.retryAt != raft.Never && e.Kind == raft.EntryCommand && shrinks != nil && shrinks(e.Data) {
		g.trigger.due = true
	}
}

// SnapshotSoon makes the next batch of entries end with a capture, however few bytes were
// applied since the last one.
func (g *Group) SnapshotSoon() { g.trigger.bytes, g.trigger.needed = g.cfg.SnapshotBytes, true }
