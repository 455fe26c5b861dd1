package daemon

import (
	"cmp"
	"errors"
	"slices"

	"veche/host"
	"veche/internal/consensus/survivor"
	"veche/internal/daemon/config"
	"veche/internal/daemon/server"
	"veche/internal/state/store"
	"veche/internal/sys/endpoint"
	"veche/raft"
	"veche/transport"
)

// raft returns the core's configuration for what the disk holds.
func (c *Setup) raft(o *Origin, disk *raft.Restored) raft.Config {
	known, _ := survivor.Configuration(disk)
	recorded, member := known.Member(o.id.Member)
	initial := o.initial
	if _, listed := initial.Member(o.id.Member); member && !listed && disk.Hard.Cluster == (raft.ClusterID{}) {
		initial = known // founders of format 2 have other ids
	}
	return raft.Config{
		Self:            o.id.Member,
		Initial:         initial,
		Cluster:         o.cluster,
		Found:           c.Found,
		QuickAlone:      !c.Embedded,
		FoundingRest:    raft.Duration(c.foundingRest()),
		Token:           server.TokenID(o.id.Token),
		PeerAddr:        c.PeerAddr(recorded.PeerAddr),
		ClientAddr:      c.AdvertiseClient,
		MaxCommandBytes: server.RequestBytesMax + 4<<10, // with a stamp; members may have different settings
		ElectionMin:     raft.Duration(c.ElectionTimeout.Min),
		ElectionMax:     raft.Duration(c.ElectionTimeout.Max),
		Heartbeat:       raft.Duration(c.Heartbeat),
		TimeoutLimit:    c.timeoutLimit(),
		PairPatience:    c.pairPatience(),
		NoFastDetection: !c.FastDetection,
		AutoTiming:      c.AutoTiming,
		LeaseReads:      c.LeaseReads,
		MaxDrift:        int(c.ClockDrift),
		Level:           raft.Level(c.Level),
		MaxLogBytes:     int(c.MaxLogBytes),
		TrailBytes:      int(min(c.MaxLogBytes/4, trailBytes)),
		MakesRoom:       store.MakesRoom,
		CommitDelay:     raft.Millisecond, // the shortest time that Go's timers keep
	}
}

// connectPeers gives what makes the host's connection to its peers.
func (m *Member) connectPeers(
	o *Origin, disk *raft.Restored, advertise string, ports listeners, limits transport.Limits, metrics *peerMetrics,
) func(host.Receiver) (host.Network, error) {
	c, l, log := m.cfg, m.wal, m.Log
	cluster, members := disk.Hard.Cluster, o.initial.Members
	if known, found := survivor.Configuration(disk); found {
		members = known.Members
	}
	switch {
	case disk.Hard.Standing == raft.Pledged:
		cluster = raft.ClusterID{} // a list of founders
	case cluster == raft.ClusterID{}:
		cluster = o.cluster
	}
	return func(r host.Receiver) (host.Network, error) {
		m.dialable.Store(r.(*host.Host))
		addrs, hints := map[raft.NodeID]string{}, map[raft.NodeID][]string{}
		for _, m := range members {
			addrs[m.ID] = m.PeerAddr
			if k := slices.IndexFunc(c.Peers, func(p config.Peer) bool { return p.Name == m.Name && p.Name != "" }); k >= 0 {
				hints[m.ID] = []string{c.Peers[k].Addr}
			}
		}
		t, err := transport.New(transport.Config{
			Cluster: cluster, Self: o.id.Member, Boot: l.Boot(), Incarnation: l.Incarnation(),
			Listener: c.Platform.Port(ports.peer), Requests: ports.requests.Serve, Keys: c.peerKeys, Admit: m.Guard.Admit,
			Advertise: endpoint.First(advertise), Peers: addrs, Hints: hints,
			Receive: m.extension.Filter(r.Receive), PeerDown: r.PeerDown, PeerDied: r.PeerDied,
			NoLifeLanes: !c.LifeLanes || c.Assigned != nil, Limits: limits, Logger: log, Name: nameIn(r),
			Clients: m.extension.PeerClients(),
			Notice:  func() []byte { return m.notice(r.(*host.Host)) },
			Sought:  func(h transport.Hello) { m.sought(r, h) },
			Claimed: func(h transport.Hello) { m.sought(r, h) },
			Foreign: func(h transport.Hello) { m.foreignDial(h.Addr) },
			PeerUp:  func(id raft.NodeID, _ raft.Boot) { m.peerUp(r, id) },
			Refused: func(_ raft.NodeID, why transport.Refusal, sentence string) {
				if why == transport.RefusedCopy {
					r.Refused(errors.New(sentence))
				}
			},
		})
		if err != nil {
			return nil, err
		}
		metrics.transport.Store(t)
		m.Guard.Watch(t.Drop)
		return t, nil
	}
}

// nameIn returns a function that returns a member's name in the configuration of r, or
// "" if it has none.
func nameIn(r host.Receiver) func(raft.NodeID) string {
	h, ok := r.(interface{ Status() host.Status })
	if !ok {
		return nil
	}
	return func(id raft.NodeID) string {
		s := h.Status()
		m, _ := s.Config.Member(id)
		return m.Name
	}
}

// noteEvent acts on an event of the core. It must not block.
func (m *Member) noteEvent(e raft.Event) {
	m.extension.Event(e)
	if e.Kind == raft.EventForeign { // its connection was accepted before this server had a cluster
		m.DialedByAnother()
	}
}

// sought is called when a member of a cluster dials this server while that belongs to none.
func (m *Member) sought(r host.Receiver, h transport.Hello) {
	m.extension.Sought(h.Addr)
	m.cfg.dialed(r)
}

// peerUp is called when a process of another member has connected.
func (m *Member) peerUp(r host.Receiver, id raft.NodeID) {
	if !m.cfg.isListed() { // otherwise it may be an empty node with a longer list
		m.cfg.dialed(r)
	}
	m.extension.PeerUp(id)
}

// timeoutLimit returns up to where the election timeout may grow: not at all if it was set.
func (c *Setup) timeoutLimit() raft.Duration {
	if c.Given["election-timeout"] {
		return 0
	}
	return min(raft.DefaultTimeoutLimit, cmp.Or(raft.Duration(c.TimeoutLimit), raft.DefaultTimeoutLimit))
}
