package ephemeral

import (
	"context"
	"time"

	"veche/internal/elect/kube"
	"veche/internal/rules/founding/diskless"
	"veche/internal/rules/founding/roster"
	"veche/internal/rules/founding/witness"
)

func (c *witnessWorker) requestMax() time.Duration {
	return time.Duration(c.rules.RequestMax()) * time.Millisecond
}

// writeMax returns how long the next write may take. It is not repeated meanwhile, and no member can change.
// So it gets all of requestMax only from a witness that has been slow.
func (c *witnessWorker) writeMax() time.Duration {
	return min(c.requestMax(), max(writeMin, 3*c.readTook, 3*c.writeTook))
}

// measure sets took to the time since began.
func measure(took *time.Duration, began time.Time) { *took = time.Since(began) }

// read reads the Roster. It sends further reads while that has no answer, since a lost packet or a dead connection
// would use up the cover.
func (c *witnessWorker) read() (*kube.Lease, error) {
	ctx, cancel := context.WithTimeout(c.ctx, c.requestMax())
	defer cancel()
	defer measure(&c.readTook, time.Now())
	c.step(func(now diskless.Time) { c.rules.Sends(now, true) })
	type result struct {
		read *kube.Lease
		err  error
	}
	first := make(chan result, 1)
	send := func() {
		read, err := c.api.Read(ctx)
		select {
		case first <- result{read, err}:
		default:
		}
	}
	c.tasks.Go(send)
	for began := time.Now(); ; {
		pause := hedgeAfter
		if waited := time.Since(began); waited >= hedgeLate || c.serving.Load() == nil {
			pause = max(hedgeLate+hedgeAfter, waited/4)
		}
		select {
		case r := <-first:
			return r.read, r.err
		case <-time.After(pause):
		}
		if c.api.Pause() == 0 {
			c.tasks.Go(send)
		}
	}
}

// readingOf returns what the rules need of a Lease.
func readingOf(l *kube.Lease) witness.Reading {
	return witness.Reading{
		Roster: l.Roster, Version: l.Version(), Revision: l.Revision, Rival: l.Rival, RivalFor: l.RivalFor, Taken: l.Taken,
	}
}

// secede asks the witness to stand in for the other voter of a pair.
func (c *witnessWorker) secede(read *kube.Lease) bool {
	c.pause(testEvery, c.testDisk())
	var claim *roster.Roster
	c.step(func(now diskless.Time) {
		c.rules.Tested(diskless.Time(c.hold.tested.Load()))
		claim = c.rules.Secession(now)
	})
	return claim != nil && c.write(c.ctx, read, claim)
}

// findPod returns the candidate's pod once the witness answers. The pod is zero if a right or the label is missing.
func (c *witnessWorker) findPod() (roster.Pod, error) {
	if _, err := c.read(); err != nil {
		return roster.Pod{}, err
	}
	ctx, cancel := context.WithTimeout(c.ctx, c.requestMax())
	defer cancel()
	pod, err := c.api.Self(ctx)
	if err != nil {
		c.noteNoPods(err)
	}
	return pod, nil
}

// noteNoPods logs once that the pods cannot be listed.
func (c *witnessWorker) noteNoPods(reason error) {
	if !c.hold.podless && c.ctx.Err() == nil {
		c.hold.podless = true
		c.log.Info("this candidate cannot list the pods; that only makes a first start slower", "why", reason)
	}
}
