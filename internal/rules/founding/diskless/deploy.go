package diskless

import (
	"cmp"
	"maps"
	"slices"
)

const (
	// doubtMax is how long a candidate that is old enough to vote may hold a deploy up.
	doubtMax Time = 30_000
	// vacancyMin is how long no cluster must be found. It outlasts a partial answer of DNS, a firewall that
	// has yet to learn of a new container, and the time until a leader outside the list calls.
	vacancyMin Time = 3000
)

// deploy is what a candidate has found out for the deploy that has started it.
type deploy struct {
	passed string           // why; empty before
	seen   map[string]Reply // the latest of each address, since there was a leader
	empty  Time             // since when those have shown no cluster; 0 otherwise
}

// DeployMax returns the age at which a candidate lets its deploy go on in any case.
func (c Config) DeployMax() Time { return stretch(c.Delay) + doubtMax }

// Deployed returns why an orchestrator may give this candidate traffic and replace the next one, or "". Unlike State,
// it never changes its mind. sure is false if only the time has run out. The caller asks several times a second.
func (n *Node) Deployed(now Time) (why string, sure bool) {
	const (
		votes  = "this candidate votes or can take a vote"
		vacant = "there is no cluster to protect"
	)
	d := &n.deploy
	if n.led(now) {
		d.seen = nil
	}
	if d.empty = cmp.Or(d.empty, now); !n.findsNoCluster(now) {
		d.empty = 0
	}
	switch state, trouble := n.State(now); {
	case d.passed != "":
	case state == Ready:
		d.passed = votes
	case n.vacant(now):
		d.passed = vacant
	case now-n.started >= n.DeployMax():
		d.passed = "after " + seconds(n.DeployMax()) + ", " + trouble
	}
	return d.passed, d.passed == votes || d.passed == vacant
}

// vacant reports whether there is no cluster to protect.
func (n *Node) vacant(now Time) bool {
	return n.deploy.empty != 0 && now-n.deploy.empty >= vacancyMin
}

// findsNoCluster reports whether a current listing has no majority of any cluster. Every voter is in every listing.
// An address that refuses connections has no voter, but a silent one may.
func (n *Node) findsNoCluster(now Time) bool {
	if n.Pod != nil {
		stands := n.timed() && n.Deadline() != 0 && now-n.witness.watch.Since() > contactMax
		return !n.led(now) && (stands || n.desk.survey.vacant)
	}
	if n.led(now) || n.shown(now) == nil || !slices.Contains(n.listing, n.addr) {
		return false
	}
	seen := n.deploy.seen
	replies := append(slices.Collect(maps.Values(seen)), Reply{Status: n.Status(now)})
	lives := func(r Reply) bool { return r.Status.Live || r.Status.Outgrown }
	if slices.ContainsFunc(replies, lives) || hasMajority(replies, func(_, _ *Status) bool { return true }) {
		return false
	}
	unknown := func(addr string) bool { return addr != n.addr && seen[addr].Status.ID == 0 && !seen[addr].Refused }
	return !n.founds() && seen[n.listing[0]].Status.Vacant || !slices.ContainsFunc(n.listing, unknown)
}

// sight records the replies to a search for a cluster.
func (n *Node) sight(replies []Reply) {
	seen := map[string]Reply{}
	for _, addr := range n.listing {
		if r, ok := n.deploy.seen[addr]; ok {
			seen[addr] = r
		}
	}
	for _, r := range replies {
		seen[r.Addr] = r
	}
	n.deploy.seen = seen
}
