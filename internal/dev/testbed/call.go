package testbed

import (
	"context"
	"io"

	"veche/internal/daemon/platform"
	"veche/internal/dev/memnet"
)

// Call starts a function as the member's process, for a test of an entry point that no command line reaches.
// The end of its context stands for SIGTERM.
//
// Among real processes it gets the real machine. Then it can be stopped, but not killed or paused.
func (m *Member) Call(main func(ctx context.Context, on platform.Platform, log io.Writer) error) {
	m.c.Helper()
	m.again = func() { m.Call(main) }
	p := m.newGuest(nil)
	if !m.c.isVirtual() {
		p.platform, p.sockets = platform.Platform{}, memnet.New().Start(m.IP) // it opens none of these sockets
		m.c.Cleanup(func() { p.leave(); <-p.done })
	}
	p.run(func(ctx context.Context) error { return main(ctx, p.platform, p.log) })
}
