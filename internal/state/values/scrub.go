package values

import (
	"veche/internal/state/store"
	"veche/raft"
)

// A scrub reads every value of the store, so that damage is found while other copies exist. It rests after each
// step for as long as the step has cost by the prices below, which keep it under 1 % of a core. After a finding
// it hurries, since damage seldom comes alone.

const (
	// ScrubEvery is the default time between the beginnings of two scrubs. The first one begins scrubFirst
	// after the start at the latest.
	ScrubEvery = 6 * 3600 * raft.Second
	scrubFirst = 60 * raft.Second

	// A step looks at stepVersions, and reads stepValues or stepBytes, at most.
	stepVersions = 4096
	stepValues   = 64
	stepBytes    = 2 << 20

	// The prices of a step, of a value and of a MiB. A hurried scrub pays one hurriedPart of them.
	stepPrice   = 100 * raft.Millisecond
	valuePrice  = 16 * raft.Millisecond
	mibPrice    = 200 * raft.Millisecond
	hurriedPart = 64
	// hurriedRest is the least time between a scrub and a hurried one.
	hurriedRest = raft.Second
)

// A Medium is an Engine on a real disk. It has caches, and files that it may have set aside as damaged.
type Medium interface {
	// Faults returns how many damaged places it has found in its files.
	Faults() uint64
	// WasDamaged reports whether it has ever set files aside, also before a restart.
	WasDamaged() bool
	// BeginScrub makes the next Get of each value read its file.
	BeginScrub()
	// EndScrub reports whether there are files that were set aside before BeginScrub, and all values that
	// were read from them since have been moved.
	EndScrub() bool
	// DropSetAside removes the files for which EndScrub has returned true.
	DropSetAside() error
}

// A Reporter is a Medium that may find a fault without failing a call, as in a batch or in its background work.
type Reporter interface {
	// OnFault sets the function that is called whenever Faults has grown. That must not wait or call the Medium.
	OnFault(func())
}

// A Cached Engine has files in the kernel's cache, which would hide damage on the disk. A scrub first drops them from it.
type Cached interface {
	Files() []string
	// Uncache drops one of the Files, unless the cache has its last intact copy. It returns how many bytes it has read.
	Uncache(name string) int64
}

// scrub is the state of a Repairer's scrubs.
type scrub struct {
	begun    bool // there was a call of Mend
	running  bool
	hurried  bool
	cached   []string // the files that are still to be dropped from the cache
	cursor   store.ValueCursor
	restores int       // of the Disk, when it began
	nextAt   raft.Time // of the next regular one
	stepAt   raft.Time // no step is taken before

	// The files that were set aside can go once no store is in use that is compacted less than dropAt.
	dropping bool
	dropAt   store.Revision
}

// ScrubEvery sets the time between two scrubs. With 0 they only follow findings. Call it before the Disk is used.
func (d *Disk) ScrubEvery(every raft.Duration) { d.scrubEvery = every }

// FileDamaged counts a file that has failed the check of replica.Mending.Snapshot.
func (d *Disk) FileDamaged() { d.damage.with(func() { d.damage.health.DamagedSnapshots++ }) }

// continueScrub begins a scrub or takes a step, if that is due.
func (m *Repairer) continueScrub() {
	s, dm, now := &m.scrub, &m.d.damage, m.in.Now
	if !s.begun {
		s.begun, s.nextAt = true, m.after(min(m.d.scrubEvery, scrubFirst))
	}
	suspect := m.noteFaults()
	if s.running && suspect && !s.hurried {
		s.hurried, s.stepAt = true, now
	}
	if !s.running && (now >= s.nextAt || suspect && now >= s.stepAt) {
		m.beginScrub(suspect)
	}
	if s.running && now >= s.stepAt && !m.uncache() {
		m.step()
	}
	if m.dropSetAside(); s.running || suspect {
		m.wakeAt(s.stepAt)
	} else {
		m.wakeAt(s.nextAt)
	}
	dm.with(func() { dm.health.Scrubbing = s.running })
}

// after returns the time after an interval between scrubs, which is never if that is 0.
func (m *Repairer) after(interval raft.Duration) raft.Time {
	if interval == 0 {
		return raft.Never
	}
	return m.in.Now + raft.Time(interval)
}

// faults returns those of the engine, if it is a Medium.
func (d *Disk) faults() uint64 {
	if medium, ok := d.engine.(Medium); ok {
		return medium.Faults()
	}
	return 0
}

// noteFaults counts the findings of the engine, and reports whether there may be damage that is not known yet.
func (m *Repairer) noteFaults() (suspect bool) {
	dm, faults := &m.d.damage, m.d.faults()
	dm.with(func() {
		dm.suspect, dm.health.Faults = dm.suspect || faults != dm.health.Faults, faults
		suspect = dm.suspect
	})
	return suspect
}

func (m *Repairer) beginScrub(hurried bool) {
	s, dm := &m.scrub, &m.d.damage
	s.running, s.hurried, s.cursor, s.stepAt, s.nextAt = true, hurried, store.ValueCursor{}, m.in.Now, m.after(m.d.scrubEvery)
	m.in.View(func() { s.restores = m.d.restores })
	dm.with(func() {
		dm.suspect = false
		dm.health.ScrubDone, dm.health.ScrubTotal = 0, m.d.LargeSize()
	})
	if medium, ok := m.d.engine.(Medium); ok {
		medium.BeginScrub()
	}
	if engine, ok := m.d.engine.(Cached); ok {
		s.cached = engine.Files()
	}
}

// uncache drops the next files from the cache, and reports whether that has taken a whole step.
func (m *Repairer) uncache() bool {
	s, read := &m.scrub, int64(0)
	for ; len(s.cached) > 0 && read < stepBytes; s.cached = s.cached[1:] {
		read += m.d.engine.(Cached).Uncache(s.cached[0])
	}
	if read < stepBytes {
		return false
	}
	m.rest(mibPrice * raft.Duration(read>>20))
	return true
}

// rest puts the next step off by the price of the last one.
func (m *Repairer) rest(price raft.Duration) {
	s := &m.scrub
	if s.hurried {
		price /= hurriedPart
	}
	s.stepAt = m.in.Now + raft.Time(price)
}

// A sample is a value that a step reads.
type sample struct {
	id     store.ValueID
	memory []byte // empty if it is only on disk; see unpaged
}

// step reads the next values.
func (m *Repairer) step() {
	s, d := &m.scrub, m.d
	var samples []sample
	var hold Hold
	cursor, size, more, restored := s.cursor, 0, false, false
	m.in.View(func() {
		hold, restored = d.Hold(), d.restores != s.restores
		more = d.InUse() && d.store.NextValues(&cursor, stepVersions, func(id store.ValueID, memory []byte) bool {
			samples, size = append(samples, sample{id, memory}), size+id.Size()
			return len(samples) < stepValues && size < stepBytes
		})
	})
	defer hold.Release()
	if restored {
		m.beginScrub(s.hurried)
		return
	}
	found := store.Loss{Found: true}
	for _, x := range samples {
		if !m.verify(x, &found) {
			s.stepAt = m.in.Now + raft.Time(askEvery)
			return // the step is repeated
		}
	}
	m.propose(&found)
	m.rest(stepPrice + valuePrice*raft.Duration(len(samples)) + mibPrice*raft.Duration(size)>>20)
	s.cursor = cursor
	d.damage.with(func() {
		h := &d.damage.health
		h.Scrubbed, h.ScrubDone = h.Scrubbed+uint64(size), h.ScrubDone+int64(size)
		h.ScrubTotal = max(h.ScrubTotal, h.ScrubDone)
	})
	if !more {
		m.endScrub(hold.at)
	}
}

// verify reads a value, and reports whether the engine could tell if it has it.
func (m *Repairer) verify(x sample, found *store.Loss) bool {
	_, err := m.d.read(x.id)
	if err != nil {
		x.memory = store.Unpaged(x.memory, m.d)
	}
	switch dm := &m.d.damage; {
	case err != nil && err != errMismatch && err != ErrMissing:
		return false
	case dm.lost.Load().Has(x.id):
		if (err == nil || len(x.memory) > 0) && fits(found) {
			found.IDs = append(found.IDs, x.id)
		}
	case err == nil:
	case err == ErrMissing && len(x.memory) > 0: // it need not be on disk yet
		if m.d.Spills() {
			m.unflushed = m.d.Put(x.id, x.memory) == nil
		}
	default:
		_ = dm.want(x.id, wantsMax, false)
		m.scrub.hurried = true
	}
	return true
}

// endScrub ends a scrub of a store that is compacted at a revision.
func (m *Repairer) endScrub(compacted store.Revision) {
	s, d := &m.scrub, m.d
	s.running, s.stepAt, m.out.Snapshot = false, m.in.Now+raft.Time(hurriedRest), true
	s.nextAt = max(s.nextAt, s.stepAt)
	d.damage.with(func() { d.damage.health.Scrubs++ })
	if medium, ok := d.engine.(Medium); ok && medium.EndScrub() {
		s.dropping, s.dropAt = true, compacted
		d.collectSoon()
	}
}

// dropSetAside removes the files that the engine has set aside, once nothing can need them. An older
// snapshot or a slow reader may need values that the scrub has not moved.
func (m *Repairer) dropSetAside() {
	s := &m.scrub
	switch {
	case !s.dropping:
	case !m.d.collectedUpTo(s.dropAt):
		m.wakeAt(m.in.Now + raft.Time(hurriedRest))
	default:
		s.dropping = false
		_ = m.d.check(m.d.engine.(Medium).DropSetAside())
	}
}
