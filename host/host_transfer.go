package host

import (
	"io"
	"time"

	"veche/raft"
)

// A transferLog is when the progress of snapshots is logged next, and what was logged last.
type transferLog struct {
	next raft.Time
	sent map[raft.NodeID]uint64
}

// logTransfers logs the progress of the snapshots that take long to send, receive or load.
func (h *Host) logTransfers(l *transferLog, s *Status) {
	now := h.Now()
	if now < l.next {
		return
	}
	line := func(text string, p *SnapshotProgress) {
		if p != nil && p.Total > 0 && now-p.Began >= raft.Time(transferQuiet) {
			h.log.Info(text, "group", h.group, "peer", h.memberName(p.Peer), "index", p.Index, "bytes", p.Bytes, "total", p.Total,
				"for", time.Duration(now-p.Began).Round(time.Second))
			l.next = now + raft.Time(transferLogEvery)
		}
	}
	line("receiving a snapshot", s.Receiving)
	line("loading a snapshot", s.Loading)
	sent := map[raft.NodeID]uint64{}
	for _, p := range s.Serving {
		if sent[p.Peer] = p.Bytes; p.Bytes != l.sent[p.Peer] { // a peer that has gone stays listed for a while
			line("sending a snapshot", &p)
		}
	}
	l.sent = sent
}

// loading reads a snapshot for the state machine, and publishes how far it is.
type loading struct {
	io.Reader
	h *Host
	SnapshotProgress
}

// Read fails once the Host is stopping, if the state machine has an annex and so may take minutes.
// Others are never left half restored.
func (l *loading) Read(p []byte) (int, error) {
	if l.h.annex != nil && l.h.stopping() {
		return 0, ErrStopped
	}
	n, err := l.Reader.Read(p)
	l.Bytes += uint64(n)
	l.h.stall.loaded.Add(uint64(n))
	l.h.loading.Store(new(l.SnapshotProgress))
	return n, err
}
