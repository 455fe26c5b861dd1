package host

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"veche/internal/consensus/progress"
	"veche/internal/consensus/replica"
	"veche/raft"
)

// Verdict says at which members work has waited too long, and why. docs/operate/monitoring.md explains it.
type Verdict = progress.Verdict

// monitoring connects a progress.Monitor to the Host.
type monitoring struct {
	// Used by the loop only.
	monitor   *progress.Monitor
	status    raft.Status // reused
	told      raft.Input  // the latest raft.InputVerdict
	diskTests []*diskTest
	log       verdictLog

	asked chan *diskTest

	stored       atomic.Uint64 // the latest raft.Seq that is durable
	test, tested atomic.Uint64 // the writer tests the disk while they differ
	wakeWriter   chan struct{}
}

// A diskTest is a test of all disks that a caller waits for.
type diskTest struct {
	progress.DiskTest
	ctx    context.Context
	enough quorum // if not nil, it also ends when these members have passed
	over   chan struct{}
}

// A quorum reports whether something holds for enough members.
type quorum func(holds func(raft.NodeID) bool) bool

// Examine has all members test their disks, which an idle cluster does not use. It returns when each has passed, is
// silent, or is named in Status.Verdict. For a hung disk that takes about two seconds.
func (h *Host) Examine(ctx context.Context) error { return h.examine(ctx, nil) }

func (h *Host) examine(ctx context.Context, enough quorum) error {
	t := &diskTest{ctx: ctx, enough: enough, over: make(chan struct{})}
	for asked := h.judging.asked; ; asked = nil {
		select {
		case asked <- t:
			signal(h.signal)
		case <-t.over:
			return nil
		case <-h.stop:
			return h.withReason(ErrStopped)
		case <-ctx.Done():
			return fmt.Errorf("wait for the members to test their disks: %w", ctx.Err())
		}
	}
}

// examineFor tests the disks if changes need other majorities. The core then refuses them if too many voters are stuck.
func (h *Host) examineFor(ctx context.Context, changes []raft.Change) error {
	s := h.latest()
	next, err := s.Config.With(changes)
	if err != nil || s.Role != raft.Leader || slices.Equal(next.Voters, s.Config.Voters) ||
		slices.ContainsFunc(changes, func(c raft.Change) bool { return c.Force }) {
		return nil
	}
	return h.examine(ctx, next.Majority)
}

// checkTransfer returns why a transfer would leave the cluster without a leader that works. It tests the disks only for
// a named successor, since a member that stops must not wait.
func (h *Host) checkTransfer(ctx context.Context, to raft.NodeID) error {
	if config := h.latest().Config; to != 0 {
		if err := h.examine(ctx, func(passed func(raft.NodeID) bool) bool { return passed(to) && config.Majority(passed) }); err != nil {
			return err
		}
	}
	s := h.latest()
	if why := progress.KeepsLeader(&s.Verdict, &s.Config, to); why != "" {
		return errors.New(why)
	}
	return nil
}

// checkProgress is called by the loop after each turn. It may add to out.
func (h *Host) checkProgress(now raft.Time, out *replica.Effects) {
	j := &h.judging
	for range len(j.asked) {
		t := <-j.asked
		t.DiskTest, j.diskTests = j.monitor.Try(), append(j.diskTests, t)
	}
	if j.monitor.Due(now, j.tested.Load()) {
		was, facts := j.monitor.Verdict(), h.facts(now)
		h.obey(j.monitor.Look(now, &facts), now, out)
		v := j.monitor.Verdict()
		out.Changed = out.Changed || v.Away != was.Away || v.Relieved != was.Relieved || v.Returning != was.Returning
		h.logVerdict(now, &was, &v)
	}
	out.Wake = min(out.Wake, j.monitor.Wake())
}

func (h *Host) facts(now raft.Time) progress.Facts {
	j, applied, cfg := &h.judging, h.applied.Load(), h.cfg.Raft.WithDefaults()
	h.core.Core().FillStatus(&j.status)
	f := progress.Facts{
		Status: &j.status, Timeout: progress.Timeout(cfg.ElectionMax, j.status.ElectionMax),
		Reports: cfg.Level >= raft.LevelProgress && !j.status.Standing.Blank(), Paused: h.core.NoRoom() || j.status.Held != 0,
		Stored: progress.Work{Given: uint64(h.written.seq), Done: j.stored.Load()}, Tested: j.tested.Load(),
		Machine:   progress.Step(h.stall.begun.Load()+applied+h.stall.loaded.Load(), h.core.Queued() > raft.Index(applied)),
		Restoring: h.core.Restoring(), Applied: raft.Index(applied), Forwarded: progress.Step(h.core.Forwarded()),
	}
	if n, counts := h.network.(interface{ Arriving(raft.NodeID) uint64 }); counts {
		f.Arriving = n.Arriving
	}
	f.Deleted = h.directory.deleted.Load()
	if snapshot := h.core.Receiving(now); snapshot != nil {
		f.Fetched = snapshot.Bytes
	}
	return f
}

func (h *Host) obey(o progress.Orders, now raft.Time, out *replica.Effects) {
	j := &h.judging
	for _, m := range o.Send {
		h.core.Send(m, out)
	}
	if j.test.Swap(o.Test) != o.Test {
		signal(j.wakeWriter)
	}
	in := raft.Input{Kind: raft.InputVerdict, Stay: o.Stay, Abstain: o.Abstain}
	for _, f := range j.monitor.Verdict().Findings {
		in.Stuck = append(in.Stuck, f.Member)
	}
	if in.Stay != j.told.Stay || in.Abstain != j.told.Abstain || !slices.Equal(in.Stuck, j.told.Stuck) {
		j.told = in
		h.loop.Tell(h.core, now, in, out)
	}
	for _, f := range o.Feeds {
		h.loop.Tell(h.core, now, raft.Input{Kind: raft.InputFeed, Peer: f.To, Index: f.After}, out)
	}
	if o.Successor != 0 {
		h.loop.Tell(h.core, now, raft.Input{Kind: raft.InputTransfer, Peer: o.Successor}, out)
	}
	if o.Resign {
		h.loop.Tell(h.core, now, raft.Input{Kind: raft.InputResign}, out)
	}
}

// endDiskTests is called by the loop once it has published the verdict.
func (j *monitoring) endDiskTests() {
	j.diskTests = slices.DeleteFunc(j.diskTests, func(t *diskTest) bool {
		passed := func(id raft.NodeID) bool { return j.monitor.Passed(t.DiskTest, id) }
		over := j.monitor.Over(t.DiskTest) || t.enough != nil && t.enough(passed)
		if over {
			close(t.over)
		}
		return over || t.ctx.Err() != nil
	})
}
