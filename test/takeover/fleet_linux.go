package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"veche/internal/dev/beam"
	"veche/internal/dev/journal"
	"veche/internal/sys/sleep"
)

// A fleet is Erlang nodes with a store, or holders of an advisory lock, which an orchestrator replaces.
type fleet struct {
	tools
	*journal.Journal
	site    *machineSite
	running []*vessel // oldest first
	started int

	logMu  sync.Mutex  // guards: log, starts
	log    []string    // the latest lines that were not for the journal
	starts []time.Time // of the nodes' applications
}

// A vessel is one node of a fleet.
type vessel struct {
	*beam.Family
	node int
	addr string
}

// sail calls play while the fleet has no nodes yet. It returns the history once all processes have ended.
func (f *fleet) sail(ctx context.Context, play func() error) ([]journal.Term, error) {
	err := play()
	if err != nil && ctx.Err() == nil {
		f.logMu.Lock()
		err = fmt.Errorf("%w\nThe nodes' latest output:\n%s", err, strings.Join(f.log, "\n"))
		f.logMu.Unlock()
	}
	err = errors.Join(err, f.stop(ctx, syscall.SIGKILL, f.running...))
	if found := journal.Violations(f.History()); len(found) > 0 {
		err = errors.Join(err, fmt.Errorf("two masters, or a falling token: %s", strings.Join(found, "; ")))
	}
	return f.History(), err
}

// start starts some nodes, and does not wait for them.
func (f *fleet) start(count int) (all []*vessel, err error) {
	// Schedulers that spin keep yielding the CPU, so on a busy machine a node would need a minute to start.
	erl := append(strings.Fields("erl +S 1 +SDcpu 1 +SDio 1 +sbwt none +sbwtdcpu none +sbwtdio none -noinput -pa"), f.ebin,
		"-veche", "program", fmt.Sprintf("%q", filepath.Join(f.programs, "veche")),
		"-veche", "args", `["--log-format=text"]`, "-run", "contender", "veche", "0")
	for range count {
		v := &vessel{node: f.started}
		f.started++
		if v.Family, v.addr, err = f.site.launch(v.node, erl, func(line string) { f.note(v.node, line) }); err != nil {
			return nil, err
		}
		f.running, all = append(f.running, v), append(all, v)
	}
	return all, nil
}

func (f *fleet) note(node int, line string) {
	f.logMu.Lock()
	defer f.logMu.Unlock()
	if line == "ready" {
		f.starts = append(f.starts, time.Now())
	}
	if f.Record(node, line) {
		return
	}
	f.log = append(f.log[max(0, len(f.log)+1-logLines):], nodeName(node)+": "+line)
}

// add starts some nodes, and waits until all nodes are ready.
func (f *fleet) add(ctx context.Context, count int) error {
	if _, err := f.start(count); err != nil {
		return err
	}
	return f.awaitReady(ctx)
}

var probes = &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: time.Second}

// isConnected reports whether a holder of the lock has a connection.
func (v *vessel) isConnected() bool {
	res, err := probes.Get("http://" + v.addr)
	if err != nil {
		return false
	}
	defer res.Body.Close()
	return res.StatusCode == http.StatusOK
}

func (f *fleet) awaitReady(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, hang)
	defer cancel()
	if f.site.command == nil {
		return f.AwaitReady(ctx, f.started)
	}
	for _, v := range f.running {
		for !v.isConnected() {
			if sleep.For(ctx, 50*time.Millisecond); ctx.Err() != nil {
				return fmt.Errorf("wait until %s is ready: %w", nodeName(v.node), ctx.Err())
			}
		}
	}
	return nil
}

// stop sends a signal to some nodes at once, and waits for their end.
func (f *fleet) stop(ctx context.Context, sig syscall.Signal, vessels ...*vessel) (err error) {
	vessels = slices.Clone(vessels)
	for _, v := range vessels {
		if sig == syscall.SIGKILL { // or the steward might report its application's death, before it is killed too
			err = errors.Join(err, v.Freeze())
		}
	}
	for _, v := range vessels {
		if sig == syscall.SIGKILL {
			v.SignalAll(sig)
		} else {
			err = errors.Join(err, v.First.Signal(sig))
		}
	}
	for _, v := range vessels {
		select {
		case <-v.Gone:
		case <-ctx.Done():
		case <-time.After(release):
			err = errors.Join(err, fmt.Errorf("%s has not ended %v after the signal", nodeName(v.node), release))
		}
		err = errors.Join(err, v.End(0))
		f.site.ended(v.node)
		f.running = slices.DeleteFunc(f.running, func(o *vessel) bool { return o == v })
	}
	return err
}

// roll replaces all nodes, one at a time. The new one is ready before the old one gets SIGTERM.
func (f *fleet) roll(ctx context.Context) error {
	for _, old := range slices.Clone(f.running) {
		if err := errors.Join(f.add(ctx, 1), f.stop(ctx, syscall.SIGTERM, old)); err != nil {
			return err
		}
	}
	return nil
}

// unbroken calls play, and returns the longest time without a master meanwhile.
func (f *fleet) unbroken(ctx context.Context, play func() error) (time.Duration, error) {
	if _, err := f.Master(ctx); err != nil {
		return 0, err
	}
	began := time.Now()
	if err := play(); err != nil {
		return 0, err
	}
	last, err := f.Master(ctx)
	return journal.Vacancy(f.History(), began, last.Last), err
}
