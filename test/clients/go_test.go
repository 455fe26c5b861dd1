//go:build system || clients

package clients

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"veche/elect"
	"veche/internal/dev/testenv"
)

// Package elect passes the transcripts.
func TestGo_Transcripts(t *testing.T) {
	t.Parallel()
	self, err := os.Executable()
	must(t, err)
	playTranscripts(t, nil, self, "puppet")
}

// Its locks say that they are locks.
func TestGo_LocksSaySo(t *testing.T) {
	t.Parallel()
	self, err := os.Executable()
	must(t, err)
	playFiles(t, []string{"testdata/locks.txt"}, nil, self, "puppet")
}

// Package elect works with real stewards and a real service.
func TestGo_RealSteward(t *testing.T) {
	t.Parallel()
	s := startService(t)
	t.Run("wrong settings", s.wrongSettings)
	t.Run("wrong calls", s.wrongCalls)
	t.Run("succession", s.succession)
	t.Run("panic", s.panickingJob)
	t.Run("many elections", s.manyElections)
	t.Run("deleted key", s.deletedKey)
	t.Run("close gives up", s.closeGivesUp)
	t.Run("close with an ended context", s.closeWithEndedContext)
	t.Run("voters", s.voters)
}

// start starts a steward with a TTL that outlasts a stall of the machine.
func (s service) start(t *testing.T, cfg elect.Config) *elect.Steward {
	t.Helper()
	if cfg.Program == "" {
		cfg.Program = s.program
	}
	if s.isStore() {
		cfg.Store = s.endpoint
	} else if cfg.Peers == nil {
		cfg.Endpoints = []string{s.endpoint}
	}
	cfg.TTL, cfg.Stderr, cfg.Logger = cmp.Or(cfg.TTL, 30*time.Second), t.Output(), slog.New(slog.NewTextHandler(t.Output(), nil))
	steward, err := elect.Start(cfg)
	must(t, err)
	t.Cleanup(func() { must(t, steward.Close(context.Background())) })
	return steward
}

func bounded(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), hang)
	t.Cleanup(cancel)
	return ctx
}

func wantError(t *testing.T, what string, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

// awaitState reads states until ok accepts one.
func awaitState[T any](t *testing.T, states iter.Seq2[T, error], ok func(T) bool) {
	t.Helper()
	for state, err := range states {
		if must(t, err); ok(state) {
			return
		}
	}
	t.Fatal("the states ended without an error")
}

func awaitQueue(t *testing.T, s *elect.Steward, name string, values ...string) {
	t.Helper()
	awaitState(t, s.Observe(bounded(t), name), func(queue []elect.Member) bool {
		return slices.EqualFunc(queue, values, func(m elect.Member, value string) bool { return m.Value == value })
	})
}

func (s service) wrongSettings(t *testing.T) {
	for want, cfg := range map[string]elect.Config{
		"--ttl":           {TTL: time.Millisecond},
		"--grace":         {StopGrace: time.Hour},
		"no-such-keys":    {TLS: "no-such-keys"},
		"--no-such-flag":  {Args: []string{"--no-such-flag"}},
		"no-such-program": {Program: "no-such-program"},
	} {
		fromSteward := cfg.Program == ""
		if fromSteward {
			cfg.Program = s.program
		}
		cfg.Endpoints, cfg.Stderr = []string{s.endpoint}, t.Output()
		_, err := elect.Start(cfg)
		if err == nil || !strings.Contains(err.Error(), want) || errors.As(err, new(elect.StewardError)) != fromSteward {
			t.Errorf("got %T %[1]v, want an error about %s", err, want)
		}
	}
}

func (s service) wrongCalls(t *testing.T) {
	a, ctx := s.start(t, elect.Config{}), bounded(t)
	must(t, a.Lead(ctx, "calls", func(ctx context.Context, term elect.Term) error {
		_, joined := a.Join(ctx, "calls")
		wantError(t, "Join", joined, elect.ErrEntered)
		for want, err := range map[string]error{
			"name of an election is empty": a.Lead(ctx, "", nil),
			"the limit is 65536":           a.Lead(ctx, "other", nil, elect.WithValue(strings.Repeat("v", 64<<10+1))),
			"key is empty":                 a.PutIn(ctx, term, "", "v"),
			"have 6291457 bytes":           a.PutIn(ctx, term, "k", strings.Repeat("v", 6<<20)),
			"not one of this steward":      a.PutIn(ctx, elect.Term{}, "k", "v"),
		} {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %q", err, want)
			}
		}
		return a.PutIn(ctx, term, "calls.done", "")
	}))
	must(t, a.Close(ctx))
	wantError(t, "Lead after Close", a.Lead(ctx, "calls", nil), elect.ErrClosed)
	for _, err := range a.Follow(ctx, "key") {
		wantError(t, "Follow after Close", err, elect.ErrClosed)
	}
}

func (s service) succession(t *testing.T) {
	const name = "вече a/b\n"
	a, b, ctx := s.start(t, elect.Config{Name: "a"}), s.start(t, elect.Config{Name: "b", Value: "-b, b"}), bounded(t)
	var first elect.Term
	second, own := make(chan error), errors.New("the job's own error")
	wantError(t, "Lead", a.Lead(ctx, name, func(jobCtx context.Context, term elect.Term) error {
		first = term
		go func() {
			second <- b.Lead(ctx, name, func(ctx context.Context, term elect.Term) error {
				if first.Valid() || !term.Valid() || term.Token() <= first.Token() {
					t.Errorf("term %d is valid: %v; term %d: %v", first.Token(), first.Valid(), term.Token(), term.Valid())
				}
				wantError(t, "a late write", a.PutIn(ctx, first, "result", "late"), elect.ErrDeposed)
				return b.PutIn(ctx, term, "result", "b")
			})
		}()
		awaitQueue(t, a, name, "a", "-b, b")
		must(t, a.PutIn(jobCtx, term, "result", "a"))
		awaitState(t, b.Follow(ctx, "result"), func(v elect.Value) bool { return v == elect.Value{Text: "a", Exists: true} })
		return own
	}), own)
	must(t, <-second)
	awaitState(t, a.Follow(ctx, "result"), func(v elect.Value) bool { return v.Text == "b" })
	awaitQueue(t, a, name)
}

func (s service) panickingJob(t *testing.T) {
	a := s.start(t, elect.Config{})
	var held elect.Term
	defer func() {
		if got := recover(); got != "job" || held.Valid() {
			t.Errorf("recovered %v; the term is valid: %v", got, held.Valid())
		}
		awaitQueue(t, a, "panic")
	}()
	must(t, a.Lead(bounded(t), "panic", func(_ context.Context, term elect.Term) error {
		held = term
		panic("job")
	}))
}

// manyElections holds 300 terms at once. Close ends them all, and they stay valid until their jobs return.
func (s service) manyElections(t *testing.T) {
	const n = 300
	a, ctx := s.start(t, elect.Config{}), bounded(t)
	var leads sync.WaitGroup
	var running, orderly atomic.Int64
	for i := range n {
		leads.Go(func() {
			wantError(t, "Lead", a.Lead(ctx, "many/"+strconv.Itoa(i), func(jobCtx context.Context, term elect.Term) error {
				if running.Add(1) == n {
					leads.Go(func() { wantError(t, "Close", a.Close(ctx), nil) })
				}
				if <-jobCtx.Done(); context.Cause(jobCtx) == elect.ErrClosed && term.Valid() {
					orderly.Add(1)
				}
				return nil
			}), elect.ErrClosed)
		})
	}
	leads.Wait()
	if left := s.deleteKeys(t, "many"); orderly.Load() != n || left != 0 {
		t.Errorf("%d of %d jobs ended in order, and %d keys are left", orderly.Load(), n, left)
	}
}

// deletedKey deletes the key of a job that ignores its context. Overdue is called, and Lead continues.
func (s service) deletedKey(t *testing.T) {
	overdue := make(chan struct{})
	a, ctx := s.start(t, elect.Config{StopGrace: 50 * time.Millisecond, Overdue: sync.OnceFunc(func() { close(overdue) })}), bounded(t)
	var tokens []uint64
	must(t, a.Lead(ctx, "deleted", func(jobCtx context.Context, term elect.Term) error {
		if tokens = append(tokens, term.Token()); len(tokens) > 1 {
			return nil
		}
		s.deleteKeys(t, "deleted")
		select {
		case <-overdue:
		case <-ctx.Done():
		}
		if term.Valid() || context.Cause(jobCtx) != elect.ErrDeposed {
			t.Errorf("the term is valid: %v; its cause: %v", term.Valid(), context.Cause(jobCtx))
		}
		wantError(t, "PutIn", a.PutIn(ctx, term, "deleted.late", ""), elect.ErrDeposed)
		return errors.New("dropped")
	}))
	if len(tokens) != 2 || tokens[1] <= tokens[0] {
		t.Errorf("tokens: %v", tokens)
	}
}

// closeGivesUp checks that a terminal's signals do not reach the steward, and that a Close whose
// context ends kills it without releasing the term of a job that still runs.
func (s service) closeGivesUp(t *testing.T) {
	script, latest := recording(t, s.program)
	a, b := s.start(t, elect.Config{Name: "a", Program: script}), s.start(t, elect.Config{})
	pid := latest()
	if group, err := syscall.Getpgid(pid); group != pid {
		t.Errorf("the steward %d is in the process group %d: %v", pid, group, err)
	}
	wantError(t, "Lead", a.Lead(bounded(t), "stubborn", func(context.Context, elect.Term) error {
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		wantError(t, "Close", a.Close(ctx), context.DeadlineExceeded)
		wantError(t, "a signal for the steward", syscall.Kill(pid, 0), syscall.ESRCH)
		awaitQueue(t, b, "stubborn", "a")
		return nil
	}), elect.ErrClosed)
}

// closeWithEndedContext ends the one context of Lead and Close, as a signal does. The TTL is longer than
// the test's timeout, so an empty queue proves a release.
func (s service) closeWithEndedContext(t *testing.T) {
	b := s.start(t, elect.Config{})
	for _, stubborn := range []bool{false, true} {
		a := s.start(t, elect.Config{Name: "a", TTL: 10 * hang})
		ctx, cancel := context.WithCancel(bounded(t))
		defer cancel()
		var began, leads sync.WaitGroup
		lead := func(name string, finish <-chan struct{}) {
			began.Add(1)
			leads.Go(func() {
				wantError(t, "Lead", a.Lead(ctx, name, func(context.Context, elect.Term) error {
					began.Done()
					<-finish
					return nil
				}), context.Canceled)
			})
		}
		_, err := a.Join(ctx, "ended.group")
		must(t, err)
		lead("ended.quick", ctx.Done())
		finish := make(chan struct{})
		if stubborn {
			lead("ended.slow", finish)
		}
		began.Wait()
		cancel()
		err = a.Close(ctx)
		awaitQueue(t, b, "ended.quick")
		awaitQueue(t, b, "ended.group")
		if stubborn {
			wantError(t, "Close", err, context.Canceled)
			awaitQueue(t, b, "ended.slow", "a")
		}
		close(finish)
		leads.Wait()
	}
}

// voters forms a group of three stewards that need no service.
func (s service) voters(t *testing.T) {
	names, peers, dir := []string{"a", "b", "c"}, map[string]string{}, t.TempDir()
	for _, name := range names {
		peers[name] = testenv.FreeAddr(t)
	}
	var stewards []*elect.Steward
	for _, name := range names {
		stewards = append(stewards, s.start(t, elect.Config{Name: name, Peers: peers, DataDir: filepath.Join(dir, name)}))
	}
	var leaves []func()
	for _, steward := range stewards {
		leave, err := steward.Join(bounded(t), "group")
		must(t, err)
		leaves = append(leaves, leave)
	}
	awaitQueue(t, stewards[0], "group", names...)
	for _, leave := range leaves {
		leave()
		leave()
	}
	awaitQueue(t, stewards[0], "group")
	var closing sync.WaitGroup
	for _, steward := range stewards {
		closing.Go(func() { wantError(t, "Close", steward.Close(bounded(t)), nil) })
	}
	closing.Wait()
}
