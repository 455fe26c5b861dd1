package ephemeral

import (
	"net/http"

	"veche/internal/elect/sharedport"
	"veche/internal/rules/founding/diskless"
	"veche/internal/rules/sharing"
)

// serveReports tells a secondary process of this candidate what its own steward is told.
func (n *Node) serveReports(w http.ResponseWriter, r *http.Request) {
	settings := sharedport.Settings(n.cfg)
	sharedport.Report(w, r, func() (report sharing.Report, changed <-chan struct{}) {
		n.step(func(now diskless.Time) {
			status := n.rules.Status(now)
			report = sharing.Report{
				Settings: settings, Addr: n.near(status.Addr, status.Addr), Leaving: status.DesiredRole == diskless.Leave,
				Cluster: status.View.Cluster, Revision: status.View.Revision,
			}
			for _, addr := range n.nearVoters() {
				report.Voters = append(report.Voters, sharing.Voter{Peer: addr})
			}
			_, report.Unready = n.state(now)
			report.Deployed, changed = n.deploy.IsOpen(), n.changed
		})
		return report, changed
	})
}
