package veche

import (
	"context"
	"testing"
	"time"

	"veche/vechetest"
)

// Goal: a leader that is closed with a context that has ended hands over as fast as with any other.
// Method: in virtual time, compare how long the next job takes to begin.
func TestClose_HandsOverWithAnEndedContext(t *testing.T) {
	gap := func(ended bool) (d time.Duration) {
		bed.Virtual(t, "a b c", func(t *testing.T, w *cluster) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			if ended {
				cancel()
			}
			w.SetLatency(time.Millisecond)
			c := newContest(w, Config{})
			at := c.awaitJob()
			<-time.After(time.Second)
			began := time.Now()
			if err := w.Nodes[at].Close(ctx); err != nil {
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
	bed.Virtual(t, "a b c d e", func(t *testing.T, w *cluster) {
		w.SetLatency(time.Millisecond)
		c := newContest(w, Config{})
		at := c.awaitJob()
		<-time.After(time.Second)
		var cut []*vechetest.Member
		for name := range w.Nodes {
			if name != at && len(cut) < 3 {
				cut = append(cut, w.Member(name))
				w.Member(name).Cut()
			}
		}
		wantKnown := func(want bool) {
			t.Helper()
			for name, n := range w.Nodes {
				for l := range n.LeaderChanges(t.Context()) {
					if s := n.Status(); (l.Leader != "") != want || s.Leader != l.Leader || n.Leader() != l.Leader || (s.Problem == "") != want {
						t.Errorf("%s names %q, %q and %q, with the problem %q", name, l.Leader, s.Leader, n.Leader(), s.Problem)
					}
					break
				}
			}
		}
		<-time.After(5 * w.Nodes[at].Status().ElectionTimeout)
		wantKnown(false)
		for _, m := range cut {
			m.Heal()
		}
		c.awaitJob()
		<-time.After(time.Second)
		wantKnown(true)
	})
}
