package veche

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"veche/internal/dev/loopback"
)

// list is a state machine: all commands, in order.
type list struct{ all []string }

func (l *list) Apply(e Entry) (any, error) {
	if string(e.Data) == "no" {
		return nil, errors.New("the list takes no no")
	}
	l.all = append(l.all, string(e.Data))
	return len(l.all), nil
}

func (l *list) Snapshot() func(io.Writer) error {
	all := slices.Clone(l.all)
	return func(w io.Writer) error {
		for _, s := range all {
			if _, err := fmt.Fprintln(w, s); err != nil {
				return err
			}
		}
		return nil
	}
}

func (l *list) Restore(r io.Reader) error {
	text, err := io.ReadAll(r)
	l.all = nil
	for line := range strings.Lines(string(text)) {
		l.all = append(l.all, strings.TrimSuffix(line, "\n"))
	}
	return err
}

// freePeers returns members with addresses on this machine that no other test uses.
func freePeers(t testing.TB, names ...string) map[string]string {
	t.Helper()
	held, claims, err := loopback.HoldPorts(len(names))
	if err != nil {
		t.Fatal(err)
	}
	peers := map[string]string{}
	for k, name := range names {
		peers[name] = held[k].Addr().String()
		held[k].Close()
		t.Cleanup(func() { claims[k].Close() })
	}
	return peers
}

func quiet() Config { return Config{Logger: slog.New(slog.DiscardHandler)} }

func openAll(t *testing.T, dir string, peers map[string]string, machine func() StateMachine) map[string]*Node {
	t.Helper()
	nodes := map[string]*Node{}
	for name := range peers {
		n, err := Open(filepath.Join(dir, name), name, peers, machine(), quiet())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = n.Close(t.Context()) })
		nodes[name] = n
	}
	return nodes
}

// Goal: a program replicates its own state machine over three members with what the
// package's documentation shows; errors of the state machine come back as such; and all is
// there after a restart.
func TestNode_ReplicatesAStateMachine(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	dir, peers := t.TempDir(), freePeers(t, "a", "b", "c")
	lists := map[string]*list{}
	for round := range 2 {
		nodes := map[string]*Node{}
		for name := range peers {
			lists[name] = &list{}
			n, err := Open(filepath.Join(dir, name), name, peers, lists[name], quiet())
			if err != nil {
				t.Fatal(err)
			}
			nodes[name] = n
		}
		for k, name := range []string{"a", "b", "c"} {
			v, err := nodes[name].Propose(ctx, []byte(fmt.Sprint(name, round)))
			if err != nil || v != 3*round+k+1 {
				t.Fatalf("propose at %s: %v, %v", name, v, err)
			}
		}
		if _, err := nodes["a"].Propose(ctx, []byte("no")); err == nil || err.Error() != "the list takes no no" {
			t.Errorf("an error of the state machine comes back as %v", err)
		}
		for name, n := range nodes {
			var got []string
			if err := n.Read(ctx, func() { got = slices.Clone(lists[name].all) }); err != nil || len(got) != 3*round+3 {
				t.Errorf("%s holds %v, %v", name, got, err)
			}
		}
		if m := nodes["a"].Members(); len(m) != 3 || m[0] != (Member{"a", peers["a"]}) {
			t.Errorf("the members are %v", m)
		}
		for name, n := range nodes {
			if err := n.Close(ctx); err != nil {
				t.Errorf("close %s: %v", name, err)
			}
		}
	}
}

// Goal: a job runs at one member at a time, whatever makes another one lead: the job
// returns, its member closes, or comes back. Method: three members in Lead; each job counts
// itself, and ends when its context does.
func TestLead_OneJobAtATime(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	dir, peers := t.TempDir(), freePeers(t, "a", "b", "c")
	nodes := openAll(t, dir, peers, func() StateMachine { return &list{} })
	var opened sync.Mutex // guards: nodes
	nodeOf := func(name string) *Node {
		opened.Lock()
		defer opened.Unlock()
		return nodes[name]
	}

	var running, met atomic.Int32
	var mu sync.Mutex // guards: tokens, where
	var tokens []uint64
	where := ""
	leave := make(chan struct{}) // makes a job return by itself
	var before Term              // the last job's
	job := func(name string) func(context.Context, Term) error {
		return func(ctx context.Context, term Term) error {
			n := nodeOf(name)
			if _, err := n.ProposeIn(ctx, term, []byte("mine")); err != nil && ctx.Err() == nil {
				t.Errorf("the leader's own command: %v", err)
			}
			if before != (Term{}) {
				if _, err := n.ProposeIn(ctx, before, []byte("late")); err != ErrDeposed && ctx.Err() == nil {
					t.Errorf("a deposed leader's command: %v", err)
				}
			}
			before = term
			if running.Add(1) != 1 {
				met.Add(1)
			}
			defer running.Add(-1)
			mu.Lock()
			tokens, where = append(tokens, term.Token()), name
			mu.Unlock()
			select {
			case <-ctx.Done():
			case <-leave:
			}
			return nil
		}
	}
	var leading sync.WaitGroup
	lead := func(name string, n *Node) {
		leading.Go(func() {
			for n.Lead(ctx, job(name)) == nil { // it returned by itself
			}
		})
	}
	for name, n := range nodes {
		lead(name, n)
	}
	next := func(after int) (name string) { // waits for another job
		for ctx.Err() == nil {
			mu.Lock()
			name, begun := where, len(tokens)
			mu.Unlock()
			if begun > after {
				return name
			}
			<-time.After(time.Millisecond)
		}
		t.Fatal("no job begins")
		return ""
	}
	at := next(0)
	if err := nodes[at].Lead(ctx, job(at)); err != ErrLeading {
		t.Errorf("a second Lead: %v", err)
	}
	for round := 1; round <= 6; round++ {
		if round%2 == 1 {
			leave <- struct{}{}
			at = next(round)
			continue
		}
		if err := nodes[at].Close(ctx); err != nil {
			t.Fatal(err)
		}
		closed := at
		at = next(round)
		n, err := Open(filepath.Join(dir, closed), closed, peers, &list{}, quiet())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = n.Close(t.Context()) })
		opened.Lock()
		nodes[closed] = n
		opened.Unlock()
		lead(closed, n)
	}
	cancel()
	leading.Wait()
	if n := met.Load(); n != 0 {
		t.Errorf("two jobs ran at once %d times", n)
	}
	if !slices.IsSorted(tokens) || len(slices.Compact(slices.Clone(tokens))) != len(tokens) {
		t.Errorf("the tokens were %v", tokens)
	}
}

// Goal: a set-up that cannot work is refused with the remedy, and leaves nothing open.
func TestOpen_Refuses(t *testing.T) {
	dir, peers := t.TempDir(), freePeers(t, "a", "b", "c")
	alone := map[string]string{"a": peers["a"]}
	n, err := Open(filepath.Join(dir, "a"), "a", alone, nil, Config{Found: true, Logger: quiet().Logger})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := n.Lead(ctx, func(_ context.Context, term Term) error {
		if !term.Valid() || n.Leader() != "a" {
			t.Errorf("the only member leads: %v, %q", term.Valid(), n.Leader())
		}
		return nil
	}); err != nil {
		t.Error(err)
	}
	if err := n.Close(ctx); err != nil {
		t.Error(err)
	}
	for _, c := range []struct {
		dir, name string
		peers     map[string]string
		config    []Config
		says      string
	}{
		{"a", "b", peers, nil, "belongs to the member a"},
		{"d", "d", peers, nil, "not among the peers, which are a, b, c"},
		{"b", "b", map[string]string{"b": peers["b"]}, nil, "Config.Found"},
		{"b", "b", map[string]string{"b": peers["b"], "c": peers["b"]}, nil, "same address"},
		{"b", "b", map[string]string{"b": "10.0.0.1"}, []Config{{Found: true}}, "host:port"},
		{"b", "b", peers, []Config{{Heartbeat: 50}}, "time.Millisecond"},
		{"b", "b", peers, []Config{{Heartbeat: time.Second}}, "at most half of the smallest election timeout"},
		{"b", "b", peers, []Config{{StopGrace: time.Second}}, "a third of ElectionTimeout"},
		{"b", "b", peers, []Config{{}, {}}, "more than one Config"},
	} {
		if _, err := Open(filepath.Join(dir, c.dir), c.name, c.peers, nil, c.config...); err == nil || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s in %s: %v; want: %s", c.name, c.dir, err, c.says)
		}
	}
}

// Goal: members come and go, and leadership moves, whichever member is asked. Method: a
// cluster of one grows to three by invitations, its first member hands over and is removed,
// each time by another member than the leader; a refusal comes back with its reason.
func TestNode_ChangesMembersFromAnywhere(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	dir, peers := t.TempDir(), freePeers(t, "a", "b", "c")
	first, err := Open(filepath.Join(dir, "a"), "a", map[string]string{"a": peers["a"]}, &list{}, Config{Found: true, Logger: quiet().Logger})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := first.Propose(ctx, []byte("early")); err != nil {
		t.Fatal(err)
	}
	nodes, asked := map[string]*Node{"a": first}, first
	for _, name := range []string{"b", "c"} {
		ticket, err := asked.Add(ctx, name, peers[name])
		if err != nil {
			t.Fatalf("add %s: %v", name, err)
		}
		if _, err := Open(filepath.Join(dir, "x"), "x", nil, &list{}, Config{Invitation: ticket}); err == nil {
			t.Error("an invitation for another member is taken")
		}
		l := &list{}
		n, err := Open(filepath.Join(dir, name), name, nil, l, Config{Invitation: ticket, Logger: quiet().Logger})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = n.Close(t.Context()) })
		nodes[name], asked = n, n
		if err := n.Read(ctx, func() {
			if len(l.all) != 1 {
				t.Errorf("%s begins with %v", name, l.all)
			}
		}); err != nil {
			t.Fatal(err)
		}
	}
	if err := nodes["c"].Remove(ctx, "d"); err == nil || !strings.Contains(err.Error(), "no member called d") {
		t.Errorf("a stranger is removed: %v", err)
	}
	for nodes["c"].host.Status().Config.Voters == nil || len(nodes["c"].host.Status().Config.Voters) < 3 {
		select {
		case <-time.After(5 * time.Millisecond):
		case <-ctx.Done():
			t.Fatal("the newcomers do not vote")
		}
	}
	if err := nodes["a"].Transfer(ctx, "b"); err != nil {
		t.Fatal(err)
	}
	if err := nodes["c"].Transfer(ctx, "a"); err != nil {
		t.Fatal(err)
	}
	if err := nodes["c"].Remove(ctx, "a"); err != nil { // it leads
		t.Fatal(err)
	}
	if m := nodes["c"].Members(); len(m) != 2 {
		t.Errorf("the members are %v", m)
	}
	select {
	case <-first.Done():
	case <-ctx.Done():
		t.Error("the removed member does not stop")
	}
	if err := first.Close(ctx); err == nil {
		t.Error("nobody says that it was removed")
	}
	if _, err := nodes["b"].Propose(ctx, []byte("late")); err != nil {
		t.Error(err)
	}
}

// Goal: a member that is opened without peers listens where the others know it.
func TestOpen_ListensOnTheRecordedAddress(t *testing.T) {
	dir, peers := t.TempDir(), freePeers(t, "a")
	for _, given := range []map[string]string{peers, nil} {
		n, err := Open(dir, "a", given, &list{}, Config{Found: true, Logger: quiet().Logger})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := n.Propose(t.Context(), []byte("x")); err != nil {
			t.Error(err)
		}
		conn, err := net.Dial("tcp", peers["a"])
		if err == nil {
			err = conn.Close()
		}
		if err := errors.Join(err, n.Close(t.Context())); err != nil {
			t.Fatalf("with the peers %v: %v", given, err)
		}
	}
}
