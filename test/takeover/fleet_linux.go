package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"veche/cluster"
	"veche/internal/dev/beam"
	"veche/internal/dev/journal"
)

// A site gives each node of a fleet a name and an address that no earlier one had.
type site interface {
	// launch starts the command that erl returns for the steward's flags, and returns the node's peer address.
	launch(node int, erl func(flags []string) *exec.Cmd, line func(string)) (f *beam.Family, addr string, err error)
	// ended is called when a node has ended.
	ended(node int)
}

// A fleet is Erlang nodes with --ephemeral or a store, which an orchestrator replaces.
type fleet struct {
	tools
	*journal.Journal
	site    site
	dir     string
	secret  string
	probe   string    // the route that tells whether a node is ready; empty if nodes have no port
	store   bool      // the nodes have no cluster
	running []*vessel // oldest first
	started int

	logMu    sync.Mutex  // guards: log, founders, starts
	log      []string    // the latest lines that were not for the journal
	founders int         // nodes that have founded a cluster
	starts   []time.Time // of the nodes' applications
}

// A vessel is one node of a fleet.
type vessel struct {
	*beam.Family
	node int
	addr string
}

// sail calls play with a fleet that has no nodes yet. It returns the history once all processes have ended.
func sail(ctx context.Context, t tools, s site, play func(*fleet) error) ([]journal.Term, error) {
	secret, err := exec.Command(filepath.Join(t.programs, "veche"), "secret").Output()
	if err != nil {
		return nil, err
	}
	f := &fleet{tools: t, Journal: journal.New(), site: s, probe: "/readyz", secret: strings.TrimSpace(string(secret))}
	if f.dir, err = os.MkdirTemp("", "veche-fleet-"); err != nil {
		return nil, err
	}
	defer os.RemoveAll(f.dir)
	if err = play(f); err != nil && ctx.Err() == nil {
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
	for range count {
		v := &vessel{node: f.started}
		f.started++
		erl := func(flags []string) *exec.Cmd {
			if !f.store {
				flags = append(flags, "--ephemeral")
			}
			cmd := exec.Command("erl", "-noinput", "+S", "1", "+sbwt", "none", "-pa", f.ebin, "-veche", "program", fmt.Sprintf("%q", filepath.Join(f.programs, "veche")),
				"-veche", "args", "["+quoted(append(flags, "--log-format=text"))+"]", "-run", "contender", "veche", "0")
			// Schedulers that spin keep yielding the CPU, so on a busy machine a node would need a minute to start.
			cmd.Args = slices.Insert(cmd.Args, 1, "+SDcpu", "1", "+SDio", "1", "+sbwtdcpu", "none", "+sbwtdio", "none")
			cmd.Env, cmd.Dir = append(os.Environ(), "VECHE_SECRET="+f.secret, "TMPDIR="+f.dir, "ERL_CRASH_DUMP_SECONDS=0"), f.dir
			return cmd
		}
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
	f.log = append(f.log[max(0, len(f.log)+1-fleetLogLines):], nodeName(node)+": "+line)
	if strings.Contains(line, `msg="founding a cluster"`) {
		f.founders++
	}
}

func (f *fleet) foundersSoFar() int {
	f.logMu.Lock()
	defer f.logMu.Unlock()
	return f.founders
}

// add starts some nodes, and waits until all nodes are ready.
func (f *fleet) add(ctx context.Context, count int) error {
	if _, err := f.start(count); err != nil {
		return err
	}
	return f.awaitReady(ctx)
}

var probes = &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: time.Second}

func (v *vessel) ready() bool { return v.passes("/readyz") }

func (v *vessel) passes(route string) bool {
	res, err := probes.Get("http://" + v.addr + route)
	if err != nil {
		return false
	}
	defer res.Body.Close()
	return res.StatusCode == http.StatusOK
}

func (f *fleet) awaitReady(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, hang)
	defer cancel()
	if f.probe == "" {
		return f.AwaitReady(ctx, f.started)
	}
	for _, v := range f.running {
		for !v.passes(f.probe) {
			if cluster.Pause(ctx, 50*time.Millisecond); ctx.Err() != nil {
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
func (f *fleet) roll(ctx context.Context, each func(old, fresh *vessel)) error {
	for _, old := range slices.Clone(f.running) {
		if err := errors.Join(f.add(ctx, 1), f.stop(ctx, syscall.SIGTERM, old)); err != nil {
			return err
		}
		each(old, f.running[len(f.running)-1])
	}
	return nil
}

// unbroken calls play, and returns the longest time without a master meanwhile. The cluster must not begin again.
func (f *fleet) unbroken(ctx context.Context, play func() error) (time.Duration, error) {
	if _, err := f.Master(ctx); err != nil {
		return 0, err
	}
	began, founders := time.Now(), f.foundersSoFar()
	if err := play(); err != nil {
		return 0, err
	}
	last, err := f.Master(ctx)
	if f.foundersSoFar() != founders {
		err = errors.New("the cluster has begun again")
	}
	return journal.Vacancy(f.History(), began, last.Last), err
}
