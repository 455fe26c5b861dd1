package voter

import (
	"context"
	"slices"
	"time"

	"veche/host"
	"veche/internal/rules/founding/successor"
	"veche/internal/rules/founding/voterlist"
	"veche/internal/service"
	"veche/internal/state/store"
)

// passTokens reports whether the cluster has passed all tokens that may have been given out, before ctx has ended.
func (n *node) passTokens(ctx context.Context) bool {
	if !n.passKnownTokens(ctx) {
		return false
	}
	date := n.m.restartDate(ctx)
	return date == 0 || n.passKnownTokens(ctx) && n.passDate(ctx, date) // the answers may have told of further tokens
}

// restartDate asks the listed voters for the result of successor.RestartDate. The cluster must have a leader.
func (m *member) restartDate(ctx context.Context) successor.Date {
	if m.listed.outlived.Load() {
		return 0
	}
	listed := m.cfg.listedAddrs()
	others := slices.DeleteFunc(slices.Clone(listed), func(addr string) bool { return addr == m.cfg.PeerAddr("") })
	dateOf := func(nodes []voterlist.Node) successor.Date {
		var began []successor.Date
		if len(others) < len(listed) {
			began = append(began, successor.Date(m.listReport().Began))
		}
		for _, n := range nodes {
			began = append(began, successor.Date(n.Began))
		}
		return successor.RestartDate(began, len(listed))
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	return dateOf(m.askNodes(ctx, others, membersAskMax, func(nodes []voterlist.Node) bool {
		enough := m.listed.outlived.Load() || dateOf(nodes) != 0
		if enough {
			time.AfterFunc(datesAskMax, cancel)
		}
		return enough
	}))
}

// passDate raises the revision to a date, or waits for the voter that does. It reports whether ctx has lasted.
// It waits for no term of a store, since all candidates are stopped before they return from one.
func (n *node) passDate(ctx context.Context, date successor.Date) bool {
	var claimAt time.Time
	var awaited successor.Revival
	for failures := 0; ctx.Err() == nil; {
		var revision store.Revision
		var last successor.Revival
		err := n.LiveNode.Read(ctx, func(sm host.StateMachine) {
			revision, last = service.StoreOf(sm).Revision(), successor.RevivalOf(service.StoreOf(sm))
		})
		switch {
		case err != nil:
		case revision >= store.Revision(date):
			return true
		case last.Target > revision && last != awaited: // another voter is at it, unless it has failed
			awaited, claimAt = last, time.Now().Add(2*raiseMax)
		case time.Now().After(claimAt):
			if err = n.raise(ctx, last, revision, 0, date); err == nil {
				continue
			}
			if failures++; failures == raiseTries {
				n.m.Log.Warn("the tokens cannot be raised to the date, so they fall if the candidates have used a "+
					"store since these voters last ran; if so, restart all voters", "err", err)
				return ctx.Err() == nil
			}
		}
		select {
		case <-time.After(rejoinPause):
		case <-ctx.Done():
		}
	}
	return false
}
