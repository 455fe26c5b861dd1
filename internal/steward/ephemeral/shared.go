package ephemeral

import (
	"net/http"

	"veche/internal/daemon/sharedport"
	"veche/internal/rules/founding/diskless"
	"veche/internal/rules/sharing"
)

// serveReports tells a further process of this candidate what its own steward is told.
func (n *Node) serveReports(w http.ResponseWriter, r *http.Request) {
	settings := sharedport.Settings(n.cfg)
	sharedport.Report(w, r, func() (report sharing.Report, changed <-chan struct{}) {
		n.step(func(now diskless.Time) {
			card := n.rules.Card(now)
			report = sharing.Report{Settings: settings, Addr: card.Addr, Leaving: card.Wish == diskless.Leave, Cluster: card.View.Cluster, Revision: card.View.Revision}
			for _, addr := range card.View.Voters() {
				report.Voters = append(report.Voters, sharing.Voter{Peer: addr})
			}
			_, report.Unready = n.state(now)
			report.Deployed, changed = n.deploy.IsOpen(), n.changed
		})
		return report, changed
	})
}
