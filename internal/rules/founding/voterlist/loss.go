package voterlist

import (
	"cmp"
	"slices"
)

// A census is what a survey shows of one cluster.
type census struct {
	cluster   string
	all       []Node   // that have answered
	survivors []Node   // those of them that have a directory of the cluster
	voters    []Member // of both halves, as the survivor with the highest commit index knows them
}

// censusOf returns the census of a cluster that one of the nodes knows.
func censusOf(cluster string, all []Node) *census {
	c := &census{cluster: cluster, all: all}
	c.survivors = slices.DeleteFunc(slices.Clone(all), func(n Node) bool { return n.Cluster != cluster })
	newest := slices.MaxFunc(c.survivors, func(a, b Node) int { return cmp.Compare(a.Commit, b.Commit) })
	c.voters = slices.DeleteFunc(slices.Clone(newest.Members), func(m Member) bool { return !m.Votes && !m.Voted })
	return c
}

// mayLive reports whether the cluster has a leader or may get one. It cannot once half of its voters are gone.
func (c *census) mayLive() bool { return c.isLed() || !c.lacksMajorityWithout(c.isGone) }

func (c *census) isLed() bool {
	return slices.ContainsFunc(c.survivors, func(n Node) bool { return n.Led })
}

func (c *census) holdsKeys() bool {
	return slices.ContainsFunc(c.survivors, func(n Node) bool { return n.Keys })
}

// isMissing reports whether a voter answers nowhere with its directory.
func (c *census) isMissing(m Member) bool {
	return !slices.ContainsFunc(c.survivors, func(n Node) bool { return n.is(c.cluster, m) })
}

// isReplaced reports whether a voter is missing, and another node answers at its address, under any name.
// A node of its name at another address proves nothing, since the voter may only be cut off.
func (c *census) isReplaced(m Member) bool {
	return m.Started && c.isMissing(m) && slices.ContainsFunc(c.all, func(n Node) bool { return n.Addr == m.Addr })
}

// isGone reports whether a voter is known to run no more. A host name may have moved while its voter is only cut off,
// so an answer there is enough in just two cases. One of two voters is no majority by itself. And the successors of
// all voters would found a cluster anyway, if no learner had told them of this one.
func (c *census) isGone(m Member) bool {
	allReplaced := !slices.ContainsFunc(c.voters, func(x Member) bool { return !c.isReplaced(x) })
	return c.isReplaced(m) && (!m.Movable || len(c.voters) == 2 || allReplaced)
}

// lacksMajorityWithout reports whether the chosen voters are half or more, in either half of a joint configuration.
func (c *census) lacksMajorityWithout(chosen func(Member) bool) bool {
	lacks := func(votes func(Member) bool) bool {
		voters, out := 0, 0
		for _, m := range c.voters {
			if !votes(m) {
				continue
			}
			if voters++; chosen(m) {
				out++
			}
		}
		return out > 0 && 2*out >= voters
	}
	return lacks(func(m Member) bool { return m.Votes }) || lacks(func(m Member) bool { return m.Voted })
}

// obstacle returns why the clusters that some nodes know must not be replaced, or Agreed.
func obstacle(all []Node) (Reason, []string) {
	lives := func(n Node) bool { return n.Cluster != "" && censusOf(n.Cluster, all).mayLive() }
	if names := namesOf(all, lives); len(names) > 0 {
		return MayLive, names
	}
	if names := namesOf(all, func(n Node) bool { return n.Cluster != "" && n.Keys }); len(names) > 0 {
		return HoldsKeys, names
	}
	return Agreed, nil
}

// Contests reports whether a node that has dialed a lone founder belongs to another cluster that may live, or is
// a voter with stored keys. The founder's own cluster is then a second one.
func (n *Node) Contests(founder Node) bool {
	votes := slices.ContainsFunc(n.Members, func(m Member) bool { return m.ID == n.ID && m.Votes })
	return n.Cluster != "" && n.Cluster != founder.Cluster &&
		(votes && n.Keys || censusOf(n.Cluster, []Node{*n, founder}).mayLive())
}
