package ephemeral

import (
	"context"
	"errors"
	"path/filepath"
	"sync/atomic"
	"time"

	"veche/internal/daemon"
	"veche/internal/rules/founding/diskless"
	"veche/internal/rules/founding/roster"
	"veche/internal/service/api"
	"veche/internal/steward/kube"
)

// hold is what the clerk of a candidate with a witness keeps beside the rules.
type hold struct {
	master  atomic.Bool                           // the steward holds a term
	state   atomic.Pointer[diskless.WitnessState] // as of the latest step
	tested  atomic.Int64                          // when a test of the disk has last succeeded
	passing atomic.Bool                           // a transfer of the leadership is under way

	testing chan struct{} // closed when the latest test of the disk has ended; only the clerk uses it
	podless bool          // it has logged that it does without pods; likewise

	// Node.mu guards the rest.
	cover   *cover // of the latest server
	seceded bool   // that server was told to go on alone
	logged  struct{ held, uncovered bool }
}

// A cover tells one server until when it may serve. It does so without Node.mu, which is held while that server stops.
type cover struct {
	c     *clerk
	until atomic.Int64
}

// Covers implements daemon.Witness.
func (v *cover) Covers() bool { return int64(v.c.now()) < v.until.Load() }

// Report implements daemon.Witness.
func (v *cover) Report() *api.WitnessReport { return v.c.Witness() }

func (c *clerk) witnessed() bool { return c.cfg.Ephemeral.Lease.Timeout != 0 }

// newCover returns the cover of a server that is about to start, or nil if that needs none. The caller holds mu.
func (c *clerk) newCover() daemon.Witness {
	if !c.witnessed() {
		return nil
	}
	c.hold.cover = &cover{c: c}
	c.hold.cover.until.Store(int64(c.rules.CoveredUntil()))
	return c.hold.cover
}

// SetMaster records whether the steward holds a term.
func (n *Node) SetMaster(holds bool) {
	if n.clerk != nil && n.clerk.hold.master.Swap(holds) != holds {
		n.wakeUp()
	}
}

// Witness returns the state of the witness, or nil if there is none. It does not wait.
func (n *Node) Witness() *api.WitnessReport {
	if n.clerk == nil || !n.clerk.witnessed() {
		return nil
	}
	lease, now := n.cfg.Ephemeral.Lease, n.now()
	r := &api.WitnessReport{Name: lease.Witness(), Timeout: lease.Timeout.Milliseconds()}
	if s := n.clerk.hold.state.Load(); s != nil {
		r.Cover, r.Founds = int64(max(s.Covered-now, 0)), int64(max(s.Founds-now, 0))
		r.Holder, r.Held = s.Holder, s.Held && r.Cover > 0
	}
	return r
}

// applyWitness makes the server agree with the rules. The caller holds mu.
func (c *clerk) applyWitness() {
	h, server, now := &c.hold, c.seat.server, c.now()
	c.rules.Steward(h.master.Load(), c.unfit.Load())
	h.state.Store(new(c.rules.WitnessState(now)))
	if server == nil {
		return
	}
	if duty, _ := c.rules.Duty(now); duty != c.seat.taken {
		h.cover.until.Store(0) // the rules have the cover of another cluster, and a fence must stay
		return
	}
	h.cover.until.Store(int64(c.rules.CoveredUntil()))
	fenced, alone := c.rules.Fence()
	if server.Fence(fenced); alone && !h.seceded {
		server.Secede()
		c.log.Warn("the other voter does not answer, so this voter goes on alone; terms and stored values are kept")
	}
	h.seceded = alone
}

// tendWitness logs what has changed, and lets another voter lead if only that one reaches the witness. The caller holds mu.
func (c *clerk) tendWitness(now diskless.Time) {
	h, s := &c.hold, c.rules.WitnessState(now)
	uncovered := c.seat.server != nil && s.Covered != 0 && now >= s.Covered
	switch lease := c.cfg.Ephemeral.Lease; {
	case uncovered && !h.logged.uncovered:
		c.log.Warn("the cluster has no cover, so this voter serves nothing until the witness is renewed", "holder", s.Holder)
		h.logged.held = false
	case s.Held && !h.logged.held && s.Holder == c.api.Pod.Name:
		c.log.Info("holding the witness", "witness", lease.Witness(), "timeout", lease.Timeout,
			"cover", time.Duration(s.Covered-now)*time.Millisecond)
		h.logged.held = true
	case !uncovered && h.logged.uncovered && c.seat.server != nil:
		c.log.Info("the cluster has cover again", "holder", s.Holder)
	case s.Holder != c.api.Pod.Name:
		h.logged.held = false
	}
	h.logged.uncovered = uncovered
	if c.rules.Heir(now) != 0 && h.passing.CompareAndSwap(false, true) {
		c.tasks.Go(func() {
			c.passLeadership()
			c.pause(hedgeAfter, nil)
			h.passing.Store(false)
		})
	}
}

// read reads the Lease. A voter with a witness sends further reads while that has no answer, since a lost packet or a
// dead connection would use up its cover.
func (c *clerk) read() (*kube.Lease, error) {
	ctx, cancel := context.WithTimeout(c.ctx, apiMax)
	defer cancel()
	c.step(func(now diskless.Time) { c.rules.Sends(now, true) })
	if !c.witnessed() || c.serving.Load() == nil {
		return c.api.Read(ctx)
	}
	type result struct {
		lease *kube.Lease
		err   error
	}
	first := make(chan result, 1)
	for {
		c.tasks.Go(func() {
			lease, err := c.api.Read(ctx)
			select {
			case first <- result{lease, err}:
			default:
			}
		})
		select {
		case r := <-first:
			return r.lease, r.err
		case <-time.After(hedgeAfter):
		}
	}
}

// secede asks the witness to stand in for the other voter of a pair.
func (c *clerk) secede(lease *kube.Lease) bool {
	var claim *roster.Roster
	c.step(func(now diskless.Time) { claim = c.rules.Secession(now) })
	return claim == nil || c.write(lease, claim)
}

// testDisk syncs a file in the candidate's directory, unless it is still doing so. The channel is closed when that has ended.
func (c *clerk) testDisk() <-chan struct{} {
	h := &c.hold
	if h.testing != nil {
		select {
		case <-h.testing:
		default:
			return h.testing
		}
	}
	done := make(chan struct{})
	if h.testing = done; !c.witnessed() || h.tested.Load() > max(int64(c.now())-testEvery.Milliseconds(), 0) {
		close(done)
		return done
	}
	go func() { // a disk that hangs must not keep the candidate from ending
		defer close(done)
		fs, name := c.cfg.Platform.LogFS(), filepath.Join(c.seat.home.Name(), "test")
		f, err := fs.Create(name)
		if err == nil {
			_, err = f.WriteAt([]byte{0}, 0)
			err = errors.Join(err, f.Sync(), f.Close())
		}
		if err = errors.Join(err, fs.Remove(name)); err == nil {
			h.tested.Store(int64(c.now()))
		}
	}()
	return done
}

// findPod returns the candidate's pod once the witness answers. The pod is zero if a right or the label is missing.
func (c *clerk) findPod() (roster.Pod, error) {
	if _, err := c.read(); err != nil {
		return roster.Pod{}, err
	}
	ctx, cancel := context.WithTimeout(c.ctx, apiMax)
	defer cancel()
	pod, err := c.api.Self(ctx)
	if err != nil {
		c.noteNoPods(err)
	}
	return pod, nil
}

// noteNoPods logs once that the pods cannot be listed.
func (c *clerk) noteNoPods(reason error) {
	if !c.hold.podless && c.ctx.Err() == nil {
		c.hold.podless = true
		c.log.Info("this candidate does without the list of pods, so a first start takes the timeout of the witness",
			"why", reason)
	}
}
