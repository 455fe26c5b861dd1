package daemon

import (
	"context"
	"net/http"
	"slices"
	"time"

	"veche/internal/daemon/sharedport"
	"veche/internal/rules/sharing"
)

// tunnelDrainMax is how long a voter that leaves waits for further processes. One that is paused never closes its
// connection, and the others cannot renew their leases at a sole voter until its port is free.
const tunnelDrainMax = 100 * time.Millisecond

// PeerRoutes returns what the peer port of an embedded server has for the further processes of all candidates.
// An ephemeral candidate answers them itself.
func (n *node) PeerRoutes() map[string]http.HandlerFunc {
	m := n.m
	if !m.cfg.Embedded || m.cfg.seat != nil {
		return nil
	}
	settings := sharedport.Settings(m.cfg.Config)
	return map[string]http.HandlerFunc{
		sharedport.ReportsRoute: func(w http.ResponseWriter, r *http.Request) {
			sharedport.Report(w, r, func() (sharing.Report, <-chan struct{}) { return m.report(settings) })
		},
		sharedport.TunnelRoute: func(w http.ResponseWriter, r *http.Request) {
			inside, err := m.dial(r.Context(), "tcp", "embedded")
			if err != nil {
				panic(http.ErrAbortHandler) // the server is stopping
			}
			defer context.AfterFunc(m.tunnels, func() { _ = inside.Close() })()
			sharedport.Tunnel(w, inside)
		},
	}
}

// report is the argument of sharedport.Report.
func (m *member) report(settings []sharing.Setting) (sharing.Report, <-chan struct{}) {
	r := sharing.Report{Settings: settings, Unready: "the voter of this candidate knows no leader", Deployed: m.cfg.Deployed != nil && m.cfg.Deployed()}
	select {
	case <-m.opened:
	default:
		return r, m.opened
	}
	changed := m.host.Changed()
	s := m.host.Status()
	if r.Cluster = s.Cluster; s.Leader != 0 {
		r.Unready, changed = "", nil
	}
	for _, member := range s.Config.Members {
		switch v := (sharing.Voter{Peer: member.PeerAddr, Client: member.ClientAddr}); {
		case member.ID == m.self:
			r.Addr, r.Voters = v.Peer, slices.Insert(r.Voters, 0, v)
		case slices.Contains(s.Config.Voters, member.ID):
			r.Voters = append(r.Voters, v)
		}
	}
	return r, changed
}
