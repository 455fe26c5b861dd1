package voter

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"net"
	"net/http"
	"slices"
	"time"

	"veche/internal/elect/sharedport"
	"veche/internal/rules/sharing"
)

// tunnelDrainMax is how long a voter that leaves waits for secondary processes. One that is paused never closes its
// connection, and the others cannot renew their leases at a sole voter until its port is free.
const tunnelDrainMax = 100 * time.Millisecond

// PeerRoutes returns what the peer port of an embedded server has for the secondary processes of all candidates.
// An ephemeral candidate answers them itself.
func (n *node) PeerRoutes() map[string]http.HandlerFunc {
	m := n.m
	if !m.cfg.servesClientsAtPeerPort() {
		return nil
	}
	settings := sharedport.Settings(m.cfg.Config)
	return map[string]http.HandlerFunc{
		sharedport.ReportsRoute: func(w http.ResponseWriter, r *http.Request) {
			sharedport.Report(w, r, func() (sharing.Report, <-chan struct{}) { return m.report(settings) })
		},
		sharedport.TunnelRoute: func(w http.ResponseWriter, r *http.Request) {
			inside, err := m.DialGRPC(r.Context(), "tcp", "embedded")
			if err != nil {
				panic(http.ErrAbortHandler) // the server is stopping
			}
			defer context.AfterFunc(m.tunnels, func() { _ = inside.Close() })()
			sharedport.Tunnel(w, inside)
		},
	}
}

// servesClientsAtPeerPort reports whether this is a voter of veche elect that keeps its disk.
func (c *setup) servesClientsAtPeerPort() bool { return c.Embedded && c.seat == nil }

// ServesClientsAtPeerPort tells the status that commands can use the peer ports of this cluster.
func (n *node) ServesClientsAtPeerPort() bool { return n.m.cfg.servesClientsAtPeerPort() }

// PeerClients implements daemon.Extension. Such a client has shown a member's keys, so it could read and
// write the log anyway.
func (m *member) PeerClients() func(context.Context, net.Conn, []byte) {
	if !m.cfg.servesClientsAtPeerPort() {
		return nil
	}
	return func(ctx context.Context, client net.Conn, head []byte) {
		dial := m.DialHTTP
		if bytes.HasPrefix(head, []byte("PRI ")) {
			dial = m.DialGRPC
		}
		inside, err := dial(ctx, "tcp", "embedded")
		if err != nil {
			return // the server is stopping
		}
		defer inside.Close()
		defer context.AfterFunc(m.tunnels, func() { _ = inside.Close() })()
		go func() { _, _ = io.Copy(inside, io.MultiReader(bytes.NewReader(head), client)); _ = inside.Close() }()
		_, _ = io.Copy(client, inside) // either end closes both
	}
}

// report is the argument of sharedport.Report.
func (m *member) report(settings []sharing.Setting) (sharing.Report, <-chan struct{}) {
	r := sharing.Report{Settings: settings, Deployed: m.cfg.Deployed != nil && m.cfg.Deployed()}
	r.Unready = cmp.Or(m.Obstacle(), "the voter of this candidate knows no leader")
	select {
	case <-m.opened:
	default:
		return r, m.opened
	}
	if left := m.cfg.listed.left.Load(); left != nil {
		r.Left = *left
	}
	changed := m.Host.Changed()
	s := m.Host.Status()
	if r.Cluster = s.Cluster; s.Leader != 0 {
		r.Unready, changed = m.unready(), nil
	}
	for _, member := range s.Config.Members {
		switch v := (sharing.Voter{Peer: member.PeerAddr, Client: member.ClientAddr}); {
		case member.ID == m.Self:
			r.Addr, r.Voters = v.Peer, slices.Insert(r.Voters, 0, v)
		case slices.Contains(s.Config.Voters, member.ID):
			r.Voters = append(r.Voters, v)
		}
	}
	return r, changed
}
