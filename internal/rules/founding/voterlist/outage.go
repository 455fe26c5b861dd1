package voterlist

import (
	"cmp"
	"slices"
)

// An Outage describes a cluster without a majority, for the person who has to end it. No rule acts on it.
type Outage struct {
	Missing   []string // the voters that do not answer with their directories
	Survivors []string // the nodes that do
	Keys      bool     // a survivor holds stored keys
	Best      *Node    // the survivor to recover from; all nodes that have the same answers name the same one

	Moved    bool // the cluster would be dead, if an answer at a host name proved a loss
	Unlisted bool // the list omits so many of the missing voters that the others are no majority
	Stuck    bool // it has lasted, and is more than the absence of a majority of the listed nodes
}

// outage describes a cluster that the node has found. It prefers one with stored keys, and then the node's own. It
// returns nil while any cluster has a leader or the voters to elect one, since a recovery would give a second master.
func (v *Survey) outage(all []Node, leaderless Millis) *Outage {
	var c *census
	for _, n := range all { // the node itself is the first
		if n.Cluster == "" {
			continue
		}
		found := censusOf(n.Cluster, all)
		if found.isLed() || !found.lacksMajorityWithout(found.isMissing) {
			return nil
		}
		if c == nil || !c.holdsKeys() && found.holdsKeys() {
			c = found
		}
	}
	if c == nil {
		return nil
	}
	unlisted := func(m Member) bool { return c.isMissing(m) && !slices.Contains(v.Own.List, m.Name) }
	o := &Outage{
		Survivors: namesOf(c.survivors, func(Node) bool { return true }),
		Keys:      c.holdsKeys(),
		Best:      new(slices.MaxFunc(c.survivors, compareForRecovery)),
		Moved:     c.mayLive() && c.lacksMajorityWithout(c.isReplaced),
		Unlisted:  c.lacksMajorityWithout(unlisted),
	}
	for _, m := range c.voters {
		if c.isMissing(m) {
			o.Missing = append(o.Missing, m.Name)
		}
	}
	slices.Sort(o.Missing)
	o.Missing = slices.Compact(o.Missing)
	answering := namesOf(all, func(n Node) bool { return slices.Contains(v.Own.List, n.Name) })
	o.Stuck = leaderless >= SilentAfter && (o.Moved || o.Unlisted || 2*len(answering) > len(v.Own.List))
	return o
}

// compareForRecovery prefers a node that its own list names, since any other would be Stray after its recovery.
// Among those it prefers the one that knows the most.
func compareForRecovery(a, b Node) int {
	if a.Omitted() != b.Omitted() {
		if a.Omitted() {
			return -1
		}
		return 1
	}
	return cmp.Or(cmp.Compare(a.Commit, b.Commit), cmp.Compare(a.Last, b.Last), cmp.Compare(b.Name, a.Name))
}
