package voter

import (
	"bytes"
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"veche/host"
	"veche/internal/daemon/datadir"
	"veche/internal/daemon/server"
	"veche/internal/rules/founding/voterlist"
	"veche/internal/service"
	"veche/internal/service/api"
	"veche/internal/state/store"
	"veche/raft"
)

// A voter with --peers follows the rules of package voterlist:
//
//	survey.go   asks the other nodes
//	search.go   looks for a cluster while there is no leader
//	rejoin.go   joins that cluster as a new member
//	list.go     changes the members while there is one
//	tokens*.go  keep the tokens from falling
//	advice.go   has the advice for a time without a leader
//	reasons.go  describes what a change of the members waits for

// A listedProcess is what such a voter keeps from one of its members to the next.
type listedProcess struct {
	began  time.Time
	tokens knownTokens
	seeker voterlist.Seeker               // only for the present search
	left   atomic.Pointer[raft.ClusterID] // the cluster whose directory it has set aside last; may be nil

	advised atomic.Bool // it has logged advice that still holds

	mu      sync.Mutex           // guards: dialers
	dialers map[string]time.Time // when a member of a cluster has last dialed the empty voter, by its address
}

// A listedMember is what one of its members keeps.
type listedMember struct {
	hears    atomic.Int32  // see hearsAll
	met      chan struct{} // has a value after another node has connected
	foreign  chan string   // has the address of a member of another cluster that has dialed it
	surveyed chan struct{} // closed after the first questions to the others
	outlived atomic.Bool   // a node has answered that has not just started
	raising  atomic.Bool   // the tokens have to be raised
	revived  atomic.Bool   // they were raised, and older candidates have to queue again
	warning  atomic.Value  // the latest fixedText
	obstacle atomic.Value  // what the search waits for, in words

	holding atomic.Pointer[holding]           // nil until the store is read
	verdict atomic.Pointer[voterlist.Verdict] // the latest while there was no leader; may be nil
	plan    atomic.Pointer[voterlist.Plan]    // the latest while there was one; may be nil

	mu        sync.Mutex // guards: the rest
	contact   voterlist.Contact
	hasVoted  bool                             // since its start
	estranged time.Time                        // since when each plan has had Strangers; otherwise zero
	unheard   map[raft.NodeID]voterlist.Millis // since when the leader has never heard a member
}

// Which of Raft's messages a member takes. Raft would found a cluster with any empty founders, and would stop at the
// first refusal of an existing one. So an empty voter takes none until the rules have decided.
const (
	hearsAll = iota
	hearsNothing
	hearsFounders
)

// A holding is what would be lost with a member's store.
type holding struct {
	revision store.Revision
	keys     bool
	ttl      time.Duration // the longest
}

// ownPrefix begins the keys that the voters write themselves.
const ownPrefix = "/veche/"

// isListed reports whether this is a voter with --peers.
func (c *setup) isListed() bool { return c.Mode().ListedVoter() }

// list returns the sorted names in --peers.
func (c *setup) list() (names []string) {
	for _, p := range c.Config.Peers {
		names = append(names, p.Name)
	}
	slices.Sort(names)
	return names
}

// listedAddrs returns the addresses in --peers.
func (c *setup) listedAddrs() (addrs []string) {
	for _, p := range c.Config.Peers {
		addrs = append(addrs, p.Addr)
	}
	return addrs
}

func millis(d time.Duration) voterlist.Millis { return voterlist.Millis(d.Milliseconds()) }

func duration(ms voterlist.Millis) time.Duration { return time.Duration(ms) * time.Millisecond }

func (p *listedProcess) now() voterlist.Millis { return 1 + millis(time.Since(p.began)) }

// noteDialer records that a member of a cluster has dialed the empty voter, or answers after it has.
func (p *listedProcess) noteDialer(addr string) (isNew bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	_, known := p.dialers[addr]
	if known || len(p.dialers) < askedMax {
		p.dialers[addr] = time.Now()
	}
	return !known
}

// recentDialers returns the addresses of those that were noted lately.
func (p *listedProcess) recentDialers() (addrs []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for addr, at := range p.dialers {
		if time.Since(at) > dialerLasts {
			delete(p.dialers, addr)
		} else {
			addrs = append(addrs, addr)
		}
	}
	return addrs
}

func wake(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// filter returns a function that passes on the messages that the member hears.
func (l *listedMember) filter(receive func([]raft.Message)) func([]raft.Message) {
	ofACluster := func(m raft.Message) bool {
		pledged := m.Kind == raft.KindGreet && m.Greet.Standing == raft.Pledged ||
			m.Kind == raft.KindGreetReply && m.GreetReply.Standing == raft.Pledged
		return m.Cluster != raft.ClusterID{} && !pledged // that one names a list of founders
	}
	return func(all []raft.Message) {
		if hears := l.hears.Load(); hears == hearsAll || hears == hearsFounders && !slices.ContainsFunc(all, ofACluster) {
			receive(all)
		}
	}
}

// readHolding looks at the store. The status has the result, since it must not wait for the store.
func (m *member) readHolding() {
	h := holding{ttl: m.cfg.VoterTTL, keys: m.Host.Brief().Replaying && m.Host.Err() == nil}
	m.Host.View(func(sm host.StateMachine) {
		s := service.StoreOf(sm)
		h.revision, h.keys = s.Revision(), h.keys || s.Auth().Enabled
		for _, l := range s.Leases() {
			h.ttl = max(h.ttl, time.Duration(l.TTL)*time.Second)
		}
		_ = s.Scan([]byte{0}, []byte{0}, h.revision, func(kv *store.KeyValue) bool { // the present can be read
			h.keys = h.keys || kv.Lease == 0 && !bytes.HasPrefix(kv.Key, []byte(ownPrefix))
			return !h.keys
		})
	})
	m.listed.holding.Store(&h)
}

// List returns what the status says of a listed voter, or nil for any other server.
func (n *node) List() *api.ListReport {
	if !n.m.cfg.isListed() {
		return nil
	}
	return n.m.listReport()
}

func (m *member) listReport() *api.ListReport {
	c := m.cfg
	_, highest := c.listed.tokens.read()
	r := &api.ListReport{Names: c.list(), Token: api.ID(server.TokenID(c.ClusterToken)), Keys: true}
	if h := m.listed.holding.Load(); h != nil {
		r.Keys, r.TTLMS, highest = h.keys, h.ttl.Milliseconds(), max(highest, h.revision)
	}
	if p := m.listed.plan.Load(); p != nil && m.Host.Brief().Leader != 0 {
		r.Change = c.planText(p)
	}
	if m.isUnopened() {
		r.Began = int64(datadir.DateOf(c.listed.began))
	}
	r.Highest, r.Unready = int64(highest), cmp.Or(m.Obstacle(), m.unready())
	return r
}

// Brief counts no listed voter as a learner, since it serves its steward without a vote too.
func (n *node) Brief() host.Brief {
	b := n.Node.Brief()
	b.Learner = b.Learner && !n.listed
	return b
}
