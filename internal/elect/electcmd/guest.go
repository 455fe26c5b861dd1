package electcmd

import (
	"cmp"
	"context"
	"io"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/config"
	"veche/internal/daemon/platform"
	"veche/internal/elect/steward"
)

// A Guest is veche elect --stdio in a process that it shares. It takes no signals, and starts no processes.
type Guest struct {
	Platform platform.Platform
	Stdio    io.ReadWriter
	Log      io.Writer // must not block
	Getenv   func(string) string
}

// Run runs a steward with some flags until its input ends. ctx must outlast it.
func (g *Guest) Run(ctx context.Context, flags []string) error {
	e := &electCall{voter: config.Config{Embedded: true, Platform: g.Platform}, getenv: g.Getenv}
	cmd := e.declare()
	if err := cmd.ParseFlags(append([]string{"--stdio"}, flags...)); err != nil {
		return err
	}
	if err := cmp.Or(e.keys.FindSecret(), e.check(cmd, cmd.Flags().Args())); err != nil {
		return err
	}
	if e.Check != "" || e.killOverdue || e.local {
		return cli.Usagef("--check, --kill-overdue and --local need a process of their own")
	}
	user, err := e.keys.User.Take(nil)
	if err != nil {
		return err
	}
	e.suitApplication(cmd.Flags())
	e.Log, e.Clock = config.NewLogger(&e.voter, g.Log), g.Platform.Clock
	if ctx, err = e.prepare(g.Platform.Context(ctx), user); err != nil {
		return err
	}
	return steward.Serve(ctx, e.Config, g.Stdio, g.Stdio)
}
