package main

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/platform"
	"veche/internal/elect/reach"
)

// platformKey is that of a *platform.Platform in the context of a command that does not run on the real machine.
type platformKey struct{}

// A finder leads a command to its cluster by the candidates' own setting.
type finder struct {
	reach.Setting
	target *reach.Target
}

// find returns the endpoints to ask, and gives the context of cmd the keys for them. It follows cli.UseKeys.
func (f *finder) find(cmd *cobra.Command, endpoints []string, timeout time.Duration) (_ []string, err error) {
	if p, ok := cmd.Context().Value(platformKey{}).(*platform.Platform); ok {
		f.Platform = *p
	}
	f.Timeout = timeout
	if f.target, err = f.Find(cmd.Context(), endpoints); err != nil {
		return nil, err
	}
	ctx, err := f.target.WithKeys(cmd.Context())
	cmd.SetContext(ctx)
	return f.target.Endpoints, err
}

// statusError returns the end of veche status. If nothing has answered, it adds what the setting tells about that.
func (f *finder) statusError(ctx context.Context, code int) error {
	if code != statusNoAnswer || !f.target.Derived {
		return &cli.Error{Code: code}
	}
	return &cli.Error{Code: code, Text: f.target.Why(ctx)}
}

// findAndRun is run at the cluster that the flags or the variables name.
func (e *electionsCall) findAndRun(cmd *cobra.Command, names []string) (err error) {
	f, own := &e.finder, cmd.Context()
	if e.asked, err = f.find(cmd, e.asked, e.timeout); err != nil {
		return err
	}
	if f.target.Derived {
		live, err := f.target.Live(cmd.Context())
		if err != nil {
			return err
		} else if !e.watch {
			e.asked = live
		}
	}
	if e.watch && f.target.Witness != "" {
		return e.runWithWitness(own, cmd, names)
	}
	return e.run(cmd, names)
}

// runWithWitness begins run anew whenever the witness names other voters, since a deploy replaces all of them.
func (e *electionsCall) runWithWitness(own context.Context, cmd *cobra.Command, names []string) error {
	for f := &e.finder; ; {
		ctx, err := f.target.WithKeys(own)
		if err != nil {
			return err
		}
		ctx, cancel := context.WithCancel(ctx)
		moved := make(chan *reach.Target, 1)
		go func() { moved <- f.AwaitMove(ctx, f.target); cancel() }()
		cmd.SetContext(ctx)
		e.asked = f.target.Endpoints
		err = e.run(cmd, names)
		cancel()
		if f.target = <-moved; f.target == nil {
			return err
		}
	}
}

// silence returns the error for a cluster or a store that has not answered in time.
func (e *electionsCall) silence(ctx context.Context, err error) error {
	if e.store == nil {
		if why := e.target.Why(ctx); why != "" {
			return cli.Failf("%s", why)
		}
	}
	advice := "It may have no leader; veche status says more"
	if e.store == nil && e.endpoints == "" && !e.target.Derived {
		advice = "Give this command the candidates' setting: --store, --peers, --nodes, --witness or --endpoints"
	}
	return cli.Failf("the cluster does not answer: %v. %s", err, advice)
}
