package library

import (
	"context"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"veche"
	"veche/internal/dev/testenv"
)

// addNonvoter adds the member d through a, and waits until it has caught up.
func addNonvoter(w *cluster) *veche.Node {
	invitation, err := w.Nodes["a"].AddNonvoter(within(w.T, time.Minute), "d", "d:1")
	testenv.Check(w.T, err)
	d := w.OpenIn("data", "d", nil, &register{}, veche.Config{Invitation: invitation})
	testenv.Check(w.T, d.Read(within(w.T, time.Minute), func() {}))
	return d
}

func refused(t *testing.T, err error, reason string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), reason) {
		t.Errorf("got %v, want an error with %q", err, reason)
	}
}

// Goal: a non-voter serves and asks like any member, also after a restart, but never votes and never leads.
func TestAddNonvoter_ServesWithoutAVote(t *testing.T) {
	bed.Virtual(t, "a b c", func(t *testing.T, w *cluster) {
		found(w)
		ctx := within(t, time.Hour)
		addNonvoter(w)
		d := w.OpenIn("data", "d", nil, &register{}, veche.Config{})
		<-time.After(time.Minute)
		if got := propose(t, d, "y"); got != "x" || w.Nodes["a"].Status().Members[3].Voter {
			t.Errorf("d had %q, and the members are %v", got, d.Status().Members)
		}
		for _, path := range []string{"/health", "/readyz"} {
			page := httptest.NewRecorder()
			if d.Handler().ServeHTTP(page, httptest.NewRequest("GET", path, nil)); page.Code != 200 {
				t.Errorf("%s: %s", path, page.Body)
			}
		}
		refused(t, d.Lead(ctx, func(context.Context, veche.Term) error { return nil }), "never leads")
		refused(t, d.Transfer(ctx, "d"), "d does not vote")
		testenv.Check(t, d.Transfer(ctx, "b"))
		_, err := d.AddNonvoter(ctx, "d", "d:1")
		testenv.Check(t, err)
		_, err = d.Add(ctx, "d", "d:1")
		refused(t, err, "already exists")
		_, err = d.Add(ctx, "e", "e:1")
		testenv.Check(t, err)
		_, err = d.AddNonvoter(ctx, "e", "e:1")
		refused(t, err, "already exists")

		w.Member("a").Cut()
		w.Member("c").Cut()
		if _, err := d.Propose(within(t, 10*time.Second), []byte("z")); err == nil {
			t.Error("b and d are a majority")
		}
	})
}

// Goal: Lead also ends on a non-voter that does not know yet that it is one.
func TestAddNonvoter_LeadBeforeItHasCaughtUp(t *testing.T) {
	bed.Virtual(t, "a b c", func(t *testing.T, w *cluster) {
		found(w)
		invitation, err := w.Nodes["a"].AddNonvoter(t.Context(), "d", "d:1")
		testenv.Check(t, err)
		d := w.OpenIn("data", "d", nil, &register{}, veche.Config{Invitation: invitation})
		refused(t, d.Lead(within(t, time.Minute), func(context.Context, veche.Term) error { return nil }), "never leads")
	})
}

// Goal: the only voter keeps its job whatever becomes of a non-voter, and cannot hand over to it.
func TestAddNonvoter_BesideTheOnlyVoter(t *testing.T) {
	bed.Virtual(t, "a", func(t *testing.T, w *cluster) {
		a, ctx := alone(w), within(t, time.Hour)
		var jobs atomic.Int64
		w.Tasks.Go(func() {
			_ = a.Lead(ctx, func(ctx context.Context, _ veche.Term) error { jobs.Add(1); <-ctx.Done(); return nil })
		})
		d := addNonvoter(w)
		refused(t, d.Transfer(ctx, ""), "no other member votes")
		refused(t, d.Remove(ctx, "a"), "no other member votes")
		w.Member("d").Crash()
		<-time.After(time.Minute)
		propose(t, a, "x")
		if testenv.Check(t, a.Remove(ctx, "d")); jobs.Load() != 1 || a.Status().Problem != "" {
			t.Errorf("%d jobs, and the problem %q", jobs.Load(), a.Status().Problem)
		}
	})
}

// Goal: a non-voter that is the last survivor is recovered with its data, and then leads.
func TestRecover_OfANonvoter(t *testing.T) {
	bed.Virtual(t, "a b c", func(t *testing.T, w *cluster) {
		found(w)
		addNonvoter(w)
		w.CloseAll()
		testenv.Check(t, recoverDir(w, "d"))
		d := w.OpenIn("data", "d", nil, &register{}, veche.Config{})
		runJob(t, d, func(veche.Term) {})
		if got := propose(t, d, "y"); got != "x" || !d.Status().Members[0].Voter {
			t.Errorf("d has %q, and the members are %v", got, d.Status().Members)
		}
	})
}
