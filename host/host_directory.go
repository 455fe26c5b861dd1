package host

import (
	"sync/atomic"

	"veche/internal/consensus/progress"
	"veche/internal/consensus/replica"
	"veche/raft"
	"veche/wal"
)

// While a file is missing that a restart needs, the writer confirms nothing, as if its disk hung. So the member
// acknowledges no entry and does not vote. It keeps running, since its memory may have the only copy of the data.
// It goes on if the files are put back, or if the scrubber can write them again.

// directory is what the writer knows about the data directory.
type directory struct {
	deleted atomic.Bool // a file is missing

	// Used by the writer only.
	looks   int          // since then
	synced  raft.Seq     // the latest write that is synced but not confirmed, or 0
	held    []wal.Record // those after it, while the whole directory is gone
	failure error        // of the log meanwhile; it stops the Host only if the files come back
}

// lacksFiles reports whether a file is missing, or was at the last call of watchDirectory. For all see wal.Log.Missing.
func (h *Host) lacksFiles(all bool) bool {
	if h.directory.deleted.Load() {
		return true
	}
	file := h.cfg.Log.Missing(all)
	if file != "" {
		h.directory.deleted.Store(true)
		h.log.Error("a file of the data directory was deleted or replaced, so this member takes no writes; take a backup before you stop it",
			"group", h.group, "file", file)
	}
	return file != ""
}

// writeOrHold is write, but keeps the records for later while the directory is gone.
func (h *Host) writeOrHold(rs []wal.Record) bool {
	d := &h.directory
	if gone := d.deleted.Load() && h.cfg.Log.Gone(); gone || len(d.held) > 0 {
		if d.held = append(d.held, rs...); gone {
			return true
		}
		rs, d.held = d.held, nil
	}
	return h.write(rs)
}

// watchDirectory is called by the writer every directoryEvery. It returns false if the log has failed now.
func (h *Host) watchDirectory() bool {
	d := &h.directory
	if !h.lacksFiles(true) {
		return true
	}
	if h.cfg.Log.Missing(true) == "" {
		return h.regainDirectory()
	}
	if h.cfg.Log.Gone() {
		d.looks = 0
	} else if d.looks++; d.looks == repairLooks {
		signal(h.scrubbing.due)
	}
	if s := h.latest(); s.Role == raft.Leader && s.Verdict.Relieved { // the core transfers leadership only if a write waits
		h.deliver(func(in *replica.Inbox) { in.Transfer(h.group, 0) })
	}
	return true
}

// regainDirectory confirms and writes what has waited. It returns false if the log has failed.
func (h *Host) regainDirectory() bool {
	d := &h.directory
	d.deleted.Store(false)
	if d.looks = 0; d.failure != nil {
		h.failLog(d.failure)
		return false
	}
	h.log.Info("the data directory is complete again", "group", h.group)
	if seq := d.synced; seq != 0 {
		d.synced = 0
		h.judging.stored.Store(uint64(seq))
		h.deliver(func(in *replica.Inbox) { in.Persisted(h.group, seq) })
	}
	return h.writeOrHold(nil)
}

// stranded reports whether this member has lost its directory and its leader, and hears too few sound voters to elect another.
func (h *Host) stranded() bool {
	s := h.latest()
	return s.Verdict.Own.Cause == progress.Deleted && s.Leader == 0 && s.Verdict.Blocked
}
