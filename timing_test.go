package veche

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"veche/host"
	"veche/internal/dev/testenv"
	"veche/raft"
	"veche/vechetest"
)

// startVirtual opens three members that all want to lead, and closes them after the test.
func startVirtual(t *testing.T, cfg Config, trip time.Duration) *virtualCluster {
	ctx, cancel := context.WithCancel(t.Context())
	c := &virtualCluster{t: t, ctx: ctx, world: vechetest.New("a", "b", "c"), nodes: map[string]*Node{}}
	c.world.SetLatency(trip / 2)
	for _, name := range []string{"a", "b", "c"} {
		c.openWith(name, cfg)
	}
	t.Cleanup(func() {
		cancel()
		for _, n := range c.nodes {
			_ = n.Close(context.Background())
		}
		c.leading.Wait()
	})
	return c
}

func (c *virtualCluster) jobsBegun() int {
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
			testenv.Bubble(t, func(t *testing.T) {
				c := startVirtual(t, quiet(), trip)
				jitter := func(d time.Duration) { // by a quarter either way
					for end := time.Now().Add(d); time.Now().Before(end); <-time.After(170 * time.Millisecond) {
						c.world.SetLatency(time.Duration(float64(trip/2) * (0.75 + random.Float64()/2)))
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
				for name, n := range c.nodes {
					if _, err := n.Propose(ctx, nil); err != nil || n.Read(ctx, func() {}) != nil || n.Leader() != leader[0] {
						t.Fatalf("%s names the leader %q; Propose: %v; time: %v", name, n.Leader(), err, ctx.Err())
					}
				}
				c.world.SetLatency(time.Millisecond)
				<-time.After(25 * time.Second)
				if got := time.Duration(c.nodes["a"].host.Status().ElectionMin); got != 150*time.Millisecond || c.jobsBegun() != jobs {
					t.Fatalf("the timeout has come down to %v, and %d further jobs began", got, c.jobsBegun()-jobs)
				}
			})
		})
	}
}

// lockedBuffer is a log that members share.
type lockedBuffer struct {
	sync.Mutex
	bytes.Buffer
}

func (b *lockedBuffer) Write(p []byte) (int, error) {
	b.Lock()
	defer b.Unlock()
	return b.Buffer.Write(p)
}

// A timeout that was set is kept. The log names the setting if it is too short, and only then.
func TestConfig_ShortElectionTimeoutIsNamed(t *testing.T) {
	for trip, named := range map[time.Duration]bool{20 * time.Millisecond: false, 120 * time.Millisecond: true, 400 * time.Millisecond: true} {
		testenv.Bubble(t, func(t *testing.T) {
			var log lockedBuffer
			c := startVirtual(t, Config{ElectionTimeout: 150 * time.Millisecond, Logger: slog.New(slog.NewTextHandler(&log, nil))}, trip)
			<-time.After(20 * time.Second)
			log.Lock()
			defer log.Unlock()
			lines := strings.Count(log.String(), "set Config.ElectionTimeout to")
			if got := time.Duration(c.nodes["a"].host.Status().ElectionMin); got != 150*time.Millisecond || lines > 0 != named || lines > 3 {
				t.Errorf("round trip %v: the timeout is %v, and the log is\n%s", trip, got, log.String())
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
	testenv.Bubble(t, func(t *testing.T) {
		c := startVirtual(t, quiet(), time.Millisecond)
		names := []string{"a", "b", "c"}
		for k, name := range names {
			c.world.Member(name).SetClockRate([]float64{0.995, 1, 1.005}[k])
		}
		restart := func(name string, timeout time.Duration) {
			m, cfg := c.world.Member(name), quiet()
			[]func(){m.Kill, m.Crash}[random.IntN(2)]()
			_ = c.nodes[name].Close(c.ctx)
			if timeout != 0 { // these must suit the shortest timeout of any member
				cfg.ElectionTimeout, cfg.Heartbeat, cfg.StopGrace = timeout, 20*time.Millisecond, 10*time.Millisecond
			}
			c.openWith(name, cfg)
		}
		outlived := 0 // rounds in which a lease was longer than a restarted voter's new timeout
		for range rounds {
			c.world.SetLatency([]time.Duration{1, 30, 80}[random.IntN(3)] * time.Millisecond)
			<-time.After(time.Duration(random.IntN(1500)) * time.Millisecond)
			at := c.awaitJob()
			c.world.Member(at).Cut()
			c.world.SetLatency(time.Millisecond)
			var fixed []string
			for _, name := range names {
				if name != at && random.IntN(4) > 0 {
					restart(name, []time.Duration{60, 100, 400}[random.IntN(3)]*time.Millisecond)
					fixed = append(fixed, name)
				}
			}
			if l := c.nodes[at].host.Lease(); l != nil && len(fixed) == 2 && l.Left() > 2*c.nodes[fixed[0]].cfg.ElectionTimeout {
				outlived++
			}
			c.awaitOther(at)
			c.world.Member(at).Heal()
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
		testenv.Bubble(t, func(t *testing.T) {
			w, ctx := vechetest.New("a"), t.Context()
			open := func(dir, name string, cfg Config) *Node {
				cfg.Test, cfg.Logger = w.Member(name), quiet().Logger
				n, err := Open(dir, name, w.Peers(), nil, cfg)
				if err != nil {
					t.Fatal(err)
				}
				t.Cleanup(func() { _ = n.Close(context.Background()) })
				return n
			}
			a := open("data", "a", Config{Found: true})
			var other *Node
			for _, name := range others {
				invitation, err := a.Add(ctx, name, name+":1")
				if err != nil {
					t.Fatal(err)
				}
				other = open("data", name, Config{Invitation: invitation})
			}
			<-time.After(5 * time.Second)
			for _, ms := range []time.Duration{60, 250, 700} {
				w.SetLatency(ms * time.Millisecond)
				<-time.After(4 * time.Second)
			}
			w.SetLatency(0)
			<-time.After(3 * time.Second)
			s := other.Status()
			if s.ElectionTimeout < 2*time.Second || len(others) > 1 && s.Leader == "" {
				t.Fatalf("the status is %+v", s)
			}
			w.Member("a").Crash()
			_ = a.Close(ctx)
			a = open("empty", "a", Config{Found: true})
			ran := errors.New("a job runs in a second cluster")
			if err := a.Lead(ctx, func(context.Context, Term) error { return ran }); err == ran {
				t.Errorf("beside %v, with a timeout of %v: %v", others, s.ElectionTimeout, err)
			}
		})
	}
}

// After a delay has ended a job and raised the timeout, the next job begins with a longer lease.
func TestLead_NextJobWaitsForTheLongerLease(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		c := startVirtual(t, quiet(), time.Millisecond)
		at := c.awaitJob()
		<-time.After(time.Second)
		n, jobs := c.nodes[at], c.jobsBegun()
		for n.host.Lease().Left() < 140*time.Millisecond { // so the others have just heard it
			<-time.After(time.Millisecond)
		}
		c.world.Member(at).Freeze()
		<-time.After(125 * time.Millisecond)
		c.world.Member(at).Thaw()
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
