package service

import (
	"time"

	"veche/internal/state/store"
)

// Compaction is how much history is kept, as etcd's --auto-compaction-mode and
// --auto-compaction-retention define it. The zero value keeps all.
type Compaction struct {
	Period    time.Duration  // the time that can be read, if not 0
	Revisions store.Revision // the revisions that can be read, if not 0
	Strict    bool           // keep that much even if space is short, and refuse puts instead
}

// A compactor decides when the history is compacted. Every member has one, so that a new
// leader knows the revisions of the past period.
type compactor struct {
	Compaction
	samples []store.Revision // one for each interval of the last Period
	sampled time.Duration    // when the last was taken
	last    time.Duration    // when a compaction was due
}

// interval returns the time between two samples, which is also how far the history exceeds its Period.
// It divides the Period, and is at most an hour.
func (c *compactor) interval() time.Duration {
	if c.Period == 0 {
		return revisionsEvery / periodParts
	}
	return c.Period / max(periodParts, (c.Period-1)/time.Hour+1)
}

// every returns the time between two compactions.
func (c *compactor) every() time.Duration {
	if c.Period == 0 {
		return revisionsEvery
	}
	return max(c.interval(), min(c.Period, time.Second))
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

// KeepsHistory reports whether members that join should discard no history without a setting, if its Node knows.
func (s *Service) KeepsHistory() bool {
	n, knows := s.cfg.Node.(interface{ KeepsHistory() bool })
	return knows && n.KeepsHistory()
}
