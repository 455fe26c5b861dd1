package host

import (
	"errors"
	"time"

	"veche/internal/consensus/replica"
	"veche/raft"
	"veche/wal"
)

// renewal is the group of a record that asks the writer to renew the log with the record's entries. It travels
// among the others, so that the entries are exactly those that were appended before it.
const renewal raft.GroupID = 0

// scrubbing connects the scrubber with the other goroutines of a Host.
type scrubbing struct {
	due     chan struct{} // signals that the repairer has read all values
	renew   chan struct{} // signals that the loop is to queue a renewal
	renewed chan error    // has the writer's result
	awaited bool          // the loop has asked for the whole log; it belongs to the loop
}

func newScrubbing() scrubbing {
	return scrubbing{make(chan struct{}, 1), make(chan struct{}, 1), make(chan error, 1), false}
}

// runScrubber checks and repairs the files of the log until the Host stops. If there is a repairer, that sets the
// times.
func (h *Host) runScrubber() {
	annex, hasRepairer := h.annex.(mendable)
	s := wal.Scrubber{
		Rest: h.scrubPace(), RenewLog: h.renewLog, RenewSnapshot: h.renewSnapshot,
		Found: func(d *wal.DamageError) {
			if hasRepairer {
				annex.FileDamaged()
			}
			h.log.Warn("a file is damaged on the disk; it is written again from memory", "group", h.group, "err", d)
		},
	}
	for pause, failed := scrubFirst, false; ; {
		var timer <-chan time.Time
		if failed || !hasRepairer {
			timer = time.After(pause)
		}
		select {
		case <-timer:
		case <-h.scrubbing.due:
		case <-h.stop:
			return
		}
		err := h.cfg.Log.Scrub(s)
		if pause, failed = scrubEvery, err != nil && !h.stopping(); failed {
			h.log.Error("a file could not be checked or repaired; make a backup before this member stops", "group", h.group, "err", err)
			pause = scrubFirst
		}
	}
}

// scrubPace returns a wal.Scrubber.Rest.
func (h *Host) scrubPace() func(int) bool {
	read := 0
	return func(bytes int) bool {
		for read += bytes; read >= scrubPiece; read -= scrubPiece {
			select {
			case <-time.After(scrubRest):
			case <-h.stop:
			}
		}
		return !h.stopping()
	}
}

func (h *Host) renewSnapshot(g raft.GroupID) {
	h.deliver(func(in *replica.Inbox) { in.SnapshotDamaged(g) })
}

// renewLog has the log written again from the entries that the core holds, and waits for that.
func (h *Host) renewLog() error {
	signal(h.scrubbing.renew)
	signal(h.signal)
	for limit := time.After(renewalWait); ; {
		select {
		case err := <-h.scrubbing.renewed:
			if err == nil {
				h.log.Info("the log is written again", "group", h.group)
			} else if s := h.latest(); raft.Index(h.applied.Load()) > s.Snapshot {
				h.renewSnapshot(h.group) // a shorter log may fit
			}
			return err
		case <-limit:
			select {
			case <-h.scrubbing.renew:
				return errNoRenewal
			default: // the writer has it
			}
		case <-h.stop:
			return ErrStopped
		}
	}
}

var errNoRenewal = errors.New("the log is damaged, and no snapshot has replaced that part of it yet")

// queueRenewal is called by the loop once it has queued all writes of the core. The renewal waits until all entries
// are in memory, or are replaced by a snapshot.
func (h *Host) queueRenewal() {
	if len(h.scrubbing.renew) == 0 {
		h.scrubbing.awaited = false
		return
	}
	entries, whole := h.core.WholeLog()
	if !whole {
		if !h.scrubbing.awaited {
			signal(h.signal) // the next turn begins to load them
		}
		h.scrubbing.awaited = true
		return
	}
	select {
	case <-h.scrubbing.renew:
		h.scrubbing.awaited = false
		h.queueRecords([]wal.Record{{Group: renewal, Write: raft.Write{Seq: h.written.seq, Commit: h.written.commit, Entries: entries}}})
	default:
	}
}
