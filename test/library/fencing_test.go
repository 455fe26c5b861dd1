package library

import (
	"context"
	"errors"
	"testing"
	"time"

	"veche"
)

// alone opens the member a as a cluster of one.
func alone(w *cluster) *veche.Node {
	return w.OpenIn("data", "a", map[string]string{"a": "a:1"}, &register{}, veche.Config{Found: true})
}

// runJob runs job on n, and returns its term.
func runJob(t *testing.T, n *veche.Node, job func(veche.Term)) (term veche.Term) {
	if err := n.Lead(t.Context(), func(_ context.Context, current veche.Term) error {
		term = current
		job(term)
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	return term
}

// Goal: a job is fenced off by the next one even if the leader stays the same. Method: two jobs
// in a cluster of one, whose lease never ends.
func TestLead_FencesAnEarlierJobOfTheSameLeader(t *testing.T) {
	bed.Virtual(t, "a b c", func(t *testing.T, w *cluster) {
		n := alone(w)
		first := runJob(t, n, func(veche.Term) {})
		runJob(t, n, func(second veche.Term) {
			if first.Valid() || !second.Valid() {
				t.Errorf("the first term is valid: %v, the second: %v", first.Valid(), second.Valid())
			}
			if second.Token() <= first.Token() {
				t.Errorf("token %d follows %d", second.Token(), first.Token())
			}
			if _, err := n.ProposeIn(t.Context(), first, []byte("late")); !errors.Is(err, veche.ErrDeposed) {
				t.Errorf("a command of the first job: %v", err)
			}
			if before, err := n.ProposeIn(t.Context(), second, []byte("x")); err != nil || before != "" {
				t.Errorf("a command of the second job finds %q, %v", before, err)
			}
		})
	})
}

// Goal: a term ends with the lease even if its job keeps running. Method: the leader is cut off,
// and its job waits until another member runs one.
func TestLead_TermOfAnOverdueJobIsInvalid(t *testing.T) {
	bed.Virtual(t, "a b c", func(t *testing.T, w *cluster) {
		found(w)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		err := w.Nodes["a"].Lead(ctx, func(_ context.Context, old veche.Term) error {
			defer cancel()
			w.Member("a").Cut()
			runJob(t, w.Nodes["b"], func(next veche.Term) {
				if old.Valid() || !next.Valid() {
					t.Errorf("the old term is valid: %v, the next: %v", old.Valid(), next.Valid())
				}
			})
			return nil
		})
		if !errors.Is(err, context.Canceled) {
			t.Error(err)
		}
	})
}

// Goal: Read never shows a state that lacks an acknowledged command. Method: a member is cut off
// while the others commit one.
func TestNode_ReadIsNeverStale(t *testing.T) {
	bed.Virtual(t, "a b c", func(t *testing.T, w *cluster) {
		found(w)
		<-time.After(time.Second) // all three have joined
		w.Member("c").Cut()
		if _, err := w.Nodes["a"].Propose(t.Context(), []byte("y")); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := w.Nodes["c"].Read(ctx, func() { t.Error("the stale state is read") }); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("Read returns %v", err)
		}
	})
}
