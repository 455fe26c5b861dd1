package main

import (
	"context"

	"veche/internal/dev/journal"
)

// redeploy plays the last scene with nodes of its own, and returns their history.
func (d *demo) redeploy(ctx context.Context, t tools) ([]journal.Term, error) {
	const nodes = 3
	site, err := newLoopbackSite(nodes)
	defer site.close()
	if err != nil {
		return nil, err
	}
	return sail(ctx, t, site, func(f *fleet) error {
		say("Three other nodes start with --ephemeral. They wait 12.5 s, in case an earlier master still runs.")
		if err := f.add(ctx, nodes); err != nil {
			return err
		}
		first, err := f.Master(ctx)
		if err != nil {
			return err
		}
		say("Master: %v.", first.Job)
		gap, err := f.unbroken(ctx, func() error {
			return f.roll(ctx, func(old, fresh *vessel) {
				say("%s has started with an empty disk and a new address. kill -TERM %s", nodeName(fresh.node), nodeName(old.node))
			})
		})
		if err != nil {
			return err
		}
		last, err := f.Master(ctx)
		if err == nil {
			say("None of the first nodes runs. Master: %v. No master for at most %s.", last.Job, rounded(gap))
		}
		return err
	})
}
