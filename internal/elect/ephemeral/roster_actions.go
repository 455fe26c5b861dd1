package ephemeral

import (
	"context"
	"errors"
	"time"

	"veche/internal/elect/kube"
	"veche/internal/elect/voter"
	"veche/internal/rules/founding/diskless"
	"veche/internal/rules/founding/roster"
	"veche/internal/rules/founding/witness"
	"veche/raft"
)

// findSelf tells the rules where the candidate runs.
// Until then it takes no part, since founders may overlook a pod without the label.
func (c *witnessWorker) findSelf() bool {
	ctx, cancel := context.WithTimeout(c.ctx, c.requestMax())
	defer cancel()
	pod, err := c.api.Self(ctx)
	if err != nil {
		pod, err = c.findPod()
	}
	addr := c.cfg.AdvertisePeer
	if err == nil && addr == "" { // the pod's status may lack its address for a second
		addr, err = c.ownTowards(ctx, c.api.Server)
	}
	if err != nil {
		return c.failed(err, false)
	}
	c.step(func(diskless.Time) { c.rules.Placed(pod, addr) })
	return true
}

// work reads the Roster, and does what is due then. It reports whether that has succeeded.
func (c *witnessWorker) work() (ok bool) {
	var skips bool
	if c.step(func(now diskless.Time) { skips = c.rules.SkipsRead(now) }); skips && c.written != nil {
		return c.record(c.written)
	}
	read, err := c.read()
	if err != nil {
		return c.failed(err, true)
	}
	var action witness.Action
	var joined bool
	c.step(func(now diskless.Time) {
		c.rules.Read(now, readingOf(read))
		action, joined = c.rules.Action(now), !c.rules.WritesFail()
	})
	switch action {
	case witness.Record:
		ok = c.record(read)
	case witness.Survey:
		ok = c.survey(read)
	case witness.Secede:
		ok = c.secede(read)
	default:
		ok = true
	}
	if ok && (action != witness.Rest || joined) { // a read between two surveys does not show that those work
		c.succeeded()
	}
	return ok
}

// record brings the Roster up to date, and then changes the members.
func (c *witnessWorker) record(read *kube.Lease) bool {
	server := c.serving.Load()
	if server == nil {
		return false
	}
	led, abort := context.WithCancel(c.ctx)
	defer abort()
	c.step(func(diskless.Time) { c.abort = abort })
	ctx, cancel := context.WithTimeout(led, changeMax)
	defer cancel()
	term := server.Confirm(ctx)
	var entry witness.Entry
	var before raft.Configuration
	c.step(func(now diskless.Time) { entry, before = c.rules.Entry(now, term), c.rules.View().Config })
	writing, reset := c.ctx, read.Roster.Blank()
	if read == c.written {
		writing = led // no read has tried the connection, and a dead one must not hold up a secession
	}
	if entry.Roster != nil && !c.write(writing, read, entry.Roster) {
		return false
	}
	if entry.Roster != nil && reset {
		c.log.Warn("another program has reset the Lease object, and Veche has written it again; exclude that object "+
			"from deploy tools and restores",
			"in", c.cfg.Ephemeral.Witness.Label())
	}
	return term != 0 && (entry.Changes == nil || c.change(led, server, term, &before, entry.Changes))
}

// survey lists the pods, asks their candidates, and founds a cluster if the rules say so.
func (c *witnessWorker) survey(read *kube.Lease) bool {
	var voters []roster.InstanceID
	var lists bool
	c.step(func(now diskless.Time) { voters, lists = c.rules.Voters(), c.rules.Lists(now) })
	tested := c.testDisk()
	var pods []roster.Pod
	if lists {
		pods = c.listPods(voters)
	}
	var addrs []string
	var limit diskless.Time
	var asks bool
	if c.step(func(now diskless.Time) { addrs, limit, asks = c.rules.Respondents(now, pods) }); !asks {
		return true
	}
	replies := c.askAll(c.ctx, addrs, request{limit: time.Duration(limit) * time.Millisecond})
	if c.ctx.Err() != nil {
		return false
	}
	c.pause(time.Duration(limit)*time.Millisecond, tested)
	var claim *roster.Roster
	var refusal witness.Refusal
	c.step(func(now diskless.Time) {
		c.rules.Tested(diskless.Time(c.hold.tested.Load()))
		claim, refusal = c.rules.Surveyed(now, time.Now().UnixMicro(), pods, replies)
	})
	if claim == nil {
		c.log.Debug("this candidate founds no cluster", "why", refusal)
		return true
	}
	written := c.write(c.ctx, read, claim)
	if written && claim.Wait != 0 {
		c.log.Warn("an earlier cluster may have ended without a successor; the new one begins without stored values, " +
			"so write those again if you need them")
	}
	return written
}

// listPods returns nil if the pods cannot be listed, since the candidate can do without.
func (c *witnessWorker) listPods(voters []roster.InstanceID) []roster.Pod {
	limit := listMax
	if s := c.hold.state.Load(); s != nil && s.Founds != 0 { // a founding needs no list after that
		limit = min(max(time.Duration(s.Founds-c.now())*time.Millisecond, optionalMax), listMax)
	} else if c.serving.Load() != nil {
		limit = optionalMax // it may have to renew
	}
	ctx, cancel := context.WithTimeout(c.ctx, limit)
	defer cancel()
	pods, err := c.api.Pods(ctx, voters)
	if err != nil {
		c.noteNoPods(err)
		return nil
	}
	return pods
}

// write replaces the Roster that was read, and makes read the new version.
// After a failure, the next read shows the outcome.
func (c *witnessWorker) write(ctx context.Context, read *kube.Lease, r *roster.Roster) bool {
	ctx, cancel := context.WithTimeout(ctx, c.writeMax())
	defer cancel()
	defer measure(&c.writeTook, time.Now())
	c.step(func(now diskless.Time) { c.rules.Sends(now, false) })
	if err := c.api.Write(ctx, read, *r); errors.Is(err, kube.ErrConflict) {
		return false
	} else if err != nil {
		return c.failed(err, false)
	}
	c.written = read
	c.step(func(now diskless.Time) { c.rules.Wrote(now, *r) })
	return true
}

// passLeadership lets another voter lead if only that one reaches the witness.
func (c *witnessWorker) passLeadership() {
	var heir raft.NodeID
	if c.step(func(now diskless.Time) { heir = c.rules.Heir(now) }); heir != 0 &&
		c.TransferLeadership(c.ctx, uint64(heir), c.cfg.Ephemeral.Witness.TTL) == nil {
		c.log.Info("moved Raft's leadership to a voter that reaches the API server")
	}
}

// close ends the witness worker after run has returned. It records that the last voter has stopped, if that was
// this one, so that the next founder need not wait.
func (c *witnessWorker) close(last raft.NodeID, server *voter.Seated) {
	defer c.api.Close()
	if last == 0 || server == nil {
		return
	}
	c.log.Info("the last voter has ended without a successor; any values that were stored in the cluster are lost")
	limit := min(max(c.cfg.Ephemeral.Witness.Timeout/6, closeMin), closeMax) // a failure costs the whole timeout
	ctx, cancel := context.WithTimeout(context.WithoutCancel(c.ctx), limit)
	defer cancel()
	read, err := c.api.Read(ctx)
	if err == nil {
		if r, ok := read.Roster.Close(last, server.Idle(), server.State().Revision); ok {
			if err = c.api.Write(ctx, read, r); errors.Is(err, kube.ErrConflict) {
				return // another cluster has the witness
			}
		}
	}
	if err != nil {
		c.log.Warn("the end of the cluster was not recorded, so the next one waits for the timeout of the witness; "+
			"no action is needed", "err", err)
	}
}
