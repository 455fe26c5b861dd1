package ephemeral

import (
	"context"
	"net"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/cli/view"
	"veche/internal/rules/founding/diskless"
	"veche/internal/rules/founding/witness"
	"veche/internal/service/api"
	"veche/raft"
	"veche/transport"
)

// heedsDialers reports whether the candidate is to find out whose member dials it now, since it may found a cluster.
func (n *Node) heedsDialers() bool {
	h := &n.worker.hold
	s := h.state.Load()
	return s != nil && !s.Led && int64(n.now()) >= h.askedAt.Load()+dialersEvery.Milliseconds()
}

// serveDialers takes the connections of Raft that arrive while no server runs, until a listener is closed.
func (n *Node) serveDialers(l net.Listener) {
	for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
		n.tasks.Go(func() { n.askDialer(conn) })
	}
}

// askDialer closes the connection of a member, and asks that member whether it has a witness and a leader.
func (n *Node) askDialer(conn net.Conn) {
	ctx, cancel := context.WithTimeout(n.ctx, greetingMax)
	defer cancel()
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	hello, _, err := transport.PeekHello(conn)
	_ = conn.Close() // the member dials again
	if err != nil || hello.Cluster == (raft.ClusterID{}) || hello.Addr == "" || !n.heedsDialers() {
		return
	}
	n.worker.hold.askedAt.Store(int64(n.now()))
	ctx = api.WithPeerDialer(ctx, func(ctx context.Context, addr string) (net.Conn, error) {
		return transport.DialRequests(ctx, n.keys, raft.ClusterID{}, 0, addr)
	})
	if r, err := view.FetchReport(ctx, api.AtPeerPort(hello.Addr)); err == nil && r.Witness == nil {
		o := witness.Foreigner{Name: cli.Printable(r.Name), Addr: cli.Printable(hello.Addr), Led: r.Leader.ID != 0}
		n.step(func(now diskless.Time) { n.rules.Dialed(now, o) })
	}
}
