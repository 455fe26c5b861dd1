package transport

import (
	"sync/atomic"
	"time"

	"veche/raft"
)

// Stats are the counters of a Transport since its start, and its open connections.
type Stats struct {
	// ToSelf and ToUnknown count messages that Send dropped because of their receiver.
	ToSelf, ToUnknown uint64
	// Malformed counts connections closed because of bytes that cannot be decoded, in
	// either direction; Misaddressed those closed because the sender or receiver of a
	// message was not that of the connection.
	Malformed, Misaddressed uint64
	// Refused counts hellos that this node has refused, by Refusal.
	Refused [refusalsBound]uint64
	// Crowded counts connections closed because there were too many; Unfinished those that
	// ended before their hello was complete.
	Crowded, Unfinished uint64
	// Accepted is the number of open accepted connections, with or without a hello.
	Accepted int
	// Strangers is the number of Peers that SetPeer has not named.
	Strangers int
	Peers     []PeerStats // in order of ID
}

// RefusedTotal returns the number of hellos that this node has refused.
func (s *Stats) RefusedTotal() (n uint64) {
	for _, r := range s.Refused {
		n += r
	}
	return n
}

// PeerStats are the counters for one other node.
type PeerStats struct {
	ID raft.NodeID
	// Addr is the recorded address, and HelloAddr the one in the peer's latest hello.
	// Either may be empty.
	Addr, HelloAddr string
	Stranger        bool
	Lanes           []LaneStats // to the peer; none for a stranger without an address
	// Heard are the lanes that the peer has connected to this node.
	Heard []Lane
	// Direct reports whether this node would know for certain that the peer's process has died;
	// see Config.PeerDied.
	Direct bool
	// The counters of what was received from the peer. Bytes include the frames' headers.
	FramesReceived, MessagesReceived, BytesReceived uint64
	Malformed, Misaddressed                         uint64
}

// LaneStats are the counters of a lane to a peer.
type LaneStats struct {
	Lane      Lane
	Connected bool
	// Dials counts attempts; Connects those that led to complete hellos, which is one more
	// than the reconnects; Refused those that the peer refused.
	Dials, Connects         uint64
	Refused                 uint64
	Frames, Messages, Bytes uint64
	Waiting, WaitingBytes   int
	Dropped                 Drops
	// Handshake is the duration of the last exchange of hellos: a round trip and the peer's
	// scheduling delay.
	Handshake time.Duration
}

type totals struct {
	toSelf, toUnknown       atomic.Uint64
	malformed, misaddressed atomic.Uint64
	crowded, unfinished     atomic.Uint64
	refused                 [refusalsBound]atomic.Uint64
}

func (c *totals) unroutable(self bool) {
	if self {
		c.toSelf.Add(1)
		return
	}
	c.toUnknown.Add(1)
}

type received struct {
	frames, messages, bytes atomic.Uint64
	malformed, misaddressed atomic.Uint64
	large                   atomic.Uint64
}

// Arriving returns a count of bytes that rises while large messages of a peer are arriving piece by piece.
// Package host tells a full link from one that loses large packets by it.
func (t *Transport) Arriving(from raft.NodeID) uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	if p := t.peers[from]; p != nil {
		return p.received.large.Load()
	}
	return 0
}

// Stats returns the counters. They are not read atomically as a whole.
func (t *Transport) Stats() Stats {
	c := &t.totals
	s := Stats{
		ToSelf: c.toSelf.Load(), ToUnknown: c.toUnknown.Load(),
		Malformed: c.malformed.Load(), Misaddressed: c.misaddressed.Load(),
		Crowded: c.crowded.Load(), Unfinished: c.unfinished.Load(),
	}
	for i := range s.Refused {
		s.Refused[i] = c.refused[i].Load()
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	s.Accepted = len(t.accepted)
	s.Strangers = t.strangers()
	for _, p := range t.sortedPeers() {
		ps := p.stats()
		for _, k := range t.heard[p.id] {
			ps.Heard = append(ps.Heard, k.hello.Lane)
			ps.Direct = ps.Direct || k.direct && !p.stranger && !p.undead
		}
		s.Peers = append(s.Peers, ps)
	}
	return s
}

// stats returns the peer's counters. The caller holds Transport.mu.
func (p *peer) stats() PeerStats {
	r := &p.received
	s := PeerStats{
		ID: p.id, Addr: p.addrs.recorded, HelloAddr: p.addrs.helloAddr, Stranger: p.stranger,
		FramesReceived: r.frames.Load(), MessagesReceived: r.messages.Load(), BytesReceived: r.bytes.Load(),
		Malformed: r.malformed.Load(), Misaddressed: r.misaddressed.Load(),
	}
	for _, l := range p.lanes {
		if l != nil {
			s.Lanes = append(s.Lanes, l.stats())
		}
	}
	return s
}

func (l *lane) stats() LaneStats {
	c := &l.sent
	s := LaneStats{
		Lane: l.id, Connected: c.connected.Load(),
		Dials: c.dials.Load(), Connects: c.connects.Load(), Refused: c.refused.Load(),
		Frames: c.frames.Load(), Messages: c.messages.Load(), Bytes: c.bytes.Load(),
		Handshake: time.Duration(c.handshake.Load()),
	}
	s.WaitingBytes, s.Waiting, s.Dropped = l.queue.waiting()
	return s
}
