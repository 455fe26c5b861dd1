package veche

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"veche/vechetest"
)

var changes = flag.Int("changes", 100, "changes of leadership in the tests in virtual time")

// Goal: at no instant are two terms valid, no job overlaps the next one, and tokens grow,
// with clocks at the ends of the drift that leases allow for. Method: three members whose
// clocks run at 0.995, 1 and 1.005; the leader is cut off, frozen, crashed, killed, or told to hand
// over, and after each millisecond of virtual time all terms are compared.
func TestLead_NeverTwoInVirtualTime(t *testing.T) {
	bed.Virtual(t, "a b c", func(t *testing.T, w *cluster) {
		c := newContest(w, Config{})
		for k, name := range []string{"a", "b", "c"} {
			w.Member(name).SetClockRate([]float64{0.995, 1, 1.005}[k])
		}
		random := rand.New(rand.NewPCG(1, 2))
		done := map[string]int{}
		for range *changes {
			at := c.awaitJob()
			m := w.Member(at)
			<-time.After(time.Duration(random.IntN(200)) * time.Millisecond)
			switch random.IntN(5) {
			case 0:
				m.Cut()
				c.awaitOther(at)
				m.Heal()
				done["cut"]++
			case 1:
				c.frozen.Store(&at)
				m.Freeze()
				c.awaitOther(at)
				m.Thaw()
				c.frozen.Store(nil)
				done["frozen"]++
			case 2:
				m.Crash()
				c.enter(at, Config{})
				done["crashed"]++
			case 3:
				m.Kill()
				c.enter(at, Config{})
				done["killed"]++
			case 4:
				if err := w.Nodes[at].Transfer(t.Context(), ""); err != nil {
					t.Errorf("transfer from %s: %v", at, err)
				}
				done["handed over"]++
			}
		}
		w.CloseAll()
		w.Tasks.Wait()
		t.Logf("%d jobs; leaders %v; %d moments compared", len(c.tokens), done, c.looks)
		if !slices.IsSorted(c.tokens) || len(slices.Compact(slices.Clone(c.tokens))) != len(c.tokens) {
			t.Errorf("the tokens are %v", c.tokens)
		}
	})
}

// Goal: a backup replaces the state on all members, whichever is asked, also in another
// cluster; tokens still grow; and what is no backup changes nothing.
func TestNode_RestoresBackups(t *testing.T) {
	bed.Virtual(t, "a b c", func(t *testing.T, w *cluster) {
		ctx := t.Context()
		var file bytes.Buffer
		var tokens []uint64
		for round := range 2 {
			w.World = vechetest.New("a", "b", "c")
			lists, nodes := map[string]*list{}, w.Nodes
			for name := range w.Peers {
				lists[name] = &list{}
				w.Open(name, lists[name], Config{})
			}
			lead := func() {
				job, cancel := context.WithCancel(ctx)
				if err := nodes["a"].Lead(job, func(_ context.Context, term Term) error {
					tokens = append(tokens, term.Token())
					return nil
				}); err != nil {
					t.Error(err)
				}
				cancel()
			}
			propose := func(text string) {
				if _, err := nodes["b"].Propose(ctx, []byte(text)); err != nil {
					t.Fatal(err)
				}
			}
			if round == 0 {
				for range 5 {
					lead()
				}
				propose("kept")
				propose(string(bytes.Repeat([]byte{'x'}, 3<<20))) // several parts
				if err := nodes["c"].Snapshot(ctx, &file); err != nil {
					t.Fatal(err)
				}
			}
			propose("lost")
			broken := bytes.Clone(file.Bytes())
			broken[len(broken)/2]++
			if err := nodes["b"].Restore(ctx, bytes.NewReader(broken)); err != errNoBackup {
				t.Errorf("a damaged backup: %v", err)
			}
			if err := nodes["b"].Restore(ctx, bytes.NewReader(file.Bytes())); err != nil {
				t.Fatal(err)
			}
			propose("new")
			lead()
			for name, n := range nodes {
				if err := n.Read(ctx, func() {
					if all := lists[name].all; len(all) != 3 || all[0] != "kept" || all[2] != "new" {
						t.Errorf("round %d: %s has %d entries", round, name, len(all))
					}
				}); err != nil {
					t.Error(err)
				}
			}
			for _, n := range nodes {
				if err := n.Close(ctx); err != nil {
					t.Error(err)
				}
			}
		}
		if len(tokens) != 7 || !slices.IsSorted(tokens[:6]) || tokens[6] <= tokens[4] {
			t.Errorf("the tokens are %v", tokens)
		}
	})
}

// slowList is a list that takes its time.
type slowList struct {
	list
	pause atomic.Int64
}

func (l *slowList) Apply(e Entry) (any, error) {
	if pause := time.Duration(l.pause.Load()); pause > 0 {
		<-time.After(pause)
	}
	return l.list.Apply(e)
}

// Goal: Propose, Submit and Read return when their contexts end, although the state machine is
// busy, and Submit needs no goroutine. Method: a machine that takes a minute for a command.
func TestNode_KeepsDeadlines(t *testing.T) {
	bed.Virtual(t, "a", func(t *testing.T, w *cluster) {
		l := &slowList{}
		n := w.Open("a", l, Config{Found: true})
		results := make(chan string, 200)
		for k := range 100 {
			n.Submit(t.Context(), fmt.Append(nil, k), func(v any, err error) { results <- fmt.Sprint(v, err) })
		}
		for k := range 100 {
			if got := <-results; got != fmt.Sprint(k+1, nil) {
				t.Fatalf("submission %d returns %s", k, got)
			}
		}
		l.pause.Store(int64(time.Minute))
		for _, call := range []struct { // Read is last, since the others make the machine busy
			name string
			ask  func(context.Context) error
		}{
			{"Propose", func(ctx context.Context) error { _, err := n.Propose(ctx, []byte("slow")); return err }},
			{"Submit", func(ctx context.Context) error {
				failed := make(chan error, 1)
				n.Submit(ctx, []byte("slow"), func(_ any, err error) { failed <- err })
				return <-failed
			}},
			{"Read", func(ctx context.Context) error { return n.Read(ctx, func() {}) }},
		} {
			ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
			began := time.Now()
			if err := call.ask(ctx); !errors.Is(err, context.DeadlineExceeded) || time.Since(began) > 110*time.Millisecond {
				t.Errorf("%s returns %v after %v", call.name, err, time.Since(began))
			}
			cancel()
		}
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		if err := n.Close(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("Close returns %v", err)
		}
		<-n.Done()
	})
}

// Goal: another member runs the job soon after the leader's process has died, and only after an
// election timeout if the leader was cut off, although both runs are exclusive. Method: three
// members that all want to lead, in virtual time.
func TestLead_NextJobSoonAfterADeath(t *testing.T) {
	for _, tc := range []struct {
		name        string
		end         func(*vechetest.Member)
		noLifeLanes bool
		least, most time.Duration
	}{
		{"dead", (*vechetest.Member).Kill, false, 0, 30 * time.Millisecond},
		{"dead without life lanes", (*vechetest.Member).Kill, true, 100 * time.Millisecond, time.Second},
		{"cut off", (*vechetest.Member).Cut, false, 100 * time.Millisecond, time.Second},
	} {
		bed.Virtual(t, "a b c", func(t *testing.T, w *cluster) {
			leads := make(chan string)
			for name := range w.Peers {
				n, ctx := w.Open(name, nil, Config{NoLifeLanes: tc.noLifeLanes}), t.Context()
				go n.Lead(ctx, func(ctx context.Context, _ Term) error {
					leads <- name
					<-ctx.Done()
					return nil
				})
			}
			first := <-leads
			<-time.After(time.Second)
			began := time.Now()
			tc.end(w.Member(first))
			next := <-leads
			if took := time.Since(began); next == first || took < tc.least || took > tc.most {
				t.Errorf("%s: %s leads %v after %s was; want %v to %v", tc.name, next, took, first, tc.least, tc.most)
			}
		})
	}
}

// Goal: a job that ignores the end of its context is reported when another member may lead.
func TestLead_ReportsOverdueJobs(t *testing.T) {
	bed.Virtual(t, "a b c", func(t *testing.T, w *cluster) {
		var overdue atomic.Int64
		for name := range w.Peers {
			w.Open(name, nil, Config{Overdue: func() { overdue.Store(time.Now().UnixNano()) }})
		}
		ctx, cancel := context.WithCancel(t.Context())
		err := w.Nodes["a"].Lead(ctx, func(job context.Context, term Term) error {
			w.Member("a").Cut()
			<-job.Done()
			if context.Cause(job) != ErrDeposed || !term.Valid() {
				t.Errorf("the job ends because of %v, and its term is valid: %v", context.Cause(job), term.Valid())
			}
			ended := time.Now()
			<-time.After(time.Second)
			if late := overdue.Load() - ended.UnixNano(); late < int64(20*time.Millisecond) || late > int64(50*time.Millisecond) {
				t.Errorf("the job is reported after %v", time.Duration(late))
			}
			w.Member("a").Heal()
			cancel()
			return nil
		})
		if err != context.Canceled {
			t.Error(err)
		}
	})
}

// fragile is a list whose process dies of a command.
type fragile struct {
	list
	die func()
}

func (f *fragile) Apply(e Entry) (any, error) {
	if string(e.Data) == "poison" {
		f.die()
		return nil, nil
	}
	return f.list.Apply(e)
}

// Goal: a member that waits before a command says to restart it, and a mended program then applies the command.
func TestNode_MendedProgramAppliesWhatKilled(t *testing.T) {
	bed.Virtual(t, "a", func(t *testing.T, w *cluster) {
		var err error
		for start := 0; !errors.As(err, new(*HeldError)) && start < 10; start++ {
			n := w.Open("a", &fragile{die: w.Member("a").Kill}, Config{Found: true})
			_, err = n.Propose(t.Context(), []byte("poison"))
		}
		for _, text := range []string{fmt.Sprint(err), w.Nodes["a"].Status().Problem} {
			if !strings.Contains(text, "restart it") {
				t.Errorf("the member says %q", text)
			}
		}
		mended := &list{}
		if err := w.Open("a", mended, Config{}).Read(t.Context(), func() {}); err != nil || len(mended.all) == 0 {
			t.Errorf("the mended program has %q, %v", mended.all, err)
		}
	})
}

// Goal: a command that kills the process is skipped on request, and the rest remains. Method:
// one member, whose process dies at each start until it waits.
func TestNode_SkipsWhatKills(t *testing.T) {
	bed.Virtual(t, "a", func(t *testing.T, w *cluster) {
		ctx := t.Context()
		for start := range 10 {
			f := &fragile{die: w.Member("a").Kill}
			n := w.Open("a", f, Config{Found: true})
			if start == 0 {
				_, _ = n.Propose(ctx, []byte("before"))
				_, _ = n.Propose(ctx, []byte("poison"))
			}
			_, err := n.Propose(ctx, []byte("after"))
			if held := new(HeldError); errors.As(err, &held) {
				for err = errors.New(""); err != nil; { // until it leads
					err = n.Skip(ctx, uint64(held.Index))
					<-time.After(time.Millisecond)
				}
				if _, err := n.Propose(ctx, []byte("after")); err != nil || f.all[0] != "before" || slices.Contains(f.all, "poison") {
					t.Errorf("%v; it has %v", err, f.all)
				}
				if err := n.Close(ctx); err != nil {
					t.Error(err)
				}
				t.Logf("it waited after %d starts", start)
				return
			}
		}
		t.Error("it never waits before the command")
	})
}
