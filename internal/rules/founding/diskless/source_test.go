package diskless

import (
	"strings"

	"veche/raft"
)

const present Time = 60_000

var (
	abc     = letters("abc")
	cluster = raft.ClusterID{1}
)

// trusting is a Source that has nothing against any candidate.
type trusting struct {
	*Node
	expects, findsNoCluster bool
}

func (trusting) News() News                 { return News{} }
func (trusting) Describe(Time, *Status)     {}
func (trusting) Observed(Time)              {}
func (s trusting) NextID() CandidateID      { return s.ID + 1 }
func (trusting) Policy() Policy             { return Policy{Size: 3} }
func (trusting) Admits(*Report) bool        { return true }
func (s trusting) Expects(Time) bool        { return s.expects }
func (s trusting) FindsNoCluster(Time) bool { return s.findsNoCluster }

func (s trusting) Readiness(now Time) (State, string) {
	if !s.Led(now) {
		return Starting, "there is no leader"
	}
	return Ready, ""
}

func (n *Node) evidence() *trusting { return n.source.(*trusting) }

func (n *Node) hear(now Time, c *Status) { n.Accept(now, c, true) }

// nodeAt returns a candidate with that Source. Its CandidateID is 1 more than id once it is a guest.
func nodeAt(addr string, id uint64) *Node {
	s := &trusting{}
	s.Node = NewNode(Settings{}, s, CandidateID(id), 1)
	s.Addr = addr
	return s.Node
}

func letters(s string) []string { return strings.Split(s, "") }

// configOf returns a configuration of the voters 11, 21 and so on, at some addresses.
func configOf(addrs ...string) (c raft.Configuration) {
	for k, addr := range addrs {
		id := raft.NodeID(10*k + 11)
		c.Members, c.Voters = append(c.Members, raft.Member{ID: id, PeerAddr: addr}), append(c.Voters, id)
	}
	return c
}

// leaderOf returns the Status of the leader 31 of a configuration.
func leaderOf(index raft.Index, c raft.Configuration) *Status {
	v := View{Cluster: cluster, Term: 1, Index: index, Leader: 31, Config: c, Revision: 1000, Size: 3}
	return &Status{Answer: Answer{ID: 31, Live: true}, Addr: c.Members[2].PeerAddr, View: v, Leads: true, Revision: 1000}
}

// voterAt returns the voter with an id of configOf(abc...), which follows the leader.
func voterAt(addr string, id uint64) *Node {
	n := nodeAt(addr, id-1)
	n.Ended(1, false)
	n.hear(1, leaderOf(5, configOf(abc...)))
	n.Observe(1, follower(raft.NodeID(id), configOf(abc...), 5))
	return n
}

func follower(id raft.NodeID, c raft.Configuration, index raft.Index) Local {
	return Local{Status: raft.Status{Self: id, Cluster: cluster, Term: 1, Leader: 31, Config: c, ConfigIndex: index,
		Commit: 5}, Opened: true}
}

// leading returns the leader 31 at a time. The other voters have last answered at some times.
func leading(n *Node, now Time, answered ...Time) *Node {
	if n == nil {
		n = voterAt("c", 31)
	}
	m := follower(31, configOf(abc...), 5)
	m.Role, m.Confirmed, m.At = raft.Leader, true, raft.Time(now)*raft.Time(raft.Millisecond)
	for k, at := range answered {
		m.Peers = append(m.Peers, raft.PeerStatus{ID: raft.NodeID(10*k + 11),
			LastContact: raft.Time(at) * raft.Time(raft.Millisecond)})
	}
	n.Observe(now, m)
	return n
}

// presides has the candidate at a lead some members, which have just answered.
// The last ones are learners that have caught up.
func presides(n *Node, now Time, members string, learners int) *Node {
	c := configOf(letters(members)...)
	c.Voters, c.Learners = c.Voters[:len(members)-learners], c.Voters[len(members)-learners:]
	for k := range c.Members {
		c.Members[k].Level = raft.LevelJoint
	}
	m := follower(11, c, 5)
	m.Term, m.Leader, m.Role, m.Confirmed, m.At = 2, 11, raft.Leader, true, raft.Time(now)*raft.Time(raft.Millisecond)
	for _, x := range c.Members[1:] {
		m.Peers = append(m.Peers, raft.PeerStatus{ID: x.ID, LastContact: m.At, CaughtUp: true})
	}
	n.Observe(now, m)
	return n
}

// statusAt returns the Status of a follower that cannot vote yet.
// Its CandidateID is the id that its address has in configOf.
func statusAt(addr string, w DesiredRole) *Status {
	return &Status{Answer: Answer{ID: CandidateID(addr[0]-'a')*10 + 11}, Addr: addr, DesiredRole: w, Guest: true,
		View: View{Cluster: cluster, Term: 1}}
}
