package voter

import (
	"context"
	"slices"
	"time"

	"veche/internal/daemon"
	"veche/internal/rules/founding"
	"veche/internal/rules/founding/rejoin"
	"veche/internal/rules/founding/voterlist"
	"veche/internal/sys/endpoint"
	"veche/raft"
)

// Raft cannot always tell a listed voter that its directory is outdated, since the members that the directory names
// may all have been replaced. So a voter without a leader asks the other nodes.

// A search is the attempt of one directory to find its place in a cluster.
type search struct {
	m      *member
	first  bool // the member takes writes only after this survey, in which it may hear of larger tokens
	seat   rejoin.Voter
	others []voterlist.Node // the latest answers

	hindered  time.Time // when a founding was last out of the question
	unreached time.Time // since when a leader that has this voter's seat has answered in vain; otherwise zero
	told      string    // what it waits for
	warnAt    time.Time // when that is logged next
}

func newSearch(m *member) *search {
	return &search{m: m, seat: rejoin.Voter{Name: m.cfg.Name, TTL: millis(m.cfg.VoterTTL), ID: m.Self}}
}

// watch returns true once the running member is to make way for another one, and false when ctx ends.
// It tells whether each look has shown a cluster that lacks this directory.
func (s *search) watch(ctx context.Context, tell func(outdated bool)) bool {
	m := s.m
	if own := m.ownNode(); own.HasForeignList() {
		return true
	}
	s.first = true
	for pause := rejoinPause; ; pause = min(2*pause, rejoinPauseMax) {
		changed, met, serves := m.Host.Changed(), m.listed.met, m.serves()
		if serves {
			tell(false)
			m.cfg.listed.seeker, s.unreached = voterlist.Seeker{}, time.Time{}
			s.advise("")
		}
		// A voter that its list omits keeps asking, since that list may belong to another cluster.
		if s.first || !serves || m.cfg.Omitted != "" && !m.Host.Brief().Learner {
			first := s.first
			if s.look(ctx, tell) {
				return ctx.Err() == nil
			} else if first {
				close(m.listed.surveyed)
			}
		} else {
			select {
			case <-changed:
			case <-met:
			case <-ctx.Done():
			}
			pause, met = rejoinPauseMax, nil // an election needs no questions
		}
		if left := s.restLeft(); left > 0 {
			pause = min(pause, left)
		}
		select {
		case <-time.After(pause):
		case <-met:
			pause = rejoinPause / 2
		case <-ctx.Done():
			return false
		}
	}
}

// serves reports whether the member has a leader, and no reason to take its cluster for one that was replaced.
func (m *member) serves() bool { return m.Host.Brief().Leader != 0 && !m.listed.raising.Load() }

// look asks the others once, and reports whether the running member is to make way.
func (s *search) look(ctx context.Context, tell func(outdated bool)) bool {
	m, hears := s.m, &s.m.listed.hears
	m.readHolding()
	verdict, step := s.ask(ctx)
	if verdict.Action == voterlist.Found {
		hears.CompareAndSwap(hearsNothing, hearsFounders)
	} else {
		hears.CompareAndSwap(hearsFounders, hearsNothing)
	}
	switch own := m.ownNode(); {
	case verdict.Action == voterlist.Join && step.Action == rejoin.Stay:
		hears.Store(hearsAll)
		tell(false)
		s.awaitLeader(verdict.Leader, own.Led)
	case verdict.Action == voterlist.Join:
		return !own.Led || own.Cluster != verdict.Leader.Cluster
	case verdict.Action == voterlist.Abandon:
		return true
	case verdict.Action == voterlist.Found && m.cfg.Decision.Action == founding.AwaitCluster:
		return true // this member was not started to found a cluster alone
	case own.Led:
		tell(false)
	default:
		tell(s.isOutdated(&own))
		s.explain(verdict, &own)
	}
	return false
}

// ask asks the other nodes, and returns what to do. The step goes with voterlist.Join.
func (s *search) ask(ctx context.Context) (verdict voterlist.Verdict, step rejoin.Step) {
	m, c := s.m, s.m.cfg
	v := voterlist.Survey{Listed: c.listedAddrs(), Rested: s.restLeft() <= 0, Claimed: c.Claimed()}
	s.survey(ctx, slices.Concat(v.Listed, c.listed.recentDialers(), addrsIn(m.ownNode())))
	for _, addr := range c.listed.recentDialers() {
		if slices.ContainsFunc(s.others, func(n voterlist.Node) bool { return n.Addr == addr }) {
			c.listed.noteDialer(addr)
		} else {
			v.Dialed = true
		}
	}
	v.Own, v.Others = m.ownNode(), s.others
	if h := m.listed.holding.Load(); h != nil {
		v.Revision = int64(h.revision)
	}
	v.Own.Led = v.Own.Led && m.serves()
	verdict = c.listed.seeker.Next(c.listed.now(), v)
	if m.listed.verdict.Store(&verdict); verdict.Action != voterlist.Found {
		s.hindered = time.Now()
	} else if time.Since(s.hindered) > daemon.RestFar+rejoinWarnAfter {
		m.listed.verdict.Store(nil) // Raft knows whom the founding still waits for
	}
	if verdict.Action != voterlist.Join {
		return verdict, step
	}
	s.seat.Cluster, s.seat.Pledged = v.Own.Cluster, m.Host.Status().Standing == raft.Pledged
	if step = s.seat.Next(c.listed.now(), s.reportOf(verdict.Leader)); verdict.Leader.Changing {
		return voterlist.Verdict{Reason: voterlist.Listening}, step // its configuration may be rolled back
	}
	return verdict, step
}

// survey asks the nodes at some addresses. Unless one of them leads, it goes on to the members that they name.
func (s *search) survey(ctx context.Context, addrs []string) {
	led := func(nodes []voterlist.Node) bool {
		return slices.ContainsFunc(nodes, func(n voterlist.Node) bool { return n.Leads })
	}
	most, enough := membersAskMax, led
	if s.first {
		s.first, most, enough = false, min(max(rejoinAskMax, s.m.cfg.VoterTTL), most), nil
	}
	asked := []string{s.m.cfg.PeerAddr("")}
	for s.others = nil; len(addrs) > 0 && len(asked) < askedMax && !led(s.others); {
		slices.Sort(addrs)
		addrs = slices.DeleteFunc(slices.Compact(addrs), func(addr string) bool { return slices.Contains(asked, addr) })
		answers := s.m.askNodes(ctx, addrs, most, enough)
		asked, addrs, s.others = append(asked, addrs...), addrsIn(answers...), append(s.others, answers...)
	}
}

func addrsIn(nodes ...voterlist.Node) (addrs []string) {
	for _, n := range nodes {
		for _, x := range n.Members {
			addrs = append(addrs, x.Addr)
		}
	}
	return addrs
}

func (s *search) reportOf(leader *voterlist.Node) *rejoin.Report {
	report := &rejoin.Report{Cluster: leader.Cluster, Term: leader.Term, Election: leader.Election}
	for _, x := range leader.Members {
		report.Members = append(report.Members, rejoin.Member{
			ID: x.ID, Name: x.Name, Learner: !x.Votes, Started: x.Started,
			Here: endpoint.Overlap(x.Addr, s.m.cfg.PeerAddr("")), Silence: x.Silence,
		})
	}
	return report
}

// restLeft returns for how much longer the voter listens before it takes part in a founding. Beyond one machine, that
// also outlasts the terms of a cluster whose voters were all recreated at once, unless their TTL is long.
func (s *search) restLeft() time.Duration {
	c := s.m.cfg
	return min(c.DialRest(), max(daemon.RestNearby, c.VoterTTL)) - time.Since(c.listed.began)
}

// isOutdated reports whether another node has a cluster that lacks this directory.
func (s *search) isOutdated(own *voterlist.Node) bool {
	pledged := s.m.Host.Status().Standing == raft.Pledged
	return slices.ContainsFunc(s.others, func(n voterlist.Node) bool {
		known := slices.ContainsFunc(n.Members, func(x voterlist.Member) bool { return x.ID == own.ID })
		return n.Cluster != "" && (!known && n.Commit > own.Commit || n.Cluster != own.Cluster && !pledged)
	})
}

// explain reports what the voter waits for. The host logs an ordinary outage, and absent founders.
func (s *search) explain(v voterlist.Verdict, own *voterlist.Node) {
	text := s.m.cfg.verdictText(&v, s.seat.Refused || s.isOutdated(own))
	if v.Reason == voterlist.Absent && own.Cluster == "" {
		text = ""
	}
	s.unreached = time.Time{}
	s.advise(text)
}

// awaitLeader is explain while the voter has only to be reached by its leader.
func (s *search) awaitLeader(leader *voterlist.Node, reached bool) {
	heard := slices.ContainsFunc(leader.Members, func(x voterlist.Member) bool {
		return x.ID == s.m.Self && x.Silence != rejoin.Never && x.Silence < voterlist.SilentAfter
	})
	if reached || heard || s.unreached.IsZero() {
		s.unreached = time.Now()
	}
	if time.Since(s.unreached) < rejoinWarnAfter {
		s.advise("")
	} else {
		s.advise(s.m.cfg.unreachedText(leader))
	}
}

// advise makes a text the obstacle, and logs it once it has lasted.
func (s *search) advise(text string) {
	if s.m.listed.obstacle.Store(text); text == "" {
		s.m.cfg.listed.advised.Store(false)
	}
	if text != s.told {
		s.told, s.warnAt = text, time.Now().Add(rejoinWarnAfter)
	} else if text != "" && time.Now().After(s.warnAt) {
		s.warnAt = time.Now().Add(rejoinWarnEvery)
		s.m.cfg.listed.advised.Store(true)
		s.m.Log.Error(text, "dir", s.m.cfg.DataDir)
	}
}
