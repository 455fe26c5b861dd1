package ephemeral

import (
	"fmt"
	"net/http"

	"veche/internal/rules/founding/diskless"
)

// deployPath is the route by which an orchestrator learns that it may replace the next candidate.
const deployPath = "/deployz"

// noteDeployed opens the gate once the rules allow that.
func (n *Node) noteDeployed(now diskless.Time) {
	if why, sure := n.rules.Deployed(now); why != "" {
		n.deploy.Open(why, sure)
	}
}

// serveDeployed takes no step, since a disk that hangs may hold that up.
// No time opens it for a job that does not work, so that a bad release stalls its deploy.
func (n *Node) serveDeployed(w http.ResponseWriter, _ *http.Request) {
	switch {
	case !n.deploy.IsOpen():
		http.Error(w, "waiting: this candidate cannot take a vote yet; the log says more", http.StatusServiceUnavailable)
	case !n.checked.Load():
		http.Error(w, "waiting: "+unchecked, http.StatusServiceUnavailable)
	case n.broken.Load():
		http.Error(w, "not ready: "+brokenCommand, http.StatusServiceUnavailable)
	default:
		_, _ = fmt.Fprintln(w, "ok") // the orchestrator asks again
	}
}
