package veche

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"veche/internal/sys/secure"
	"veche/internal/sys/secure/securetest"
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

// Goal: a job runs at one member at a time, whatever makes another one lead: the job
// returns, its member closes, or comes back. Method: three members in Lead; each job counts
// itself, and ends when its context does.
func TestLead_OneJobAtATime(t *testing.T) { bed.Virtual(t, "a b c", oneJobAtATime) }

func oneJobAtATime(t *testing.T, w *cluster) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	var running, met atomic.Int32
	var mu sync.Mutex // guards: tokens, where
	var tokens []uint64
	where := ""
	leave := make(chan struct{}) // makes a job return by itself
	var before Term              // the last job's
	job := func(name string, n *Node) func(context.Context, Term) error {
		return func(ctx context.Context, term Term) error {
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
	lead := func(name string) {
		n := w.Open(name, &list{}, Config{})
		w.Tasks.Go(func() {
			for n.Lead(ctx, job(name, n)) == nil { // it returned by itself
			}
		})
	}
	for name := range w.Peers {
		lead(name)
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
	if err := w.Nodes[at].Lead(ctx, emptyJob); err != ErrLeading {
		t.Errorf("a second Lead: %v", err)
	}
	for round := 1; round <= 6; round++ {
		if round%2 == 1 {
			leave <- struct{}{}
			at = next(round)
			continue
		}
		if err := w.Nodes[at].Close(ctx); err != nil {
			t.Fatal(err)
		}
		closed := at
		at = next(round)
		lead(closed)
	}
	cancel()
	w.Tasks.Wait()
	if n := met.Load(); n != 0 {
		t.Errorf("two jobs ran at once %d times", n)
	}
	if !slices.IsSorted(tokens) || len(slices.Compact(slices.Clone(tokens))) != len(tokens) {
		t.Errorf("the tokens were %v", tokens)
	}
}

// Goal: a set-up that cannot work is refused with the remedy, and leaves nothing open.
func TestOpen_Refuses(t *testing.T) { bed.Virtual(t, "a b c", openRefuses) }

func openRefuses(t *testing.T, w *cluster) {
	peers := w.Peers
	n := w.OpenIn("a", "a", map[string]string{"a": peers["a"]}, nil, Config{Found: true})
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
		{"a", "b", peers, []Config{{}}, "belongs to the member a"},
		{"d", "d", peers, []Config{{}}, "not among the peers, which are a, b, c"},
		{"b", "b", map[string]string{"b": peers["b"]}, []Config{{}}, "Config.Found"},
		{"b", "b", map[string]string{"b": peers["b"], "c": peers["b"]}, []Config{{}}, "same address"},
		{"b", "b", map[string]string{"b": "10.0.0.1"}, []Config{{Found: true}}, "host:port"},
		{"b", "b", peers, []Config{{Heartbeat: 50}}, "time.Millisecond"},
		{"b", "b", peers, []Config{{Heartbeat: time.Second}}, "at most half of the smallest election timeout"},
		{"b", "b", peers, []Config{{StopGrace: time.Second}}, "a third of ElectionTimeout"},
		{"b", "b", peers, []Config{{}, {}}, "more than one Config"},
	} {
		c.config[0].Test = w.Member("a")
		if _, err := Open(c.dir, c.name, c.peers, nil, c.config...); err == nil || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s in %s: %v; want: %s", c.name, c.dir, err, c.says)
		}
	}
}

// Goal: a member does not start with the keys of another one or of a client. Method: both.
func TestTLS_WrongKeys(t *testing.T) {
	keys, peers := securetest.New(t), map[string]string{"a": "127.0.0.1:0", "b": "127.0.0.2:0"}
	_, err := Open(t.TempDir(), "a", peers, nil, Config{TLS: keys.Dir(secure.Member, "b")})
	if err == nil || !strings.Contains(err.Error(), "is that of member b; make one for the member a") {
		t.Errorf("a has the keys of b: %v", err)
	}
	_, err = Open(t.TempDir(), "a", peers, nil, Config{TLS: keys.Dir(secure.Writer, "a")})
	if err == nil || !strings.Contains(err.Error(), "is that of writer a") {
		t.Errorf("a has the keys of a client: %v", err)
	}
}
