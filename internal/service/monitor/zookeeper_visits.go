package monitor

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"sync"

	"veche/internal/service/api"
	"veche/internal/sys/network"
)

// Only the member that a session has connected to knows its address. So a page of sessions asks all members.

// serveVisits serves GET /veche/v1/sessions?id=ID&id=ID.
func (s *Monitor) serveVisits(w http.ResponseWriter, r *http.Request) {
	if s.showsTree(w) {
		api.WriteJSON(w, http.StatusOK, s.visits(r.URL.Query()["id"]))
	}
}

func (s *Monitor) visits(sessions []string) *api.VisitsReport {
	st := s.cfg.Service.State()
	r := &api.VisitsReport{ID: api.ID(s.cfg.Member.Self), Cluster: st.ClusterHex(), Protected: s.protected(), Visits: map[string]*api.VisitReport{}}
	for _, name := range sessions[:min(len(sessions), TreeRows)] {
		if id, err := api.ParseSession(name); err == nil && s.cfg.ZooKeeper != nil {
			if v := s.cfg.ZooKeeper.Visit(id); v != nil {
				r.Visits[name] = v
			}
		}
	}
	return r
}

// addClients adds to a page what the members know of its sessions.
func (s *Monitor) addClients(ctx context.Context, p *api.SessionPage) {
	var sessions []string
	for _, row := range p.Rows {
		sessions = append(sessions, row.ID)
	}
	protected, members := s.protected(), s.dashboard.cfg.Members()
	reports := make([]*api.VisitsReport, min(len(members), dashboardMembersMax))
	var all sync.WaitGroup
	for i := range reports {
		all.Go(func() { reports[i] = s.fetchVisits(ctx, &members[i], sessions) })
	}
	all.Wait()
	for i, r := range reports {
		mergeVisits(p, api.CleanName(members[i].Name), r, protected)
	}
}

// mergeVisits adds a member's report, which may be nil, to a page. checked is set if the page's reader had to be a user.
// A member that is behind may not know yet that users are enabled, or that a session has moved.
func mergeVisits(p *api.SessionPage, member string, r *api.VisitsReport, checked bool) {
	if r == nil || r.Protected && !checked {
		p.Unanswered = append(p.Unanswered, member)
		return
	}
	for i := range p.Rows {
		row := &p.Rows[i]
		if v := r.Visits[row.ID]; v != nil && v.Attachment >= row.Attachment {
			row.Client, row.Member, row.Attachment = v, member, v.Attachment
		}
	}
}

// fetchVisits returns nil unless that member answers in time.
func (s *Monitor) fetchVisits(ctx context.Context, at *DashboardMember, sessions []string) *api.VisitsReport {
	if at.ID == api.ID(s.cfg.Member.Self) {
		return s.visits(sessions)
	}
	ctx, cancel := context.WithTimeout(api.WithPeerDialer(network.WithDial(ctx, s.cfg.Dial), s.cfg.DialPeer), lookTimeout)
	defer cancel()
	req, err := api.NewRequest(ctx, http.MethodGet, at.asked, api.VisitsPath, nil)
	if err != nil || at.asked == "" {
		return nil
	}
	req.URL.RawQuery = url.Values{"id": sessions}.Encode()
	res, err := s.dashboard.transport.RoundTrip(req)
	if err != nil {
		return nil
	}
	defer res.Body.Close()
	var r api.VisitsReport
	body, err := io.ReadAll(io.LimitReader(res.Body, LookBytesMax))
	if err != nil || res.StatusCode != http.StatusOK || json.Unmarshal(body, &r) != nil || r.ID != at.ID || r.Cluster != at.Cluster {
		return nil
	}
	return &r
}
