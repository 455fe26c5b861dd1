package library

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"veche"
	"veche/internal/dev/testenv"
	"veche/vechetest"
)

// Three members in virtual time, used as they should not be, or as the first user will.

// logged collects log lines.
type logged struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *logged) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *logged) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// trio is a world with three members.
type trio struct {
	*vechetest.World
	n   map[string]*veche.Node
	log logged
}

func (w *trio) open(t *testing.T, name string, peers map[string]string, sm veche.StateMachine) {
	n, err := veche.Open("data", name, peers, sm, veche.Config{Test: w.Member(name), Logger: slog.New(slog.NewTextHandler(&w.log, nil))})
	if err != nil {
		t.Fatal(err)
	}
	w.n[name] = n
}

func virtual(t *testing.T, f func(t *testing.T, w *trio)) {
	testenv.Bubble(t, func(t *testing.T) {
		w := &trio{World: vechetest.New("a", "b", "c"), n: map[string]*veche.Node{}}
		defer func() {
			for _, n := range w.n {
				_ = n.Close(context.Background())
			}
		}()
		f(t, w)
	})
}

func (w *trio) all(t *testing.T) {
	for name := range w.Peers() {
		w.open(t, name, w.Peers(), &register{})
	}
	if _, err := w.n["a"].Propose(t.Context(), []byte("x")); err != nil {
		t.Fatal(err)
	}
}

// Goal: a member without the state machine that the others have stops and says why. Method: one
// is opened again without it.
func TestMisuse_MemberWithoutMachine(t *testing.T) {
	virtual(t, func(t *testing.T, w *trio) {
		w.all(t)
		_ = w.n["c"].Close(t.Context())
		w.open(t, "c", w.Peers(), nil)
		_, _ = w.n["a"].Propose(t.Context(), []byte("y"))
		<-w.n["c"].Done()
		if err := w.n["c"].Close(t.Context()); err == nil || !strings.Contains(err.Error(), "open all alike") {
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
	virtual(t, func(t *testing.T, w *trio) {
		var backup bytes.Buffer
		for _, name := range []string{"a", "b"} {
			n, err := veche.Open("data", name, map[string]string{name: name + ":1"}, &indexes{}, veche.Config{Found: true, Test: w.Member(name)})
			if err != nil {
				t.Fatal(err)
			}
			w.n[name] = n
		}
		for range 50 {
			_, _ = w.n["a"].Propose(t.Context(), nil)
		}
		if err := w.n["a"].Snapshot(t.Context(), &backup); err != nil {
			t.Fatal(err)
		}
		if err := w.n["b"].Restore(t.Context(), &backup); err != nil {
			t.Fatal(err)
		}
		if larger, err := w.n["b"].Propose(t.Context(), nil); larger != true {
			t.Errorf("the index is not larger than that of an earlier command (%v)", err)
		}
	})
}

// Goal: Add refuses a member without a name.
func TestMisuse_AddWithoutName(t *testing.T) {
	virtual(t, func(t *testing.T, w *trio) {
		w.all(t)
		if _, err := w.n["a"].Add(t.Context(), "", "x:1"); err == nil || len(w.n["a"].Members()) != 3 {
			t.Errorf("%v; the members are %v", err, w.n["a"].Members())
		}
	})
}

// Goal: Add refuses an address that another member has.
func TestMisuse_AddAtATakenAddress(t *testing.T) {
	virtual(t, func(t *testing.T, w *trio) {
		w.all(t)
		if _, err := w.n["a"].Add(t.Context(), "d", w.Peers()["b"]); err == nil {
			t.Errorf("the members are %v", w.n["a"].Members())
		}
	})
}

// Goal: a later start needs no peers, since the directory knows them. Method: a member misses a
// command, is opened without peers, and is then needed for a majority.
func TestOpen_LaterWithoutPeers(t *testing.T) {
	virtual(t, func(t *testing.T, w *trio) {
		w.all(t)
		_ = w.n["c"].Close(t.Context())
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if _, err := w.n["a"].Propose(ctx, []byte("missed")); err != nil {
			t.Fatal(err)
		}
		w.open(t, "c", nil, &register{})
		_ = w.n["b"].Close(ctx)
		if before, err := w.n["c"].Propose(ctx, []byte("y")); err != nil || before != "missed" {
			t.Fatalf("its command finds %v, %v", before, err)
		}
		if m := w.n["c"].Members(); len(m) != 3 || m[2].Address != w.Peers()["c"] {
			t.Errorf("the members are %v", m)
		}
	})
}

// Goal: the first leader keeps leadership if it waits in Lead itself. Method: the members start a
// second apart, as terminals are opened one after the other.
func TestLead_FirstLeaderStays(t *testing.T) {
	virtual(t, func(t *testing.T, w *trio) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var jobs atomic.Int32
		for _, name := range []string{"a", "b", "c"} {
			w.open(t, name, w.Peers(), nil)
			n := w.n[name]
			go n.Lead(ctx, func(ctx context.Context, _ veche.Term) error { jobs.Add(1); <-ctx.Done(); return nil })
			<-time.After(time.Second) // as terminals are opened one after the other
		}
		<-time.After(10 * time.Second)
		if strings.Contains(w.log.String(), "begins to hand over") || jobs.Load() != 1 {
			t.Errorf("%d jobs have begun:\n%s", jobs.Load(), w.log.String())
		}
	})
}

// Goal: members that were opened with different peers say which one is awaited, and that all need
// the same list.
func TestMisuse_ListsDiffer(t *testing.T) {
	virtual(t, func(t *testing.T, w *trio) {
		other := w.Peers()
		other["d"] = "d:1"
		w.open(t, "a", w.Peers(), &register{})
		w.open(t, "b", w.Peers(), &register{})
		w.open(t, "c", other, &register{})
		<-time.After(time.Minute)
		for _, says := range []string{"c (c:1)", "d (d:1)", "with the same list of members"} {
			if log := w.log.String(); !strings.Contains(log, says) {
				t.Errorf("the log does not say %q:\n%s", says, log)
			}
		}
	})
}

// Goal: a member that starts alone says for which others it waits.
func TestMisuse_StartedAlone(t *testing.T) {
	virtual(t, func(t *testing.T, w *trio) {
		w.open(t, "a", w.Peers(), &register{})
		<-time.After(time.Minute)
		if log := w.log.String(); !strings.Contains(log, "b (b:1) and c (c:1)") {
			t.Errorf("the log is %q", log)
		}
	})
}

// Goal: a second Close returns what the first did.
func TestNode_CloseTwice(t *testing.T) {
	virtual(t, func(t *testing.T, w *trio) {
		w.all(t)
		if first, second := w.n["a"].Close(t.Context()), w.n["a"].Close(t.Context()); first != nil || second != nil {
			t.Errorf("%v, then %v", first, second)
		}
	})
}

// Goal: the errors of a member that the others refuse say why. Method: it starts with an empty
// directory.
func TestMisuse_LostDirectory(t *testing.T) {
	virtual(t, func(t *testing.T, w *trio) {
		w.all(t)
		_ = w.n["c"].Close(t.Context())
		n, err := veche.Open("empty", "c", w.Peers(), &register{}, veche.Config{Test: w.Member("c"), Logger: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		w.n["c"] = n
		<-n.Done()
		if _, err := n.Propose(t.Context(), []byte("y")); !strings.Contains(err.Error(), "another data directory") {
			t.Errorf("Propose: %v", err)
		}
	})
}

// Goal: a first start logs no warning.
func TestOpen_FirstStartWithoutWarnings(t *testing.T) {
	virtual(t, func(t *testing.T, w *trio) {
		w.all(t)
		<-time.After(time.Second)
		if log := w.log.String(); strings.Contains(log, "WARN") {
			t.Error(log)
		}
	})
}

// Goal: a job that began while its member was alone ends in time once there are others. Method: two
// members join, and the first one is cut off; its job must end before the next one begins.
func TestLead_JobOfAGrownCluster(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := vechetest.New("a")
		ctx, cancel := context.WithCancel(t.Context())
		quiet := slog.New(slog.DiscardHandler)
		first, err := veche.Open("data", "a", w.Peers(), nil, veche.Config{Found: true, Logger: quiet, Test: w.Member("a")})
		if err != nil {
			t.Fatal(err)
		}
		var ended, began atomic.Int64
		var leading sync.WaitGroup
		leading.Go(func() {
			_ = first.Lead(ctx, func(ctx context.Context, _ veche.Term) error {
				<-ctx.Done()
				ended.CompareAndSwap(0, time.Now().UnixNano())
				return nil
			})
		})
		nodes := []*veche.Node{first}
		for _, name := range []string{"b", "c"} {
			invitation, err := first.Add(ctx, name, name+":1")
			if err != nil {
				t.Fatal(err)
			}
			n, err := veche.Open("data", name, nil, nil, veche.Config{Invitation: invitation, Logger: quiet, Test: w.Member(name)})
			if err != nil {
				t.Fatal(err)
			}
			nodes = append(nodes, n)
			leading.Go(func() {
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
		cancel()
		for _, n := range nodes {
			_ = n.Close(context.Background())
		}
		leading.Wait()
	})
}

// Goal: a job that goes on after the context of Lead has ended is reported when another member may
// lead, and a restored backup does not cut a job off from its commands.
func TestLead_WatchesJobsToTheirEnd(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := vechetest.New("a", "b", "c")
		var overdue atomic.Bool
		nodes := map[string]*veche.Node{}
		for name := range w.Peers() {
			n, err := veche.Open("data", name, w.Peers(), &register{}, veche.Config{
				Logger: slog.New(slog.DiscardHandler), Test: w.Member(name), Overdue: func() { overdue.Store(true) }})
			if err != nil {
				t.Fatal(err)
			}
			nodes[name] = n
		}
		ctx, cancel := context.WithCancel(t.Context())
		var backup bytes.Buffer
		for range 3 { // tokens grow
			if err := nodes["a"].Lead(ctx, func(context.Context, veche.Term) error { return nil }); err != nil {
				t.Fatal(err)
			}
		}
		if err := nodes["b"].Snapshot(ctx, &backup); err != nil {
			t.Fatal(err)
		}
		if err := nodes["a"].Lead(ctx, func(_ context.Context, term veche.Term) error {
			if err := nodes["c"].Restore(t.Context(), &backup); err != nil {
				t.Error(err)
			}
			if _, err := nodes["a"].ProposeIn(t.Context(), term, []byte("x")); err != nil {
				t.Errorf("after Restore: %v", err)
			}
			cancel()
			if err := nodes["b"].Transfer(t.Context(), "b"); err != nil {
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
		for _, n := range nodes {
			_ = n.Close(t.Context())
		}
	})
}
