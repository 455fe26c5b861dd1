package voter

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"time"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/cli/view"
	"veche/internal/daemon/server"
	"veche/internal/rules/founding/rejoin"
	"veche/internal/rules/founding/voterlist"
	"veche/internal/service"
	"veche/internal/service/api"
	"veche/internal/state/store"
	"veche/internal/sys/endpoint"
	"veche/internal/sys/network"
	"veche/raft"
)

// Listed voters ask each other for the status at their peer ports, and turn it into a voterlist.Node.

// askNodes asks the nodes at some peer addresses at once, and returns the answers. Once those are enough,
// the other nodes have only a moment.
// If enough is nil, each has a moment to accept the connection, and is then awaited.
func (m *member) askNodes(
	ctx context.Context, addrs []string, most time.Duration, enough func([]voterlist.Node) bool,
) []voterlist.Node {
	ctx, cancel := m.askingUntil(ctx)
	defer cancel()
	limit := time.AfterFunc(most, cancel)
	defer limit.Stop()
	outer, dialMax := ctx, rejoinAskMax
	if enough == nil {
		dialMax = othersAskMax
	}
	ctx = network.WithDial(ctx, func(_ context.Context, kind, addr string) (net.Conn, error) {
		return network.DialWithin(outer, dialMax, kind, addr)
	})
	answers := make(chan *voterlist.Node, len(addrs))
	for _, addr := range addrs {
		go func() { answers <- m.askNode(ctx, addr) }()
	}
	var nodes []voterlist.Node
	hurried := enough == nil
	for range addrs {
		if !hurried && enough(nodes) {
			hurried = true
			limit.Reset(othersAskMax)
		}
		if n := <-answers; n != nil {
			nodes = append(nodes, *n)
		}
	}
	return nodes
}

// askingUntil returns a context for requests to other members, which ends with another one.
func (m *member) askingUntil(until context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(m.Asking)
	stop := context.AfterFunc(until, cancel)
	return ctx, func() { stop(); cancel() }
}

// askNode returns the answer at a peer address, or nil.
func (m *member) askNode(ctx context.Context, addr string) *voterlist.Node {
	r, err := view.FetchReport(ctx, api.AtPeerPort(addr))
	if err != nil {
		return nil
	}
	n := nodeOf(addr, r)
	if r.List == nil && n.Cluster == "" { // a server that is one of the founders
		for _, x := range n.Members {
			n.List = append(n.List, x.Name)
		}
		slices.Sort(n.List)
	}
	if r.List != nil && n.Token == server.TokenID(m.cfg.ClusterToken) && m.isUnopened() {
		m.cfg.listed.tokens.note(store.Revision(r.List.Highest), true)
	}
	if n.Began == 0 {
		m.listed.outlived.Store(true)
	}
	return &n
}

// nodeOf returns what a status says. A node without a list may hold keys, and never gives its directory up.
func nodeOf(addr string, r *api.StatusReport) voterlist.Node {
	n := voterlist.Node{
		Addr: addr, Name: r.Name, ID: raft.NodeID(r.ID), Kind: voterlist.Fixed, Keys: true,
		Cluster: r.Cluster, Removed: r.Removed, Commit: raft.Index(r.Commit), Last: raft.Index(r.LastIndex),
		Led: r.Leader.ID != 0, Leads: r.Role == view.RoleLeader && r.Confirmed, Changing: r.Pending,
		Term: raft.Term(r.Term), Election: voterlist.Millis(r.ElectionTimeoutMS[1]),
	}
	if l := r.List; l != nil {
		n.Kind, n.List, n.Token = voterlist.Listed, l.Names, uint64(l.Token)
		n.Keys, n.Highest, n.TTL, n.Began = l.Keys, l.Highest, voterlist.Millis(l.TTLMS), l.Began
	}
	for _, x := range r.Members {
		voted := r.Changing != nil && slices.ContainsFunc(r.Changing.Old, func(o api.Named) bool { return o.ID == x.ID })
		behind := slices.ContainsFunc(r.Peers, func(p api.PeerReport) bool { return p.ID == x.ID && !p.CaughtUp })
		n.Members = append(n.Members, voterlist.Member{
			ID: raft.NodeID(x.ID), Name: x.Name, Addr: x.Peer, Movable: isMovable(x.Peer), Started: x.Started,
			Votes: !x.Learner && !x.Leaving, Voted: voted, Behind: x.Learner && behind, Silence: silenceIn(r, x.ID),
		})
	}
	return n
}

// isMovable reports whether a peer address has a host name that may lead to another machine.
func isMovable(addr string) bool {
	urls, err := endpoint.Parse(addr)
	return err != nil || slices.ContainsFunc(urls, func(u endpoint.URL) bool {
		host, _ := u.HostPort()
		_, notIP := netip.ParseAddr(host)
		return notIP != nil && !u.IsSocket() && !cli.Loopback(host)
	})
}

// silenceIn returns for how long a leader has not heard a member. It is 0 for the leader itself.
func silenceIn(leader *api.StatusReport, id api.ID) rejoin.Millis {
	for _, p := range leader.Peers {
		if p.ID == id {
			return rejoin.Millis(p.LastContactMS)
		}
	}
	return 0
}

// ownNode returns what this member would answer.
func (m *member) ownNode() voterlist.Node { return nodeOf(m.cfg.PeerAddr(""), m.ownReport()) }

// ownReport returns the part of this member's status that nodeOf reads. It also works once the member has stopped.
func (m *member) ownReport() *api.StatusReport {
	s := service.State{Status: m.Host.Status()}
	r := &api.StatusReport{
		Name: m.cfg.Name, ID: api.ID(m.Self), Cluster: s.ClusterHex(), Removed: s.Removed, Commit: uint64(s.Commit),
		Term: uint64(s.Term), Members: service.MemberReports(&s.Config), Pending: s.ChangePending(), List: m.listReport(),
		LastIndex: uint64(s.LastIndex),
	}
	for _, id := range s.Config.Outgoing {
		if r.Changing == nil {
			r.Changing = &api.ChangingReport{}
		}
		r.Changing.Old = append(r.Changing.Old, s.Named(id))
	}
	select {
	case <-m.Host.Done():
		return r
	default:
	}
	if r.Leader = s.Named(s.KnownLeader()); s.Role == raft.Leader {
		r.Role, r.Confirmed = view.RoleLeader, s.Confirmed
	}
	for _, p := range s.Peers {
		silence := rejoin.Never
		if p.LastContact != 0 {
			silence = millis(time.Duration(max(s.At-p.LastContact, 0)))
		}
		r.Peers = append(r.Peers, api.PeerReport{ID: api.ID(p.ID), LastContactMS: int64(silence), CaughtUp: p.CaughtUp})
	}
	return r
}
