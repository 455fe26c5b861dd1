package service

import (
	"time"

	"veche/raft"
	"veche/store"
)

// The leader keeps the store within its quota, and compacts its history: as its own settings
// say, so that the settings of the others do not matter until they lead.

// Compaction is how much history is kept, as etcd's --auto-compaction-mode and
// --auto-compaction-retention define it. The zero value keeps all.
type Compaction struct {
	Period    time.Duration  // the time that can be read, if not 0
	Revisions store.Revision // the revisions that can be read, if not 0
}

// A compactor decides when the history is compacted. Every member has one, so that a new
// leader knows the revisions of the past period.
type compactor struct {
	Compaction
	samples []store.Revision // one for each interval of the last Period
	sampled time.Duration    // when the last was taken
	last    time.Duration    // when a compaction was due
	warned  int              // how many of spaceWarnings the store has passed
}

// interval returns the time between two samples.
func (c *compactor) interval() time.Duration { return c.every() / 10 }

// every returns the time between two compactions.
func (c *compactor) every() time.Duration {
	if c.Period == 0 {
		return revisionsEvery
	}
	return min(c.Period, time.Hour)
}

// next returns the revision to compact at, or 0. now is the time since the server has
// started; revision and compacted are those of the store. It must be called at least once
// in each interval, on the followers too.
func (c *compactor) next(now time.Duration, revision, compacted store.Revision) store.Revision {
	at := revision - c.Revisions
	switch {
	case c.Period > 0:
		if len(c.samples) == 0 || now-c.sampled >= c.interval() {
			c.samples, c.sampled = append(c.samples, revision), now
		}
		if len(c.samples) <= int(c.Period/c.interval()) {
			return 0 // it runs for less than the period
		}
		c.samples = c.samples[len(c.samples)-int(c.Period/c.interval())-1:]
		at = c.samples[0]
	case c.Revisions == 0:
		return 0
	}
	if now-c.last < c.every() {
		return 0
	}
	c.last = now
	if at <= max(compacted, 1) {
		return 0
	}
	return at
}

// failed makes a compaction due again after an interval.
func (c *compactor) failed() { c.last -= c.every() - c.interval() }

// short reports whether history goes early: if little is left of a limit, and history takes much
// of it. So a retention that does not fit costs old history, and no writes.
func (c *compactor) short(limit, used, history int64) bool {
	return c.Compaction != (Compaction{}) && limit != 0 && limit-used <= limit/4 && history >= limit/16 && history > 0
}

// A Space keeps the store within its quota, and compacts its history, while this member leads.
type Space struct {
	s         *Service
	quota     int64
	released  int64 // the quota before a full disk lowered it; else 0
	highest   int64 // quota that was in force; see setting
	compactor compactor
	led       time.Duration // since when a leader is known
	origin    string        // of the last quota that this member has put in force
	unheard   string        // the member that was last logged as holding back the quota
	spentAt   time.Duration // when the memory was last checked
	quiet     time.Duration // until when the quota may only reflect this member's full disk, which has its own warning
	rest      time.Duration // until when no compaction is hurried, after one has failed or while disk space returns
}

// NewSpace returns a Space, which does nothing until Run or Keep. A quota of 0 means no limit
// but the memory. It must be called before the first request.
func NewSpace(s *Service, quota int64, c Compaction) *Space {
	sp := &Space{s: s, quota: quota, compactor: compactor{Compaction: c}}
	if s.settling.done == nil {
		st, u := s.State(), s.usage()
		s.settling.begin()
		if want := sp.choose(&st, u); want.met(u) && !st.Replaying {
			s.settling.end()
		}
	}
	return sp
}

// choose returns the quota that this member wants.
func (sp *Space) choose(st *State, u usage) quotaChoice {
	setting := sp.setting(st, u)
	sp.s.setting.Store(setting)
	return chooseQuota(setting, st, u)
}

// Run looks after the space until Config.Running ends.
func (sp *Space) Run() {
	started := time.Now()
	t := time.NewTicker(spaceEvery)
	defer t.Stop()
	for {
		select {
		case <-t.C:
		case <-sp.s.room.wake:
		case <-sp.s.cfg.Running.Done():
			return
		}
		sp.Keep(time.Since(started))
	}
}

// Keep warns if space is short. On the leader, it sets the quota, and compacts the
// history if that is due. now is the time since the start. It must not be called during Run.
func (sp *Space) Keep(now time.Duration) {
	s, c := sp.s, &sp.compactor
	st := s.State()
	leads := st.Role == raft.Leader && st.HaltReason() == ""
	if !leads && sp.quota == 0 && len(st.Capacities) == 0 && c.Compaction == (Compaction{}) && s.sizeLimit() == 0 && !s.settling.open.Load() {
		return
	}
	var due, middle store.Revision
	var u usage
	var spills bool
	s.View(func(st *store.Store) {
		due, middle = c.next(now, st.Revision(), st.CompactRevision()), (st.CompactRevision()+st.Revision()+1)/2
		u, spills = s.room.usageOf(st), st.Spills()
	})
	want := sp.choose(&st, u)
	left := sp.checkDisk(u, spills)
	var capacity int64
	if leads && u.hasDisk && want.capacity != 0 {
		capacity, left = want.capacity, least(left, max(want.capacity-u.resident, 1))
	}
	s.room.leastCapacity.Store(capacity)
	s.room.wakeAfterStep(u.size, left)
	sp.checkSpent(now)
	if s.room.diskShort.Load() {
		sp.quiet = now + silentAfter
	}
	if now >= sp.quiet {
		c.warned = s.warnOfSpace(c.warned, u, want)
	}
	if st.KnownLeader() == 0 {
		sp.led = now
	}
	if leads {
		u.quota = sp.setQuota(want, u, now)
	}
	if want.met(u) && !st.Replaying || now-sp.led > settleMax {
		s.settling.end()
	}
	settled := !s.settling.open.Load() // else a transaction would wait for this goroutine
	if settled && s.room.diskShort.Load() && st.KnownLeader() != 0 {
		s.FreeGarbage(s.cfg.Running)
	}
	if !leads {
		return
	}
	if settled && spills && !st.Config.Allows(raft.LevelFloor) && len(st.Config.Below(raft.LevelFloor)) == 0 {
		sp.allowCheckpoints()
	}
	if middle > due && sp.hurries(want, u, now) {
		due = middle
		s.cfg.Log.Warn("space is short, so older history goes earlier than --auto-compaction-retention says", "revision", due, "bytes", u.size, "quota", s.sizeLimit())
	}
	if due > 0 {
		_, _, err := s.propose(s.cfg.Running, store.EncodeCompact(nil, &store.Compact{Revision: due}))
		if err != nil && err != store.ErrCompacted { // else a client was quicker
			s.cfg.Log.Warn("the history was not compacted; trying again", "revision", due, "err", err)
			c.failed()
			sp.rest = now + hurryRest
			return
		}
		s.cfg.Log.Info("the history was compacted automatically", "revision", due)
	}
}

// hurries reports whether half of the history must go now.
func (sp *Space) hurries(want quotaChoice, u usage, now time.Duration) bool {
	c := &sp.compactor
	limit, capacity := sp.s.limits()
	if want.unheard == "" {
		capacity = want.capacity // which is exact
	}
	switch {
	case now < sp.rest:
		return false
	case !want.filled:
		return c.short(limit, u.size, u.history) || c.short(capacity, u.resident, u.residentHistory)
	case c.short(u.size, u.size, u.history):
		sp.rest = now + diskRest
		return true
	}
	return false
}

// allowCheckpoints raises the floor of the cluster, by a transaction that needs it and does nothing. Below
// that floor every snapshot has all values.
func (sp *Space) allowCheckpoints() {
	s := sp.s
	if _, _, err := s.propose(s.cfg.Running, store.EncodeTxn(nil, &store.Txn{Large: true})); err == nil {
		s.cfg.Log.Info("the store keeps its large values on disk from now on, which earlier releases cannot read", "level", raft.LevelFloor)
	}
}
