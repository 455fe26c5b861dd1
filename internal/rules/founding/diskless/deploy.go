package diskless

import "cmp"

const (
	// DeployMax is how long a candidate may hold a deploy up.
	DeployMax Time = 30_000
	// vacancyMin is how long no cluster must be found. It outlasts a firewall that has yet to learn of a new pod.
	vacancyMin Time = 3000
)

// deploy is what a candidate has found out for the deploy that has started it.
type deploy struct {
	passed string // why; empty before
	empty  Time   // since when the Source has found no cluster; 0 otherwise
}

// Deployed returns why an orchestrator may give this candidate traffic and replace the next one, or "". Unlike State,
// it never changes its mind. sure is false if only the time has run out. The caller asks several times a second.
func (n *Node) Deployed(now Time) (why string, sure bool) {
	const (
		votes  = "this candidate votes or can take a vote"
		vacant = "there is no cluster to protect"
	)
	d := &n.deploy
	if d.empty = cmp.Or(d.empty, now); !n.source.FindsNoCluster(now) {
		d.empty = 0
	}
	switch state, trouble := n.State(now); {
	case d.passed != "":
	case state == Ready:
		d.passed = votes
	case n.vacant(now):
		d.passed = vacant
	case now-n.Started >= DeployMax:
		d.passed = "after " + Seconds(DeployMax) + ", " + trouble
	}
	return d.passed, d.passed == votes || d.passed == vacant
}

// vacant reports whether there is no cluster to protect.
func (n *Node) vacant(now Time) bool {
	return n.deploy.empty != 0 && now-n.deploy.empty >= vacancyMin
}
