package host

import (
	"fmt"
	"slices"

	"veche/internal/consensus/replica"
	"veche/raft"
	"veche/wal"
)

// runWriter makes records durable: everything that was queued during the last sync, with
// one append and one sync. An error is final: it is unknown then what the disk holds, so no
// promise may depend on it.
func (h *Host) runWriter() {
	dead := false
	for rs := range h.writes {
		if !dead {
			dead = !h.write(rs)
		}
		clear(rs)
		select {
		case h.spare <- rs[:0]:
		default:
		}
	}
}

// write appends and syncs records, and reports them to the loop. It returns false if the
// log has failed.
func (h *Host) write(rs []wal.Record) bool {
	if k := slices.IndexFunc(rs, func(r wal.Record) bool { return r.Group == renewal }); k >= 0 {
		if !h.write(rs[:k]) {
			return false
		}
		h.scrubbing.renewed <- h.cfg.Log.Renew(map[raft.GroupID][]raft.Entry{h.group: rs[k].Write.Entries})
		rs = rs[k+1:] // if the log is dead, Append says so
	}
	err := h.cfg.Log.Append(rs)
	if err == nil {
		err = h.cfg.Log.Sync()
	}
	if err != nil {
		h.fail(fmt.Errorf("the log cannot be written, so this server has stopped: %w", err))
		return false
	}
	h.counters.syncs.Add(1)
	h.counters.records.Add(uint64(len(rs)))
	h.deliver(func(in *replica.Inbox) {
		for k := range rs {
			last := k == len(rs)-1 || rs[k+1].Group != rs[k].Group
			if last {
				in.Persisted(rs[k].Group, rs[k].Write.Seq)
			}
		}
	})
	if h.cfg.Log.Unprepared() {
		signal(h.mayPrepare)
	}
	return true
}

// queueRecords queues records for the writer without waiting. If the writer has not taken
// the last ones yet, they are taken back and queued together with the new ones. The channel
// has room for one element, and only the loop sends.
func (h *Host) queueRecords(rs []wal.Record) {
	last := &rs[len(rs)-1].Write
	h.written = written{last.Seq, last.Commit}
	var all []wal.Record
	select {
	case all = <-h.writes:
	default:
		select {
		case all = <-h.spare:
		default:
		}
	}
	h.writes <- append(all, rs...)
}
