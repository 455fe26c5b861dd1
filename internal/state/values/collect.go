package values

import (
	"context"
	"fmt"
	"hash/maphash"
	"io"
	"slices"

	"veche/internal/consensus/replica"
	"veche/internal/state/store"
)

// Only a compaction makes a value unnecessary. So all stores of a history that are compacted as far as a
// snapshot need no values but those of the snapshot, and those of later revisions. Collect drops
// the rest, once these are compacted as far as the oldest snapshot on disk:
//
//   - the member's store,
//   - the clones and results that have a Hold.
//
// It keeps no list of what to drop, so it also frees what a crash or a cancelled transfer has left.

const (
	// A collection reads the ids of all values. It is due when compactions have discarded a garbagePart
	// of them, and at least garbageMin bytes or the budget.
	garbagePart = 8
	garbageMin  = 4 << 20
)

// A collector decides when values are dropped. Its revisions are those of compactions.
type collector struct {
	current   store.Revision         // of the member's store
	floor     store.Revision         // a store that is compacted less may lack values
	holds     map[store.Revision]int // their number
	garbage   int64                  // bytes that were discarded and have no goal yet
	goal      store.Revision         // that the next collection waits for
	latest    store.Revision         // the goal after that, if it is higher
	pending   bool                   // there is a goal
	hurried   bool                   // any garbage is enough for the next goal
	checked   bool                   // there was a collection since the start
	slow      map[*SlowHold]struct{} // the holds that may have to give way
	discarded int64                  // bytes since the start
	short     int64                  // milliseconds for which the disk still counts as short of room
	strays    bool                   // values that may be garbage have arrived since the last collection began
}

// aim makes all garbage up to the current revision a goal. An earlier goal is not moved, or
// frequent compactions could put it off forever.
func (c *collector) aim() {
	if !c.pending {
		c.goal = c.current
	}
	c.latest, c.pending, c.garbage, c.hurried = c.current, true, 0, false
}

// replaced notes that the member's store was restored from a snapshot. Earlier stores and transfers may
// have left any amount of garbage.
func (d *Disk) replaced() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.collector.discarded += d.large // at most
	d.large = d.store.LargeSize()
	d.collector.current = d.store.CompactRevision()
	d.collector.aim()
}

// advance notes that the member's store was compacted, which has discarded some bytes.
func (d *Disk) advance(discarded int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.collector.current = d.store.CompactRevision(); d.InUse() {
		d.collector.garbage += discarded
		d.collector.discarded += discarded
	}
}

// received notes that a value was stored for a peer's file that is compacted at a revision. If the log has
// overtaken that file, the value may have missed the collection of the compaction that discarded it.
func (d *Disk) received(compacted store.Revision) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if compacted < d.collector.floor {
		d.collector.strays = true
	}
}

// setGoal begins to wait for a collection if that is due, and reports whether it has.
func (d *Disk) setGoal() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	c := &d.collector
	if !c.hurried && c.garbage <= max(d.large/garbagePart, min(garbageMin, d.budget)) {
		return false
	}
	c.aim()
	return true
}

// Hurry makes a collection due if there is any garbage, and reports whether that is new. For the next few
// seconds, slow holds that keep garbage give way. d may be nil.
func (d *Disk) Hurry() bool {
	if d == nil {
		return false
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	c := &d.collector
	if c.short = shortMillis; c.hurried || c.garbage <= 0 {
		return false
	}
	c.hurried = true
	return true
}

// collectSoon makes a collection due after the next command.
func (d *Disk) collectSoon() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.collector.hurried = d.collector.hurried || d.collector.floor < d.collector.current
}

// collectedUpTo reports whether all stores that are in use or may be restored are compacted as far as a revision.
func (d *Disk) collectedUpTo(compacted store.Revision) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.collector.floor >= compacted
}

// A Hold keeps values from being dropped. The zero value keeps none. It must not be kept while waiting for a
// client or a peer; see SlowHold.
type Hold struct {
	d  *Disk
	at store.Revision
}

// Hold keeps the values of the member's store as it is now, and of all later states. d may be nil.
func (d *Disk) Hold() Hold {
	if d == nil {
		return Hold{}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.hold(d.collector.current)
}

func (d *Disk) hold(at store.Revision) Hold {
	d.collector.holds[at]++
	return Hold{d, at}
}

var errOutdated = fmt.Errorf("a later snapshot has replaced the state, and its values were freed; %w", replica.ErrPutOff)

// holdAt keeps the values of a store that is compacted at a revision, unless it is too late.
func (d *Disk) holdAt(compacted store.Revision) (Hold, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if compacted < d.collector.floor {
		return Hold{}, errOutdated
	}
	return d.hold(compacted), nil
}

// Release ends a Hold. It must be called once.
func (h Hold) Release() {
	if h.d == nil {
		return
	}
	h.d.mu.Lock()
	defer h.d.mu.Unlock()
	h.d.collector.release(h.at)
}

func (c *collector) release(at store.Revision) {
	if c.holds[at]--; c.holds[at] == 0 {
		delete(c.holds, at)
	}
}

// Untidy reports whether Collect may have work.
func (d *Disk) Untidy() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.InUse() && (d.collector.pending || d.collector.strays || !d.collector.checked || d.notes.added.Load() >= pruneAfter)
}

// Collect drops the values that are not needed by the oldest snapshot on disk, which it reads from state. It
// does nothing yet if that snapshot is older than the garbage, or if something older is in use.
func (d *Disk) Collect(ctx context.Context, state io.Reader) error {
	head, scan, err := store.ScanSnapshot(state)
	if err != nil {
		return err
	}
	if d.pruneNotes(head.Revision); !d.raiseFloor(head.Compacted) {
		return nil
	}
	needed := newIDSet()
	if err := scan(needed.add); err != nil {
		return err
	}
	needed.sort()
	found, dropped := 0, false
	err = d.engine.IDs(func(id store.ValueID) error {
		switch {
		case ctx.Err() != nil:
			return ErrClosed
		case id.Revision() > head.Revision:
		case needed.has(id):
			found++
		default:
			dropped = true
			return d.engine.Drop(id)
		}
		return nil
	})
	if missing := len(needed.hashes) - found; err == nil && head.Checkpoint && missing > d.damage.lost.Load().Len() {
		d.damage.doubt()
	}
	if d.check(err) != nil {
		return err
	}
	if dropped || !d.collector.checked { // which only Collect changes; a crash may have preceded a Shrink
		if err := d.shrink(ctx); err != nil {
			return err
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	c := &d.collector
	c.checked, c.pending, c.goal = true, c.pending && c.latest > head.Compacted, c.latest
	return nil
}

// shrink lets the engine return the space of dropped values, for one caller at a time.
func (d *Disk) shrink(ctx context.Context) error {
	d.shrinking.Lock()
	defer d.shrinking.Unlock()
	return d.engine.Shrink(ctx)
}

// raiseFloor reports whether to collect for a snapshot that is compacted at a revision.
func (d *Disk) raiseFloor(to store.Revision) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	c := &d.collector
	if to > c.current || to < c.floor || c.checked && to < c.goal {
		return false
	}
	for at := range c.holds {
		if at < to {
			return false
		}
	}
	c.floor = to
	c.pending, c.strays = c.pending || c.strays, false // it stays due if this collection fails
	return true
}

// An idSet has 8 bytes for each id. The seed is random, so no client can provoke a false member.
type idSet struct {
	seed   maphash.Seed
	hashes []uint64
}

func newIDSet() *idSet { return &idSet{seed: maphash.MakeSeed()} }

func (s *idSet) add(id store.ValueID) { s.hashes = append(s.hashes, maphash.Bytes(s.seed, id)) }

// sort must be called between add and has.
func (s *idSet) sort() { slices.Sort(s.hashes) }

func (s *idSet) has(id store.ValueID) bool {
	_, found := slices.BinarySearch(s.hashes, maphash.Bytes(s.seed, id))
	return found
}
