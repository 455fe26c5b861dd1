package veche

import (
	"context"
	"testing"
	"time"

	"veche/internal/dev/testenv"
	"veche/vechetest"
)

// startLeading starts members in virtual time that call Lead, and closes them after the test.
func startLeading(t *testing.T, names ...string) *virtualCluster {
	c := &virtualCluster{t: t, ctx: t.Context(), world: vechetest.New(names...), nodes: map[string]*Node{}}
	c.world.SetLatency(time.Millisecond)
	for _, name := range names {
		c.open(name)
	}
	t.Cleanup(func() {
		for _, n := range c.nodes {
			_ = n.Close(context.Background())
		}
		c.leading.Wait()
	})
	return c
}

// Goal: a leader that is closed with a context that has ended hands over as fast as with any other.
// Method: in virtual time, compare how long the next job takes to begin.
func TestClose_HandsOverWithAnEndedContext(t *testing.T) {
	gap := func(ended bool) (d time.Duration) {
		testenv.Bubble(t, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			if ended {
				cancel()
			}
			c := startLeading(t, "a", "b", "c")
			at := c.awaitJob()
			<-time.After(time.Second)
			began := time.Now()
			if err := c.nodes[at].Close(ctx); err != nil {
				t.Error(err)
			}
			c.awaitOther(at)
			d = time.Since(began)
		})
		return d
	}
	usual, hurried := gap(false), gap(true)
	if t.Logf("the next job begins after %v, and after %v with an ended context", usual, hurried); hurried > usual+10*time.Millisecond {
		t.Fail()
	}
}

// Goal: no member names a leader for long without a majority, and all name one when it is back.
// Method: in virtual time, cut off three of five members, so that the leader keeps one follower.
func TestLeader_IsUnknownWithoutAMajority(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		c := startLeading(t, "a", "b", "c", "d", "e")
		at := c.awaitJob()
		<-time.After(time.Second)
		var cut []*vechetest.Member
		for name := range c.nodes {
			if name != at && len(cut) < 3 {
				cut = append(cut, c.world.Member(name))
				c.world.Member(name).Cut()
			}
		}
		wantKnown := func(want bool) {
			t.Helper()
			for name, n := range c.nodes {
				for l := range n.LeaderChanges(t.Context()) {
					if s := n.Status(); (l.Leader != "") != want || s.Leader != l.Leader || n.Leader() != l.Leader || (s.Problem == "") != want {
						t.Errorf("%s names %q, %q and %q, with the problem %q", name, l.Leader, s.Leader, n.Leader(), s.Problem)
					}
					break
				}
			}
		}
		<-time.After(5 * c.nodes[at].Status().ElectionTimeout)
		wantKnown(false)
		for _, m := range cut {
			m.Heal()
		}
		c.awaitJob()
		<-time.After(time.Second)
		wantKnown(true)
	})
}
