package testbed

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"veche/internal/daemon/platform"
	"veche/internal/dev/memnet"
	"veche/internal/service/api"
	"veche/wal"
)

// A process is one run of a command.
type process struct {
	m        *Member
	root     string // of the files that it sees
	sockets  *memnet.Process
	platform platform.Platform
	log      *output
	pausedAt atomic.Pointer[time.Time] // nil unless it is paused

	app       *Application // nil for a server
	ephemeral bool

	alive context.Context // ends when it exits or is killed
	die   func()
	leave func()        // asks it to exit
	ended chan struct{} // closed when the command has returned, which a killed one does later
	err   error         // set before that
}

// newProcess gives the member a process, which has to be run.
func (m *Member) newProcess(flags []string) *process {
	m.c.Helper()
	m.must(false, "start")
	p := &process{m: m, root: m.root, sockets: m.c.net.Start(m.IP), ended: make(chan struct{})}
	p.alive, p.die = context.WithCancel(context.Background())
	p.log = &output{history: m.c.history, name: m.Name}
	p.platform = platform.Platform{
		Network: p.sockets, Names: m.c.names, Clock: p.clock, Memory: m.c.options.Memory,
		Log: logFS{wal.OS(), p}, Values: valuesFS{vfs.Default, p},
	}
	m.c.history.add(m.Name, "flags: "+strings.Join(flags, " "))
	m.process = p
	return p
}

// run calls a command, whose context has the test's user. The end of that context stands for SIGTERM.
func (p *process) run(command func(context.Context) error) {
	ctx, cancel := context.WithCancel(api.WithUser(p.alive, p.m.c.User))
	p.leave = cancel
	p.m.c.tasks.Go(func() {
		defer close(p.ended)
		p.err = command(ctx)
		fmt.Fprintln(p.log, "exit:", p.err)
		p.cutOff()
	})
}

// clock returns the uptime of the machine, as far as the process has seen it.
func (p *process) clock() time.Duration {
	now := time.Now()
	if at := p.pausedAt.Load(); at != nil {
		now = *at
	}
	return time.Hour + now.Sub(p.m.c.history.began)
}

func (p *process) isPaused() bool { return p.pausedAt.Load() != nil }

// pause begins or ends a pause. No input arrives while the clock stands still.
func (p *process) pause(paused bool) {
	if paused {
		p.sockets.Pause(true)
		p.pausedAt.CompareAndSwap(nil, new(time.Now()))
		return
	}
	p.m.disk.change(func() { p.pausedAt.Store(nil) })
	p.sockets.Pause(false)
}

// cutOff lets the goroutines of the process end where no other process notices them.
func (p *process) cutOff() {
	p.log.close()
	p.sockets.End() // before it could hand anything over
	p.die()
	p.pause(false)
}
