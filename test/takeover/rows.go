package main

import (
	"syscall"
	"time"

	"veche/internal/dev/journal"
)

// fault prepares an event for a master, and returns the function that causes it.
type fault func(f *field, master journal.Term) (cause func() error, err error)

func signalFirst(sig syscall.Signal) fault {
	return func(f *field, master journal.Term) (func() error, error) {
		return func() error { return f.candidates[master.Node].First.Signal(sig) }, nil
	}
}

func killCommand(f *field, master journal.Term) (func() error, error) {
	command, err := f.candidates[master.Node].Descendant(master.PID)
	return command.Kill, err
}

func killSteward(f *field, master journal.Term) (func() error, error) {
	steward, err := f.candidates[master.Node].Steward()
	return steward.Kill, err
}

// killContainer kills all processes at once. They are stopped first, so that the steward cannot release the term in between.
func killContainer(f *field, master journal.Term) (func() error, error) {
	return func() error {
		f.signalMachine(master.Node, syscall.SIGSTOP)
		f.signalMachine(master.Node, syscall.SIGKILL)
		return nil
	}, nil
}

func loseMachine(f *field, master journal.Term) (func() error, error) {
	return func() error {
		f.signalMachine(master.Node, syscall.SIGSTOP)
		return nil
	}, nil
}

// row is one measurement of the benchmark.
type row struct {
	event, by string
	setup     setup
	fault     fault // nil if the row measures idle CPU or pauses
	pauses    bool  // it seeks the longest pause that a term survives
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
	leaderLost    = "machine lost with Raft's leader"
	machinePaused = "machine paused"
)

func (r row) name() string { return r.event + ", " + r.by }

// ours reports whether the row measures Veche.
func (r row) ours() bool { return r.setup.kind == erlang || r.setup.kind == command }

// rows returns the benchmark's rows in the order of its table.
func rows(frozenGlobal bool) (all []row) {
	const ms = time.Millisecond
	kill, stop := signalFirst(syscall.SIGKILL), signalFirst(syscall.SIGSTOP)
	of := func(k kind) setup { return setup{kind: k, nodes: 3, ttl: defaultTTL} }
	with := func(k kind, leader place) setup { return setup{kind: k, nodes: 3, ttl: defaultTTL, leader: leader} }
	large, short := of(erlang), with(erlang, elsewhere)
	large.mib, short.ttl = 1024, 500*ms
	for _, r := range []row{
		{event: appKilled, setup: of(erlang), fault: kill, samples: 20, median: 10 * ms, p90: 25 * ms, like: appKilled},
		{event: appKilled + ", 1 GiB", setup: large, fault: kill, samples: 10, median: 10 * ms, p90: 25 * ms, like: appKilled + ", 1 GiB"},
		{event: bothKilled, setup: of(erlang), fault: killContainer, samples: 20, median: 50 * ms, like: bothKilled},
		{event: bothKilled + ", 1 GiB", setup: large, fault: killContainer, samples: 5, like: bothKilled + ", 1 GiB"},
		{event: commandKilled, setup: of(command), fault: killCommand, samples: 20, median: 25 * ms, like: commandKilled},
		{event: frontKilled, setup: of(command), fault: kill, samples: 20, median: 25 * ms, like: frontKilled},
		{event: appFrozen, setup: of(erlang), fault: stop, samples: 10, waits: true, median: defaultTTL, like: appFrozen},
		{event: "steward lost", setup: of(erlang), fault: killSteward, samples: 10, waits: true, median: 3500 * ms, like: frontKilled},
		{event: machineLost, setup: with(erlang, elsewhere), fault: loseMachine, samples: 20, waits: true, median: defaultTTL + 50*ms, like: machineLost},
		{event: leaderLost, setup: with(erlang, withMaster), fault: loseMachine, samples: 10, waits: true, median: 3500 * ms, like: leaderLost},
		{event: machineLost + ", TTL 500 ms", setup: short, fault: loseMachine, samples: 10, waits: true, median: short.ttl + 50*ms},
		{event: machinePaused + ", application", setup: with(erlang, elsewhere), pauses: true, samples: 20, waits: true},
		{event: machinePaused + ", command", setup: with(command, elsewhere), pauses: true, samples: 20, waits: true},
		{event: "idle", setup: of(erlang), samples: 10},
	} {
		r.by, r.setup.peers, r.cpu = "--peers", true, 3
		all = append(all, r)
		if r.event != leaderLost && !r.pauses { // the servers have machines of their own
			r.by, r.setup.peers, r.setup.leader, r.cpu = "--endpoints", false, anywhere, 1
			all = append(all, r)
		}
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
		row{event: machineLost, by: "etcdctl lock", setup: with(etcdctl, elsewhere), fault: loseMachine, samples: 20, waits: true},
		row{event: leaderLost, by: "etcdctl lock", setup: with(etcdctl, withMaster), fault: loseMachine, samples: 10, waits: true},
		row{event: machinePaused + ", command", by: "etcdctl lock", setup: with(etcdctl, elsewhere), pauses: true, samples: 20, waits: true})
}
