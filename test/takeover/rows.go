package main

import (
	"syscall"
	"time"

	"veche/internal/dev/beam"
)

// fault prepares an event for a master, and returns the function that causes it.
type fault func(c *beam.Family, master term) (cause func() error, err error)

func signalFirst(sig syscall.Signal) fault {
	return func(c *beam.Family, _ term) (func() error, error) {
		return func() error { return c.First.Signal(sig) }, nil
	}
}

func killCommand(c *beam.Family, master term) (func() error, error) {
	command, err := c.Descendant(master.pid)
	return command.Kill, err
}

func killSteward(c *beam.Family, _ term) (func() error, error) {
	steward, err := c.Steward()
	return steward.Kill, err
}

// killContainer kills all processes at once. They are stopped first, so that the steward cannot release the term in between.
func killContainer(c *beam.Family, _ term) (func() error, error) {
	return func() error {
		c.SignalAll(syscall.SIGSTOP)
		c.SignalAll(syscall.SIGKILL)
		return nil
	}, nil
}

func loseMachine(c *beam.Family, _ term) (func() error, error) {
	return func() error {
		c.SignalAll(syscall.SIGSTOP)
		return nil
	}, nil
}

// row is one measurement of the benchmark.
type row struct {
	event, by string
	setup     setup
	fault     fault // nil if the row measures idle CPU
	samples   int
	waits     bool // it mostly waits for a timeout, so it may run beside others

	median, p90 time.Duration // the targets; 0 for none
	cpu         float64       // the target in percent of a core
	like        string        // rows of global and etcdctl with this event are compared with it
}

// The events that global or etcdctl go through as well.
const (
	appKilled     = "application killed"
	appFrozen     = "application frozen"
	commandKilled = "command killed"
	frontKilled   = "front killed"
	bothKilled    = "container killed"
	machineLost   = "machine lost"
)

func (r row) name() string { return r.event + ", " + r.by }

// ours reports whether the row measures Veche.
func (r row) ours() bool { return r.setup.kind == erlang || r.setup.kind == command }

// rows returns the benchmark's rows in the order of its table.
func rows(frozenGlobal bool) (all []row) {
	const ms = time.Millisecond
	kill, stop := signalFirst(syscall.SIGKILL), signalFirst(syscall.SIGSTOP)
	of := func(k kind) setup { return setup{kind: k, nodes: 3, ttl: defaultTTL} }
	large, short := of(erlang), of(erlang)
	large.mib, short.ttl = 1024, 500*ms
	for _, r := range []row{
		{event: appKilled, setup: of(erlang), fault: kill, samples: 20, median: 10 * ms, p90: 25 * ms, like: appKilled},
		{event: appKilled + ", 1 GiB", setup: large, fault: kill, samples: 10, median: 10 * ms, p90: 25 * ms, like: appKilled + ", 1 GiB"},
		{event: bothKilled, setup: of(erlang), fault: killContainer, samples: 20, median: 50 * ms, like: bothKilled},
		{event: bothKilled + ", 1 GiB", setup: large, fault: killContainer, samples: 5, like: bothKilled + ", 1 GiB"},
		{event: commandKilled, setup: of(command), fault: killCommand, samples: 20, median: 25 * ms, like: commandKilled},
		{event: frontKilled, setup: of(command), fault: kill, samples: 20, median: 25 * ms, like: frontKilled},
		{event: appFrozen, setup: of(erlang), fault: stop, samples: 10, waits: true, median: defaultTTL/2 + 100*ms, like: appFrozen},
		{event: "steward lost", setup: of(erlang), fault: killSteward, samples: 10, waits: true, median: 3500 * ms, like: frontKilled},
		{event: machineLost, setup: of(erlang), fault: loseMachine, samples: 10, waits: true, median: 3500 * ms, like: machineLost},
		{event: machineLost + ", TTL 500 ms", setup: short, fault: loseMachine, samples: 10, waits: true, median: 1000 * ms, like: machineLost},
		{event: "idle", setup: of(erlang), samples: 10},
	} {
		r.by, r.setup.peers, r.cpu = "--peers", true, 3
		all = append(all, r)
		if e := r; r.event == bothKilled {
			e.by, e.setup.ephemeral = "--ephemeral", true
			all = append(all, e)
		}
		r.by, r.setup.peers, r.cpu = "--endpoints", false, 1
		all = append(all, r)
	}
	large.kind = global
	all = append(all,
		row{event: appKilled, by: "global", setup: of(global), fault: kill, samples: 20},
		row{event: appKilled + ", 1 GiB", by: "global", setup: large, fault: kill, samples: 5},
		row{event: bothKilled, by: "global", setup: of(global), fault: killContainer, samples: 20},
		row{event: bothKilled + ", 1 GiB", by: "global", setup: large, fault: killContainer, samples: 5})
	if frozenGlobal {
		all = append(all, row{event: appFrozen, by: "global", setup: of(global), fault: stop, samples: 1, waits: true})
	}
	return append(all,
		row{event: commandKilled, by: "etcdctl lock", setup: of(etcdctl), fault: killCommand, samples: 20},
		row{event: frontKilled, by: "etcdctl lock", setup: of(etcdctl), fault: kill, samples: 10, waits: true},
		row{event: machineLost, by: "etcdctl lock", setup: of(etcdctl), fault: loseMachine, samples: 10, waits: true})
}
