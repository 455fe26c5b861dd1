package peerguard

import (
	"context"
	"slices"
	"sync"
	"time"

	"veche/internal/daemon/cli/view"
	"veche/internal/rules/trust"
	"veche/internal/service/api"
	"veche/raft"
)

// A survey dials all members. It shows which certificate answers at the address of each, and which
// members were added while this one was away: their leader may be one of them.

// eventually reports whether a condition holds, now or after what a survey finds within surveyWait.
func (g *Guard) eventually(holds func() bool) bool {
	if holds() {
		return true
	}
	poll := time.NewTicker(surveyPoll)
	defer poll.Stop()
	late := time.After(surveyWait)
	for done := g.beginSurvey(); ; {
		select {
		case <-done:
			return holds()
		case <-late:
			return holds()
		case <-g.ctx.Done():
			return false
		case <-poll.C:
		}
		if holds() {
			return true
		}
		if done == nil {
			done = g.beginSurvey()
		}
	}
}

// completeSubjects begins a survey if users are enabled and no certificate of some member is known.
// The first one at a member's address is believed, so it should be seen while the member runs.
func (g *Guard) completeSubjects() {
	c := g.cluster(withoutRemoved)
	if c.HasUsers() && slices.ContainsFunc(c.Members, func(m trust.Member) bool { return m.Started && m.Subject == "" && m.ID != g.cfg.Self }) {
		g.beginSurvey()
	}
}

// beginSurvey returns a channel that is closed at the end of a new survey, or nil if none may begin yet.
func (g *Guard) beginSurvey() <-chan struct{} {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.surveying || time.Now().Before(g.nextSurvey) || g.ctx.Err() != nil {
		return nil
	}
	g.surveying = true
	done := make(chan struct{})
	g.tasks.Go(func() {
		defer close(done)
		g.survey()
		g.mu.Lock()
		defer g.mu.Unlock()
		g.surveying, g.nextSurvey = false, time.Now().Add(surveyPause)
	})
	return done
}

// survey asks each member once, including those that the answers name.
func (g *Guard) survey() {
	ctx, cancel := context.WithTimeout(api.WithPeerDialer(g.ctx, g.Dial), surveyMax)
	defer cancel()
	var asked sync.Map
	var asking sync.WaitGroup
	var askAll func()
	askAll = func() {
		for _, m := range g.cluster(withRemoved).Members {
			if m.ID == g.cfg.Self || m.Addr == "" {
				continue
			}
			if _, again := asked.LoadOrStore(m.ID, true); again {
				continue
			}
			asking.Go(func() {
				if r, err := view.FetchReport(ctx, api.AtPeerPort(m.Addr)); err == nil {
					g.heard(r)
					askAll()
				}
			})
		}
	}
	askAll()
	asking.Wait()
}

// heard notes the members that another one reports, if its log may be newer.
func (g *Guard) heard(r *api.StatusReport) {
	s := g.cfg.Status()
	if r.Term <= uint64(s.Term) && r.Commit <= uint64(s.Commit) && r.LastIndex <= uint64(s.LastIndex) {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, m := range r.Members {
		if known := g.members[raft.NodeID(m.ID)]; known == nil && len(g.members) < membersMax || known != nil && !known.configured {
			g.keep(trust.Member{ID: raft.NodeID(m.ID), Name: m.Name, Addr: m.Peer, Started: m.Started})
		}
	}
}
