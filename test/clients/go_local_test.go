//go:build system || clients

package clients

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"veche/elect"
	"veche/internal/dev/testenv"
)

// Package elect has a local mode, a status and priorities.
func TestGo_LocalStatusAndRanks(t *testing.T) {
	t.Parallel()
	s := startService(t)
	t.Run("local beside a cluster", s.localBesideCluster)
	t.Run("depose", s.depose)
	t.Run("status", s.status)
	t.Run("status while down", s.statusWhileDown)
	t.Run("ranks", s.ranks)
	t.Run("try", s.tryLead)
	t.Run("once", s.once)
	t.Run("wrong ranks", s.wrongRanks)
	t.Run("old program", oldProgram)
}

// writeScript returns the path of a new shell script.
func writeScript(t *testing.T, text string) string {
	script := filepath.Join(t.TempDir(), "veche")
	syscall.ForkLock.RLock() // a child of another test must not inherit the open file
	defer syscall.ForkLock.RUnlock()
	must(t, os.WriteFile(script, []byte("#!/bin/sh\n"+text+"\n"), 0o700))
	return script
}

// recording returns a script that starts a program, and a function that returns the id of its latest process.
func recording(t *testing.T, program string) (script string, pid func() int) {
	script = writeScript(t, `echo $$ >"$0.pid"; exec '`+program+`' "$@"`)
	return script, func() int {
		text, err := os.ReadFile(script + ".pid")
		must(t, err)
		pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
		must(t, err)
		return pid
	}
}

func startLocal(t *testing.T, program string) *elect.Steward {
	s, err := elect.Start(elect.Config{Local: true, Name: "a", Program: program, TTL: 10 * hang, Stderr: t.Output(), Logger: slog.New(slog.DiscardHandler)})
	must(t, err)
	t.Cleanup(func() { must(t, s.Close(context.Background())) })
	return s
}

// keepLeading leads an election until the test ends, and returns the causes with which its terms end.
func keepLeading(t *testing.T, s *elect.Steward, name string, options ...elect.Option) <-chan error {
	causes := make(chan error, 1000)
	var lead sync.WaitGroup
	t.Cleanup(lead.Wait)
	lead.Go(func() {
		wantError(t, "Lead", s.Lead(t.Context(), name, func(ctx context.Context, _ elect.Term) error {
			<-ctx.Done()
			causes <- context.Cause(ctx)
			return nil
		}, options...), context.Canceled)
	})
	return causes
}

func wantText(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want %q", err, text)
	}
}

func isMaster(e elect.Election) bool { return e.Master }

// Goal: local mode is never mixed with a cluster. Method: try each setting.
func (s service) localBesideCluster(t *testing.T) {
	for flag, cfg := range map[string]elect.Config{
		"--endpoints": {Endpoints: []string{s.endpoint}},
		"--peers":     {Peers: map[string]string{"a": s.endpoint}},
		"--join":      {Join: []string{s.endpoint}},
	} {
		cfg.Local, cfg.Program, cfg.Stderr = true, s.program, t.Output()
		_, err := elect.Start(cfg)
		wantText(t, err, "--local cannot be combined with "+flag)
	}
}

// Goal: a deposed term ends like a lost one, and a test that alternates AwaitMaster and Depose has
// no race. Method: do so many times.
func (s service) depose(t *testing.T) {
	a, ctx := startLocal(t, s.program), bounded(t)
	if a.Depose("job") {
		t.Error("a term was deposed before Lead")
	}
	causes := keepLeading(t, a, "job")
	var last uint64
	for range 100 {
		master, err := a.AwaitMaster(ctx, "job")
		if must(t, err); master.Token <= last || !a.Depose("job") {
			t.Fatalf("%+v follows the token %d, or has no job", master, last)
		}
		last = master.Token
		wantError(t, "the job's context", <-causes, elect.ErrDeposed)
	}
}

// Goal: AwaitMaster and Status tell who leads and who waits. Method: two stewards compete.
func (s service) status(t *testing.T) {
	a, b, ctx := s.start(t, elect.Config{Name: "a"}), s.start(t, elect.Config{}), bounded(t)
	short, cancel := context.WithTimeout(ctx, 50*time.Millisecond)
	defer cancel()
	_, err := b.AwaitMaster(short, "status")
	wantError(t, "without a master", err, context.DeadlineExceeded)
	_, err = b.AwaitMaster(ctx, "")
	wantText(t, err, "name of an election is empty")
	_, err = a.Join(ctx, "status.group")
	must(t, err)

	keepLeading(t, a, "status")
	master, err := b.AwaitMaster(ctx, "status")
	must(t, err)
	awaitStatus(t, a, "status", isMaster)
	want := elect.Status{Ready: true, Elections: map[string]elect.Election{"status": {Master: true, Token: master.Token}}}
	if got := a.Status(ctx); master.Value != "a" || !reflect.DeepEqual(got, want) {
		t.Errorf("the master is %+v, and its status %+v", master, got)
	}
	waiter(ctx, t, b, "status")
	must(t, b.Close(ctx))
	_, err = b.AwaitMaster(ctx, "status")
	wantError(t, "after Close", err, elect.ErrClosed)
	if got := b.Status(ctx); got.Ready || got.Reason != elect.ErrClosed.Error() || len(got.Elections) > 0 {
		t.Errorf("after Close, the status is %+v", got)
	}
}

// Goal: Status answers without a cluster, and without a steward. Method: take each away.
func (s service) statusWhileDown(t *testing.T) {
	script, pid := recording(t, s.program)
	s.endpoint = testenv.FreeAddr(t)
	a, ctx := s.start(t, elect.Config{Program: script, TTL: time.Second}), bounded(t)
	waiter(ctx, t, a, "down")
	check := func() (reason string) {
		got := a.Status(ctx)
		if must(t, ctx.Err()); got.Ready || got.Reason == "" || got.Elections["down"] != (elect.Election{Waiting: 1}) {
			t.Fatalf("the status is %+v", got)
		}
		return got.Reason
	}
	check()
	must(t, errors.Join(os.Remove(script), syscall.Kill(pid(), syscall.SIGKILL)))
	for !strings.Contains(check(), "start the steward") {
		<-time.After(time.Millisecond)
	}
}

// Goal: a master gives way to a higher priority, and for spreading, as if it had lost its term.
// Method: a leads all elections before b enters them.
func (s service) ranks(t *testing.T) {
	const ttl = 10 * time.Second // spreading waits for a part of it
	a, b, ctx := s.start(t, elect.Config{Name: "a", TTL: ttl}), s.start(t, elect.Config{Name: "b", TTL: ttl}), bounded(t)
	causes := keepLeading(t, a, "priority", elect.WithPriority(0))
	awaitStatus(t, a, "priority", isMaster)
	keepLeading(t, b, "priority", elect.WithPriority(math.MaxInt64))
	awaitQueue(t, a, "priority", "b", "a")
	wantError(t, "the job's context", <-causes, elect.ErrDeposed)

	names := []string{"spread0", "spread1", "spread2", "spread3"}
	for _, name := range names {
		keepLeading(t, a, name, elect.WithSpread())
		awaitStatus(t, a, name, isMaster)
	}
	for _, name := range names {
		keepLeading(t, b, name, elect.WithSpread())
	}
	for !slices.ContainsFunc(names, func(name string) bool { return b.Status(ctx).Elections[name].Master }) {
		must(t, ctx.Err())
	}
}

// Goal: bad ranks get a clear error. Method: try each.
func (s service) wrongRanks(t *testing.T) {
	a, ctx := s.start(t, elect.Config{}), bounded(t)
	wantText(t, a.Lead(ctx, "wrong", nil, elect.WithPriority(-1)), "the priority is -1; it must not be negative")
	for _, option := range []elect.Option{elect.WithPriority(0), elect.WithSpread()} {
		_, err := a.Join(ctx, "wrong", option)
		wantText(t, err, "a group has no master")
	}
}

// Goal: the refusal of compete is explained, and a steward without settings can warn the user. Method: a
// script refuses every line, and logs its arguments and those lines.
func oldProgram(t *testing.T) {
	var log strings.Builder
	s, err := elect.Start(elect.Config{Stderr: &log, Program: writeScript(t, `echo "$*" >&2; read -r _; echo hello 1 3600000 100
		while read -r verb name rest; do echo $verb $name $rest >&2; echo "error unknown%20line $verb $name"; done`)})
	must(t, err)
	ctx := bounded(t)
	wantText(t, s.Lead(ctx, "job", nil), "unknown line")
	for _, options := range [][]elect.Option{{elect.WithPriority(0)}, {elect.WithSpread(), elect.WithValue("v"), elect.WithPriority(7)}} {
		wantText(t, s.Lead(ctx, "job", nil, options...), "unknown line")
	}
	must(t, s.Close(ctx))
	if want := "elect --stdio --kill-overdue\ncampaign job\ncompete job 0 0\ncompete job 7 1 v\n"; log.String() != want {
		t.Errorf("the log is %q, want %q", &log, want)
	}
}

// Goal: Get reads what a master has put, the steward's log reaches Config.Logger but for locks,
// and a standby never leads.
func TestGo_ReadsLogsAndStandsBy(t *testing.T) {
	t.Parallel()
	ctx, log := bounded(t), new(strings.Builder)
	cfg := elect.Config{Program: testenv.Veche(t), Local: true, Logger: slog.New(slog.NewTextHandler(log, nil))}
	s, err := elect.Start(cfg)
	must(t, err)
	for _, want := range []string{"false", "true"} {
		must(t, s.Lead(ctx, "invoice", func(ctx context.Context, term elect.Term) error {
			if value, exists, err := s.Get(ctx, "key"); fmt.Sprint(exists) != want || value != "" || err != nil {
				t.Errorf("the value is %q, %v, %v", value, exists, err)
			}
			return s.PutIn(ctx, term, "key", "")
		}))
	}
	terms, err := s.History(ctx, "invoice")
	if err != nil || !strings.HasSuffix(terms[0].Master, fmt.Sprint("/", os.Getpid())) {
		t.Errorf("the history does not name this process: %v, %v", terms, err)
	}
	must(t, s.Close(ctx))
	if text := log.String(); !strings.Contains(text, `level=INFO msg="local mode`) || strings.Contains(text, "invoice") {
		t.Errorf("the log is:\n%s", text)
	}

	cfg.Standby = true
	s, err = elect.Start(cfg)
	must(t, err)
	if err := s.TryLead(ctx, "job", nil); !errors.Is(err, elect.ErrBusy) {
		t.Errorf("a standby gets %v", err)
	}
	must(t, s.Close(ctx))
}
