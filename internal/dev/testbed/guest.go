package testbed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/spf13/pflag"

	"veche/internal/daemon"
	"veche/internal/daemon/config"
	"veche/internal/daemon/platform"
	"veche/internal/dev/child"
	"veche/internal/dev/memnet"
	"veche/internal/dev/testenv"
	"veche/internal/service/api"
	"veche/wal"
)

// A guest is a process of a virtual member: some goroutines, and the platform that they were given.
type guest struct {
	m        *Member
	root     string // of the files that it sees
	sockets  *memnet.Process
	platform platform.Platform
	log      *child.Lines
	rate     float64                   // of its clock
	pausedAt atomic.Pointer[time.Time] // nil unless it is paused

	hasLocked atomic.Bool // it has opened a log

	alive  context.Context // ends when it exits or is killed
	die    func()
	cancel func()        // asks it to exit
	done   chan struct{} // closed when the command has returned, which a killed one does later
	err    error         // set before that
}

// newGuest gives the member a process, which has to be run.
func (m *Member) newGuest(args []string) *guest {
	m.c.Helper()
	m.must(false, "start")
	p := &guest{m: m, root: m.root, sockets: m.c.net.Start(m.IP), log: m.c.history.Lines(m.Name), done: make(chan struct{})}
	p.rate = cmp.Or(m.ClockRate, 1)
	p.alive, p.die = context.WithCancel(context.Background())
	p.platform = platform.Platform{
		Network: p.sockets, Clock: p.clock, Memory: cmp.Or(m.Memory, memoryBytes),
		Log: logFS{wal.OS(), p}, Values: valuesFS{vfs.Default, p}, Applied: p.applied, Machine: cmp.Or(m.Host, m.IP.String()), Account: new(m.c.accounts[m.IP]),
	}
	m.c.history.Add(m.Name, "flags: "+strings.Join(args, " "))
	m.begin(p, p.log)
	return p
}

// serve runs veche serve, or veche found.
func (p *guest) serve(found bool, args []string) {
	env := slices.Clone(p.m.Env)
	p.run(func(ctx context.Context) error {
		settings, fs := &config.Config{Found: found, Platform: p.platform}, pflag.NewFlagSet("serve", pflag.ContinueOnError)
		settings.Flags(fs)
		if err := settings.Read(fs, args, func(name string) (string, bool) { return lookUp(env, name) }); err != nil {
			return err
		}
		if fs.Changed("discovery-srv") {
			return errors.New("--discovery-srv would ask the DNS of the real machine")
		}
		return daemon.Run(ctx, settings, config.NewLogger(settings, p.log))
	})
}

func lookUp(env []string, name string) (string, bool) {
	for _, variable := range slices.Backward(env) {
		if value, ok := strings.CutPrefix(variable, name+"="); ok {
			return value, true
		}
	}
	return "", false
}

func (p *guest) runs() bool             { return p.alive.Err() == nil }
func (p *guest) leave()                 { p.cancel() }
func (p *guest) ended() <-chan struct{} { return p.done }
func (p *guest) result() error          { return p.err }

// kill cuts the goroutines off, and gives the member a copy of their files.
func (p *guest) kill() {
	m := p.m
	if m.sharers != nil && !p.hasLocked.Load() {
		p.cutOff() // the files are another process's
		return
	}
	old, copied := m.files(), m.c.TempDir()
	testenv.Check(m.c, copyFiles(old, copied))
	m.moveTo(copied)
	p.cutOff()
	m.c.tasks.Go(func() {
		<-p.done
		_ = os.RemoveAll(old) // it only takes room until the test ends
	})
}

// run calls a command, whose context has the test's user. The end of that context stands for SIGTERM.
func (p *guest) run(command func(context.Context) error) {
	ctx, cancel := context.WithCancel(api.WithUser(p.alive, p.m.c.User))
	p.cancel = cancel
	p.m.c.tasks.Go(func() {
		defer close(p.done)
		p.err = command(ctx)
		fmt.Fprintln(p.log, "exit:", p.err)
		p.cutOff()
	})
}

// clock returns the uptime of the machine, as far as the process has seen it.
func (p *guest) clock() time.Duration {
	now := time.Now()
	if at := p.pausedAt.Load(); at != nil {
		now = *at
	}
	return time.Hour + time.Duration(p.rate*float64(now.Sub(p.m.c.history.Began)))
}

func (p *guest) isPaused() bool { return p.pausedAt.Load() != nil }

// pause begins or ends a pause. No input arrives while the clock stands still.
func (p *guest) pause(paused bool) {
	if paused {
		p.sockets.Pause(true)
		p.pausedAt.CompareAndSwap(nil, new(time.Now()))
		return
	}
	p.m.disk.change(func() { p.pausedAt.Store(nil) })
	p.sockets.Pause(false)
}

// cutOff lets the goroutines of the process end where no other process notices them.
func (p *guest) cutOff() {
	p.log.End()
	p.sockets.End() // before it could hand anything over
	p.die()
	p.pause(false)
}
