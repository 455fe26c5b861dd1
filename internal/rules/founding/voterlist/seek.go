package voterlist

import (
	"cmp"
	"slices"
)

// An Action is what a node without a leader does next.
type Action uint8

// The actions.
const (
	Wait    Action = iota // ask again
	Join                  // find its place under the Leader; see package comeback
	Found                 // take part in a founding
	Abandon               // set its files aside, since its cluster is dead
)

// A Verdict is an Action with its reason.
type Verdict struct {
	Action Action
	Leader *Node // with Join
	Reason Reason
	Names  []string
}

// A Survey is what a node has found out in one round of questions. It asks the nodes on its list, those that have
// dialed it, and the members that any of them names.
type Survey struct {
	Own     Node
	Others  []Node
	Listed  []string // the addresses on its list
	Rested  bool     // it has listened for long enough that a cluster would have dialed it
	Dialed  bool     // a member of a cluster has dialed it lately, and is not among the Others
	Claimed bool     // its directory records such a dial, as that of a list of one does
}

// A Seeker is a node that knows no leader. The zero value has just lost it, or has just started.
type Seeker struct {
	since Millis // its first survey
	dead  Millis // since when each survey that has found a cluster has found it dead, or 0
	quiet Millis // when the terms of that cluster are over, also if its survivors vanish before
}

// Next returns what to do after a Survey.
func (s *Seeker) Next(now Millis, v Survey) Verdict {
	s.since = cmp.Or(s.since, now)
	strangers := v.dropStrangers()
	all := append([]Node{v.Own}, v.Others...)
	survivors := namesOf(all, func(n Node) bool { return n.Cluster != "" })
	why, names := obstacle(all)
	if len(survivors) > 0 {
		s.noteCluster(now, all, why != MayLive)
	}
	switch verdict, found := v.join(now - s.since); {
	case found:
		return verdict
	case why == MayLive && v.Own.Stray():
		return Verdict{Reason: NoNameShared}
	case why != Agreed:
		return Verdict{Reason: why, Names: names}
	}
	// A survivor keeps its directory until a founding can follow, with whichever list.
	complete := func(n Node) bool { why, _ := lacking(n.List, all, nil); return n.List != nil && why == Agreed }
	if v.Own.Cluster != "" && slices.ContainsFunc(all, complete) {
		if now < s.quiet {
			return Verdict{Reason: Outwaiting}
		}
		return Verdict{Action: Abandon}
	}
	switch why, names := lacking(v.Own.List, all, strangers); {
	case why != Agreed:
		return Verdict{Reason: why, Names: names}
	case len(survivors) > 0, now < s.quiet:
		return Verdict{Reason: Outwaiting, Names: survivors}
	case v.Dialed, v.Claimed && s.dead == 0 && len(v.Others) == 0:
		return Verdict{Reason: Dialed}
	case !v.Rested, v.Own.Omitted():
		return Verdict{Reason: Listening}
	}
	return Verdict{Action: Found}
}

// noteCluster records that some nodes know a cluster. Its terms end within a TTL of its death.
// A quarter more is a margin for the drift between the clocks.
func (s *Seeker) noteCluster(now Millis, all []Node, dead bool) {
	if s.dead = cmp.Or(s.dead, now); !dead {
		s.dead = 0
	}
	longest := slices.MaxFunc(all, func(a, b Node) int { return cmp.Compare(a.TTL, b.TTL) }).TTL
	s.quiet = max(s.quiet, cmp.Or(s.dead, now)+longest/4*5)
}

// dropStrangers takes the nodes of other applications out of the survey, and returns their names.
func (v *Survey) dropStrangers() []string {
	all := v.Others
	strange := func(n Node) bool {
		if n.Cluster == "" {
			return n.Kind != Fixed && n.Token != v.Own.Token
		}
		tells := func(o Node) bool { return o.Cluster == n.Cluster && o.Kind != Fixed }
		agrees := func(o Node) bool { return tells(o) && o.Token == v.Own.Token }
		return n.Cluster != v.Own.Cluster && slices.ContainsFunc(all, tells) && !slices.ContainsFunc(all, agrees)
	}
	v.Others = slices.DeleteFunc(slices.Clone(all), strange)
	return namesOf(all, strange)
}

// join looks for a leader that the node is to follow. It has been without one for some time.
func (v *Survey) join(leaderless Millis) (verdict Verdict, found bool) {
	own := &v.Own
	onList := func(cluster string) bool {
		return slices.ContainsFunc(v.Others, func(n Node) bool {
			return n.Cluster == cluster && slices.Contains(v.Listed, n.Addr)
		})
	}
	for k := range v.Others {
		leader := &v.Others[k]
		inIt := func(n Node) bool { return n.Cluster == leader.Cluster }
		seated := slices.ContainsFunc(leader.Members, func(m Member) bool { return m.Name == own.Name })
		switch joins := (Verdict{Action: Join, Leader: leader}); {
		case !leader.Leads:
		case leader.Cluster == own.Cluster && leader.Commit < own.Commit: // the leader's directory may be an old copy
		case onList(leader.Cluster) && v.listHasLeftFor(leader.Cluster):
			return joins, true
		case own.Stray(): // only a cluster on its list counts
		case leader.Cluster == own.Cluster:
			verdict, found = joins, true
		case own.Led, verdict.Action == Join:
		case seated:
			verdict, found = joins, true
		case !onList(leader.Cluster): // that cluster has only dialed the node's address
		case !slices.ContainsFunc(v.Others, func(n Node) bool { return inIt(n) && n.Kind != Fixed }):
			verdict, found = Verdict{Reason: NoLists, Names: namesOf(v.Others, inIt)}, true
		case own.Cluster != "" && leaderless < SilentAfter: // its own cluster may only be electing
			verdict, found = Verdict{Reason: Listening}, true
		case own.Keys && !related(own.Cluster, leader.Cluster):
			verdict, found = Verdict{Reason: HoldsKeys, Names: []string{own.Name}}, true
		default:
			verdict, found = joins, true
		}
	}
	return verdict, found
}

// listHasLeftFor reports whether the node's list omits it, and all its fellow members on that list answer from
// a cluster.
func (v *Survey) listHasLeftFor(cluster string) bool {
	return v.Own.Omitted() && !slices.ContainsFunc(v.Own.Members, func(m Member) bool {
		there := func(n Node) bool { return n.Name == m.Name && n.Cluster == cluster }
		return slices.Contains(v.Own.List, m.Name) && !slices.ContainsFunc(v.Others, there)
	})
}

// related reports whether one cluster was restored or recovered from another; see successor.Inherit.
func related(a, b string) bool { return len(a) >= 16 && len(b) >= 16 && a[8:16] == b[8:16] }

// obstacle returns why the clusters that some nodes know must not be replaced, or Agreed.
func obstacle(all []Node) (Reason, []string) {
	if names := namesOf(all, func(n Node) bool { return n.Cluster != "" && mayLive(n.Cluster, all) }); len(names) > 0 {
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
		(votes && n.Keys || mayLive(n.Cluster, []Node{*n, founder}))
}

// mayLive reports whether a cluster may get a majority. It cannot once half of its voters answer without their
// directories. A node at another address proves nothing, since the voter of that name may only be cut off.
func mayLive(cluster string, all []Node) bool {
	survivors := slices.DeleteFunc(slices.Clone(all), func(n Node) bool { return n.Cluster != cluster })
	if slices.ContainsFunc(survivors, func(n Node) bool { return n.Led }) {
		return true
	}
	newest := slices.MaxFunc(survivors, func(a, b Node) int { return cmp.Compare(a.Commit, b.Commit) })
	lost := func(votes func(Member) bool) bool {
		voters, gone := 0, 0
		for _, m := range newest.Members {
			if !votes(m) {
				continue
			}
			inItsPlace := func(n Node) bool { return n.Name == m.Name && n.Addr == m.Addr && !n.is(cluster, m) }
			if voters++; m.Started && slices.ContainsFunc(all, inItsPlace) {
				gone++
			}
		}
		return gone > 0 && 2*gone >= voters
	}
	return !lost(func(m Member) bool { return m.Votes }) && !lost(func(m Member) bool { return m.Voted })
}

// lacking returns which nodes of a list do not run with it, and why. strangers have another cluster token.
func lacking(list []string, all []Node, strangers []string) (Reason, []string) {
	faults := faults{}
	for _, name := range list {
		switch at := slices.IndexFunc(all, func(n Node) bool { return n.Name == name }); {
		case at < 0 && slices.Contains(strangers, name):
			faults.add(OtherToken, name)
		case at < 0:
			faults.add(Absent, name)
		case !slices.Equal(all[at].List, list):
			faults.add(OtherList, name)
		}
	}
	return faults.first(OtherToken, Absent, OtherList)
}

// faults are the names that each reason is about.
type faults map[Reason][]string

func (f faults) add(why Reason, name string) { f[why] = append(f[why], name) }

// first returns the first of some reasons that has names, or Agreed.
func (f faults) first(reasons ...Reason) (Reason, []string) {
	for _, why := range reasons {
		if len(f[why]) > 0 {
			return why, slices.Sorted(slices.Values(f[why]))
		}
	}
	return Agreed, nil
}

// namesOf returns the sorted names of the chosen nodes.
func namesOf(all []Node, chosen func(Node) bool) (names []string) {
	for _, n := range all {
		if chosen(n) {
			names = append(names, n.Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
