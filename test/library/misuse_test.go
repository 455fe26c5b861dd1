package library

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"veche"
)

// Three members in virtual time, used as they should not be, or as the first user will.

// Goal: a member without the state machine that the others have stops and says why. Method: one
// is opened again without it.
func TestMisuse_MemberWithoutMachine(t *testing.T) {
	bed.Virtual(t, "a b c", func(t *testing.T, w *cluster) {
		found(w)
		w.Close("c")
		w.Open("c", nil, veche.Config{})
		_, _ = w.Nodes["a"].Propose(t.Context(), []byte("y"))
		<-w.Nodes["c"].Done()
		if err := w.Nodes["c"].Close(t.Context()); err == nil || !strings.Contains(err.Error(), "open all alike") {
			t.Error(err)
		}
	})
}

// indexes is a state machine that remembers the latest index.
type indexes struct{ last uint64 }

func (m *indexes) Apply(e veche.Entry) (any, error) {
	before := m.last
	m.last = e.Index
	return e.Index > before, nil
}
func (m *indexes) Snapshot() func(io.Writer) error {
	v := m.last
	return func(w io.Writer) error { _, err := fmt.Fprintln(w, v); return err }
}
func (m *indexes) Restore(r io.Reader) error { _, err := fmt.Fscanln(r, &m.last); return err }

// Goal: indexes of commands grow also after Restore into another cluster. Method: a backup of a
// cluster with a long log into one with a short one.
func TestRestore_IndexesGrow(t *testing.T) {
	bed.Virtual(t, "a b c", func(t *testing.T, w *cluster) {
		var backup bytes.Buffer
		for _, name := range []string{"a", "b"} {
			w.OpenIn("data", name, map[string]string{name: name + ":1"}, &indexes{}, veche.Config{Found: true})
		}
		for range 50 {
			_, _ = w.Nodes["a"].Propose(t.Context(), nil)
		}
		if err := w.Nodes["a"].Snapshot(t.Context(), &backup); err != nil {
			t.Fatal(err)
		}
		if err := w.Nodes["b"].Restore(t.Context(), &backup); err != nil {
			t.Fatal(err)
		}
		if larger, err := w.Nodes["b"].Propose(t.Context(), nil); larger != true {
			t.Errorf("the index is not larger than that of an earlier command (%v)", err)
		}
	})
}

// Goal: Add refuses a member without a name.
func TestMisuse_AddWithoutName(t *testing.T) {
	bed.Virtual(t, "a b c", func(t *testing.T, w *cluster) {
		found(w)
		if _, err := w.Nodes["a"].Add(t.Context(), "", "x:1"); err == nil || len(w.Nodes["a"].Members()) != 3 {
			t.Errorf("%v; the members are %v", err, w.Nodes["a"].Members())
		}
	})
}

// Goal: Add refuses an address that another member has.
func TestMisuse_AddAtATakenAddress(t *testing.T) {
	bed.Virtual(t, "a b c", func(t *testing.T, w *cluster) {
		found(w)
		if _, err := w.Nodes["a"].Add(t.Context(), "d", w.Peers["b"]); err == nil {
			t.Errorf("the members are %v", w.Nodes["a"].Members())
		}
	})
}

// Goal: a later start needs no peers, since the directory knows them. Method: a member misses a
// command, is opened without peers, and is then needed for a majority.
func TestOpen_LaterWithoutPeers(t *testing.T) {
	bed.Virtual(t, "a b c", func(t *testing.T, w *cluster) {
		found(w)
		w.Close("c")
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if _, err := w.Nodes["a"].Propose(ctx, []byte("missed")); err != nil {
			t.Fatal(err)
		}
		w.OpenIn("data", "c", nil, &register{}, veche.Config{})
		w.Close("b")
		if before, err := w.Nodes["c"].Propose(ctx, []byte("y")); err != nil || before != "missed" {
			t.Fatalf("its command finds %v, %v", before, err)
		}
		if m := w.Nodes["c"].Members(); len(m) != 3 || m[2].Address != w.Peers["c"] {
			t.Errorf("the members are %v", m)
		}
	})
}

// Goal: the first leader keeps leadership if it waits in Lead itself. Method: the members start a
// second apart, as terminals are opened one after the other.
func TestLead_FirstLeaderStays(t *testing.T) {
	bed.Virtual(t, "a b c", func(t *testing.T, w *cluster) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var jobs atomic.Int32
		for _, name := range []string{"a", "b", "c"} {
			w.Open(name, nil, veche.Config{})
			n := w.Nodes[name]
			go func() {
				_ = n.Lead(ctx, func(ctx context.Context, _ veche.Term) error { jobs.Add(1); <-ctx.Done(); return nil })
			}()
			<-time.After(time.Second) // as terminals are opened one after the other
		}
		<-time.After(10 * time.Second)
		if strings.Contains(w.Logs(), "begins to hand over") || jobs.Load() != 1 {
			t.Errorf("%d jobs have begun, or the first leader has handed over", jobs.Load())
		}
	})
}

// Goal: members that were opened with different peers say which one is awaited, and that all need
// the same list.
func TestMisuse_ListsDiffer(t *testing.T) {
	bed.Virtual(t, "a b c", func(t *testing.T, w *cluster) {
		other := maps.Clone(w.Peers)
		other["d"] = "d:1"
		w.Open("a", &register{}, veche.Config{})
		w.Open("b", &register{}, veche.Config{})
		w.OpenIn("data", "c", other, &register{}, veche.Config{})
		<-time.After(time.Minute)
		for _, says := range []string{"c (c:1)", "d (d:1)", "with the same list of members"} {
			if log := w.Logs(); !strings.Contains(log, says) {
				t.Errorf("the log does not say %q:\n%s", says, log)
			}
		}
	})
}

// Goal: a member that starts alone says for which others it waits.
func TestMisuse_StartedAlone(t *testing.T) {
	bed.Virtual(t, "a b c", func(t *testing.T, w *cluster) {
		w.Open("a", &register{}, veche.Config{})
		<-time.After(time.Minute)
		if log := w.Logs(); !strings.Contains(log, "b (b:1) and c (c:1)") {
			t.Errorf("the log is %q", log)
		}
	})
}

// Goal: a second Close returns what the first did.
func TestNode_CloseTwice(t *testing.T) {
	bed.Virtual(t, "a b c", func(t *testing.T, w *cluster) {
		found(w)
		if first, second := w.Nodes["a"].Close(t.Context()), w.Nodes["a"].Close(t.Context()); first != nil || second != nil {
			t.Errorf("%v, then %v", first, second)
		}
	})
}

// Goal: the errors of a member that the others refuse say why. Method: it starts with an empty
// directory.
func TestMisuse_LostDirectory(t *testing.T) {
	bed.Virtual(t, "a b c", func(t *testing.T, w *cluster) {
		found(w)
		n := w.OpenIn("empty", "c", w.Peers, &register{}, veche.Config{})
		<-n.Done()
		if _, err := n.Propose(t.Context(), []byte("y")); !strings.Contains(err.Error(), "another data directory") {
			t.Errorf("Propose: %v", err)
		}
	})
}

// Goal: a first start logs no warning.
func TestOpen_FirstStartWithoutWarnings(t *testing.T) {
	bed.Virtual(t, "a b c", func(t *testing.T, w *cluster) {
		found(w)
		<-time.After(time.Second)
		if log := w.Logs(); strings.Contains(log, "WARN") {
			t.Error(log)
		}
	})
}

// Goal: a job that began while its member was alone ends in time once there are others. Method: two
// members join, and the first one is cut off; its job must end before the next one begins.
func TestLead_JobOfAGrownCluster(t *testing.T) {
	bed.Virtual(t, "a", func(t *testing.T, w *cluster) {
		ctx, first := t.Context(), w.Open("a", nil, veche.Config{Found: true})
		var ended, began atomic.Int64
		w.Tasks.Go(func() {
			_ = first.Lead(ctx, func(ctx context.Context, _ veche.Term) error {
				<-ctx.Done()
				ended.CompareAndSwap(0, time.Now().UnixNano())
				return nil
			})
		})
		for _, name := range []string{"b", "c"} {
			invitation, err := first.Add(ctx, name, name+":1")
			if err != nil {
				t.Fatal(err)
			}
			n := w.OpenIn("data", name, nil, nil, veche.Config{Invitation: invitation})
			w.Tasks.Go(func() {
				_ = n.Lead(ctx, func(ctx context.Context, _ veche.Term) error {
					began.CompareAndSwap(0, time.Now().UnixNano())
					<-ctx.Done()
					return nil
				})
			})
		}
		<-time.After(5 * time.Second) // they vote
		w.Member("a").Cut()
		<-time.After(5 * time.Second)
		if e, b := ended.Load(), began.Load(); e == 0 || b == 0 || e > b {
			t.Errorf("the first job ended at %d, and the next one began at %d", e, b)
		}
		w.Member("a").Heal()
	})
}

// Goal: a job that goes on after the context of Lead has ended is reported when another member may
// lead, and a restored backup does not cut a job off from its commands.
func TestLead_WatchesJobsToTheirEnd(t *testing.T) {
	bed.Virtual(t, "a b c", func(t *testing.T, w *cluster) {
		var overdue atomic.Bool
		for name := range w.Peers {
			w.Open(name, &register{}, veche.Config{Overdue: func() { overdue.Store(true) }})
		}
		ctx, cancel := context.WithCancel(t.Context())
		var backup bytes.Buffer
		for range 3 { // tokens grow
			if err := w.Nodes["a"].Lead(ctx, func(context.Context, veche.Term) error { return nil }); err != nil {
				t.Fatal(err)
			}
		}
		if err := w.Nodes["b"].Snapshot(ctx, &backup); err != nil {
			t.Fatal(err)
		}
		if err := w.Nodes["a"].Lead(ctx, func(_ context.Context, term veche.Term) error {
			if err := w.Nodes["c"].Restore(t.Context(), &backup); err != nil {
				t.Error(err)
			}
			if _, err := w.Nodes["a"].ProposeIn(t.Context(), term, []byte("x")); err != nil {
				t.Errorf("after Restore: %v", err)
			}
			cancel()
			if err := w.Nodes["b"].Transfer(t.Context(), "b"); err != nil {
				t.Error(err)
			}
			<-time.After(time.Second)
			return nil
		}); err != context.Canceled {
			t.Error(err)
		}
		if !overdue.Load() {
			t.Error("the job was not reported")
		}
	})
}

// In virtual time, a program may call Open with the mutex that its Apply takes.
func TestOpen_HoldingTheMutexOfApply(t *testing.T) {
	bed.Virtual(t, "a b c", func(t *testing.T, w *cluster) {
		found(w)
		if err := w.Nodes["a"].Close(t.Context()); err != nil {
			t.Fatal(err)
		}
		var mu sync.Mutex
		mu.Lock()
		w.Open("a", &slowRegister{wait: func() { mu.Lock(); defer mu.Unlock() }}, veche.Config{})
		mu.Unlock()
		if before, err := w.Nodes["a"].Propose(t.Context(), []byte("y")); err != nil || before != "x" {
			t.Errorf("the state was %q: %v", before, err)
		}
	})
}
