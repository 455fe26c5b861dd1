package service

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"veche/host"
	"veche/internal/state/store"
	"veche/raft"
)

type hastyProtocol struct{ textProtocol }

func (hastyProtocol) RequiresLeader(context.Context) bool { return true }

// waitingNode holds commands while there is no leader, as a host does.
type waitingNode struct {
	*fakeNode
	elected chan struct{}
}

func (n waitingNode) Propose(ctx context.Context, command []byte) (host.Result, error) {
	select {
	case <-n.elected:
		return n.fakeNode.Propose(ctx, command)
	case <-ctx.Done():
		return host.Result{}, host.ErrNoLeader
	}
}

// loseLeader returns a service with the default timeout that has no leader for the given time.
func loseLeader(t *testing.T, electionMax, outage time.Duration) *Service {
	s, n := newService(t)
	node := waitingNode{n, make(chan struct{})}
	s.cfg.Node, s.cfg.Protocol, s.cfg.LeaderWait, s.cfg.ElectionMax = node, hastyProtocol{}, 0, raft.Duration(electionMax)
	n.leader.Store(0)
	s.CheckLeader()
	go func() {
		checks, over := time.Tick(100*time.Millisecond), time.After(outage)
		for {
			select {
			case <-checks:
			case <-over:
				n.leader.Store(2)
				close(node.elected)
			case <-t.Context().Done():
				return
			}
			s.CheckLeader()
		}
	}()
	return s
}

func TestOutage_WritesAndStreamsOutlastABreak(t *testing.T) {
	for _, x := range []struct {
		electionMax, outage time.Duration
		brief, long         bool
	}{
		{300 * time.Millisecond, 900 * time.Millisecond, false, false},
		{300 * time.Millisecond, 1500 * time.Millisecond, true, false},
		{300 * time.Millisecond, 3900 * time.Millisecond, true, false},
		{300 * time.Millisecond, 4200 * time.Millisecond, true, true},
		{2 * time.Second, 5900 * time.Millisecond, false, false},
		{2 * time.Second, 6200 * time.Millisecond, true, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := loseLeader(t, x.electionMax, x.outage)
			brief, long := s.LeaderLost()
			over := time.After(x.outage + time.Second)
			_, _, err := s.Put(t.Context(), &store.Put{Key: []byte("a")})
			<-over
			if (brief.Err() != nil) != x.brief || (long.Err() != nil) != x.long || (err != nil) != x.long {
				t.Errorf("%+v: the alarms are %v and %v, and a put ends in %v", x, brief.Err(), long.Err(), err)
			}
			if brief, long = s.LeaderLost(); brief.Err() != nil || long.Err() != nil {
				t.Errorf("%+v: an alarm outlasts the outage", x)
			}
		})
	}
}

// Goal: an election timeout that has grown keeps writes waiting for longer, but no renewals.
func TestOutage_GrownTimeoutKeepsNoRenewals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := loseLeader(t, 300*time.Millisecond, time.Minute)
		s.cfg.Node.(waitingNode).grown.Store(int64(2 * time.Second))
		brief, long := s.LeaderLost()
		if <-time.After(5 * time.Second); brief.Err() == nil || long.Err() != nil {
			t.Errorf("the alarms are %v and %v", brief.Err(), long.Err())
		}
	})
}

func TestOutage_OnlyAFailOverIsHiddenFromWhoRequiresALeader(t *testing.T) {
	for _, x := range []struct {
		outage, asked, answered time.Duration
		want                    error
	}{
		{10 * time.Millisecond, 0, 10 * time.Millisecond, nil},
		{time.Minute, 0, electionGrace, host.ErrNoLeader},
		{time.Minute, electionGrace, electionGrace, host.ErrNoLeader},
		{time.Second, 2 * time.Second, 2 * time.Second, nil},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, begin := loseLeader(t, 300*time.Millisecond, x.outage), time.Now()
			<-time.After(x.asked)
			if err := s.RequireLeader(t.Context()); err != x.want || time.Since(begin) != x.answered {
				t.Errorf("%+v: %v after %v", x, err, time.Since(begin))
			}
		})
	}
}

// Goal: a client that has not canceled is not told so, since it would not try another member.
// Method: the wait for a leader ends before the request has reached the host, which then reports only its context.
func TestOutage_IsNoCancellation(t *testing.T) {
	for _, format := range []string{"%w", "%w: nothing was done"} {
		synctest.Test(t, func(t *testing.T) {
			s := loseLeader(t, 300*time.Millisecond, time.Hour)
			err := s.runRequest(t.Context(), false, func(ctx context.Context) error {
				if <-ctx.Done(); ctx.Err() != context.Canceled {
					t.Errorf("the request was not given up: %v", ctx.Err())
				}
				return fmt.Errorf(format, ctx.Err())
			})
			if err != ErrTimeout {
				t.Errorf("%q gives %v", format, err)
			}
		})
	}
}

// Goal: a request that has found no leader just before an election has ended leaves no outage behind.
func TestOutage_IsNotBegunLate(t *testing.T) {
	s, n := newService(t)
	n.leader.Store(2)
	s.CheckLeader()
	_, over := s.noteOutage()
	select {
	case <-over:
	default:
		t.Error("the next election would count as a long outage")
	}
}
