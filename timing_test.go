package veche

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"veche/host"
	"veche/internal/dev/testenv"
	"veche/raft"
)

func (c *contest) jobsBegun() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.tokens)
}

// With no setting, one job lasts at any distance, every member can write and read, and the
// timeout is the usual one again when the members are near.
func TestLead_OneJobAtAnyDistance(t *testing.T) {
	for _, ms := range []time.Duration{1, 70, 160, 320} {
		trip := ms * time.Millisecond
		t.Run(trip.String(), func(t *testing.T) {
			random := rand.New(rand.NewPCG(testenv.Seed(t), 2))
			bed.Virtual(t, "a b c", func(t *testing.T, w *cluster) {
				w.SetLatency(trip / 2)
				c := newContest(w, Config{})
				jitter := func(d time.Duration) { // by a quarter either way
					for end := time.Now().Add(d); time.Now().Before(end); <-time.After(170 * time.Millisecond) {
						w.SetLatency(time.Duration(float64(trip/2) * (0.75 + random.Float64()/2)))
					}
				}
				jitter(10 * time.Second)
				jobs, leader := c.jobsBegun(), c.valid()
				if jitter(time.Minute); !testing.Short() {
					jitter(9 * time.Minute)
				}
				if len(leader) != 1 || c.jobsBegun() != jobs || len(c.valid()) != 1 {
					t.Fatalf("%v was valid after 10 s, and %d further jobs began", leader, c.jobsBegun()-jobs)
				}
				ctx, cancel := context.WithTimeout(t.Context(), 20*trip+time.Second)
				defer cancel()
				for name, n := range w.Nodes {
					if _, err := n.Propose(ctx, nil); err != nil || n.Read(ctx, func() {}) != nil || n.Leader() != leader[0] {
						t.Fatalf("%s names the leader %q; Propose: %v; time: %v", name, n.Leader(), err, ctx.Err())
					}
				}
				w.SetLatency(time.Millisecond)
				<-time.After(25 * time.Second)
				if got := time.Duration(w.Nodes["a"].host.Status().ElectionMin); got != 150*time.Millisecond || c.jobsBegun() != jobs {
					t.Fatalf("the timeout has come down to %v, and %d further jobs began", got, c.jobsBegun()-jobs)
				}
			})
		})
	}
}

// A timeout that was set is kept. The log names the setting if it is too short, and only then.
func TestConfig_ShortElectionTimeoutIsNamed(t *testing.T) {
	for trip, named := range map[time.Duration]bool{20 * time.Millisecond: false, 120 * time.Millisecond: true, 400 * time.Millisecond: true} {
		bed.Virtual(t, "a b c", func(t *testing.T, w *cluster) {
			w.SetLatency(trip / 2)
			newContest(w, Config{ElectionTimeout: 150 * time.Millisecond})
			<-time.After(20 * time.Second)
			lines := strings.Count(w.Logs(), "set Config.ElectionTimeout to")
			if got := time.Duration(w.Nodes["a"].host.Status().ElectionMin); got != 150*time.Millisecond || lines > 0 != named || lines > 3 {
				t.Errorf("round trip %v: the timeout is %v, and %d lines name it", trip, got, lines)
			}
		})
	}
}

// No two terms are valid while the timing moves and members restart with other settings. Each
// round changes the distance, cuts the leader off, and restarts other members at once.
func TestLead_NeverTwoWhileTimingMoves(t *testing.T) {
	random := rand.New(rand.NewPCG(testenv.Seed(t), 3))
	for left := *changes; left > 0; left -= 100 { // in new clusters, since each restart replays the log
		moveTiming(t, random, min(left, 100))
	}
}

func moveTiming(t *testing.T, random *rand.Rand, rounds int) {
	bed.Virtual(t, "a b c", func(t *testing.T, w *cluster) {
		c := newContest(w, Config{})
		names := []string{"a", "b", "c"}
		for k, name := range names {
			w.Member(name).SetClockRate([]float64{0.995, 1, 1.005}[k])
		}
		restart := func(name string, timeout time.Duration) {
			m, cfg := w.Member(name), Config{}
			[]func(){m.Kill, m.Crash}[random.IntN(2)]()
			if timeout != 0 { // these must suit the shortest timeout of any member
				cfg.ElectionTimeout, cfg.Heartbeat, cfg.StopGrace = timeout, 20*time.Millisecond, 10*time.Millisecond
			}
			c.enter(name, cfg)
		}
		outlived := 0 // rounds in which a lease was longer than a restarted voter's new timeout
		for range rounds {
			w.SetLatency([]time.Duration{1, 30, 80}[random.IntN(3)] * time.Millisecond)
			<-time.After(time.Duration(random.IntN(1500)) * time.Millisecond)
			at := c.awaitJob()
			w.Member(at).Cut()
			w.SetLatency(time.Millisecond)
			var fixed []string
			for _, name := range names {
				if name != at && random.IntN(4) > 0 {
					restart(name, []time.Duration{60, 100, 400}[random.IntN(3)]*time.Millisecond)
					fixed = append(fixed, name)
				}
			}
			if l := w.Nodes[at].host.Lease(); l != nil && len(fixed) == 2 && l.Left() > 2*w.Nodes[fixed[0]].cfg.ElectionTimeout {
				outlived++
			}
			c.awaitOther(at)
			w.Member(at).Heal()
			for _, name := range fixed {
				restart(name, 0)
			}
		}
		t.Logf("%d jobs; %d leases outlived the timeout of a restarted voter; %d moments compared", c.jobsBegun(), outlived, c.looks)
		if outlived < rounds/20 {
			t.Error("too few leases depended on the disk of a restarted voter")
		}
	})
}

// Goal: Found begins no second cluster beside a running member whose timeout has grown.
// Method: slow answers raise it; the founder loses its disk and returns. It is repeated, since a
// random timeout may end just in time to reveal the cluster.
func TestFound_BesideAGrownTimeout(t *testing.T) {
	for _, others := range slices.Repeat([][]string{{"b", "c"}, {"b"}}, 5) {
		bed.Virtual(t, "a", func(t *testing.T, w *cluster) {
			grow(w, others)
			<-time.After(5 * time.Second)
			for _, ms := range []time.Duration{60, 250, 700} {
				w.SetLatency(ms * time.Millisecond)
				<-time.After(4 * time.Second)
			}
			w.SetLatency(0)
			<-time.After(3 * time.Second)
			s := w.Nodes[others[len(others)-1]].Status()
			if s.ElectionTimeout < 2*time.Second || len(others) > 1 && s.Leader == "" {
				t.Fatalf("the status is %+v", s)
			}
			w.Member("a").Crash()
			a := w.OpenIn("empty", "a", w.Peers, nil, Config{Found: true})
			ran := errors.New("a job runs in a second cluster")
			if err := a.Lead(t.Context(), func(context.Context, Term) error { return ran }); err == ran {
				t.Errorf("beside %v, with a timeout of %v: %v", others, s.ElectionTimeout, err)
			}
		})
	}
}

// After a delay has ended a job and raised the timeout, the next job begins with a longer lease.
func TestLead_NextJobWaitsForTheLongerLease(t *testing.T) {
	bed.Virtual(t, "a b c", func(t *testing.T, w *cluster) {
		c := newContest(w, Config{})
		at := c.awaitJob()
		<-time.After(time.Second)
		n, jobs := w.Nodes[at], c.jobsBegun()
		for n.host.Lease().Left() < 140*time.Millisecond { // so the others have just heard it
			<-time.After(time.Millisecond)
		}
		w.Member(at).Freeze()
		<-time.After(125 * time.Millisecond)
		w.Member(at).Thaw()
		for c.jobsBegun() == jobs {
			<-time.After(time.Millisecond)
		}
		if l := n.host.Lease(); l == nil || l.Left() < 200*time.Millisecond {
			t.Fatalf("the next job has a short lease; the status is %+v", n.Status())
		}
	})
}

// Goal: a job does not begin on a lease that is newer than the status, whose timeout may be outdated.
// Method: the two readings of TestLead_NextJobWaitsForTheLongerLease, on either side of one turn.
func TestLead_JudgesTheLeaseByTheStatusOfItsTurn(t *testing.T) {
	const ms = time.Millisecond
	n := &Node{cfg: Config{ElectionTimeout: 150 * ms, StopGrace: 30 * ms}}
	for _, c := range []struct {
		name                 string
		timeout, shown, left time.Duration
		want                 bool
	}{
		{"the status is one turn behind", 150 * ms, 21 * ms, 148 * ms, false},
		{"the timeout has grown", 760 * ms, 148 * ms, 148 * ms, false},
		{"the promises have followed", 760 * ms, 750 * ms, 750 * ms, true},
		{"the lease has run out since", 150 * ms, 148 * ms, 10 * ms, false},
		{"nothing was delayed", 150 * ms, 148 * ms, 148 * ms, true},
	} {
		s := host.Status{At: raft.Time(time.Second)}
		s.ElectionMin, s.Lease = raft.Duration(c.timeout), s.At+raft.Time(c.shown)
		if got := n.mayBegin(&s, c.left, 0); got != c.want {
			t.Errorf("%s: a job may begin is %v", c.name, got)
		}
	}
}
