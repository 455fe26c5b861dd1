package values

import (
	"bytes"
	"cmp"
	"errors"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"

	"veche/internal/consensus/replica"
	"veche/internal/state/store"
	"veche/raft"
)

// wantsMax limits the values that readers and the scrub put up for repair. A later scrub finds the others.
const wantsMax = 4096

// A DamageError is the error for a value that this member cannot read until it is repaired.
type DamageError struct {
	ID     store.ValueID
	noCopy bool
	done   <-chan struct{} // nil if the value is not being repaired
}

// Error does not name the key, since the client of a write need not have the right to read it.
func (e *DamageError) Error() string {
	return "a value of revision " + strconv.FormatInt(int64(e.ID.Revision()), 10) +
		" is damaged on this member's disk, and no other member has supplied it yet; veche status names the members to start"
}

// Is reports whether no member has a copy, if target is store.ErrNoCopy.
func (e *DamageError) Is(target error) bool { return e.noCopy && target == store.ErrNoCopy }

// errMismatch is the error of read for a value that differs from its id.
var errMismatch = errors.New("a value has a wrong checksum")

// repairable reports whether an error of read concerns only that value.
func repairable(err error) bool {
	return err == errMismatch || err == ErrMissing || err == ErrSearching
}

// A want is a value that is being repaired.
type want struct {
	id   store.ValueID
	done chan struct{} // closed when readers are to stop waiting

	// Guarded by the mutex of the damage.
	over   bool // done is closed
	needed bool // the member's store has the version
	noCopy bool // of the latest verdict
	// awaited are the members that may have a copy, by the latest verdict.
	awaited []raft.Member

	// These belong to the Repairer.
	since, askedAt, proposedAt raft.Time
	round                      int // how often it was asked for
	answers                    map[raft.NodeID]answer
	unknown                    bool // this member may yet get or find the value
	searched                   bool // it is not in this member's log
	found                      bool // this member has it again, but has given up the entry that waits for it
}

func (w *want) release() {
	if !w.over {
		w.over = true
		close(w.done)
	}
}

// damage is what a Disk knows about the values that it cannot read.
type damage struct {
	await func(done <-chan struct{}) // nil if readers do not wait
	wake  chan struct{}              // has a value if the Repairer has work
	lost  atomic.Pointer[store.LostValues]
	count atomic.Int32 // of wants

	mu      sync.Mutex // guards the following, and a part of each want
	wants   map[string]*want
	blocked blocked
	suspect bool // there may be damage that no want has
	health  Health
}

// blocked is an entry that waits for a value.
type blocked struct {
	index raft.Index // 0 if there is none
	on    string     // the id
	// stuck means that the entry cannot be applied without the value, and there was no copy; see waiver.go.
	stuck bool
}

// Health describes the damage of a member's values. The counters begin at the start of the process.
type Health struct {
	Damaged int        // values that wait for a repair
	Lost    int        // values that no member has, as the replicated state records
	Blocked raft.Index // the entry that waits for a damaged value, or 0
	Awaited string     // the names of the members that may have the last copy of one

	Found, Repaired  uint64 // damaged values
	Faults           uint64 // damaged places in the files, also where they harm no value
	DamagedSnapshots uint64

	Scrubs   uint64 // that have ended
	Scrubbed uint64 // bytes that they have read
	// Scrubbing means that a scrub is running, which has read ScrubDone of about ScrubTotal bytes.
	Scrubbing             bool
	ScrubDone, ScrubTotal int64
}

// Health returns the state of the values. d may be nil.
func (d *Disk) Health() Health {
	if d == nil {
		return Health{}
	}
	awaited := namesOf(d.Awaited())
	d.damage.mu.Lock()
	defer d.damage.mu.Unlock()
	h := d.damage.health
	h.Damaged, h.Lost, h.Blocked = len(d.damage.wants), d.damage.lost.Load().Len(), d.damage.blocked.index
	h.Awaited = awaited
	return h
}

// Awaited returns the members that may have the last copy of a value, in the order of their ids. d may be nil.
func (d *Disk) Awaited() (members []raft.Member) {
	if d == nil {
		return nil
	}
	d.damage.with(func() {
		for _, w := range d.damage.wants {
			if w.needed {
				members = append(members, w.awaited...)
			}
		}
	})
	slices.SortFunc(members, func(a, b raft.Member) int { return cmp.Compare(a.ID, b.ID) })
	return slices.CompactFunc(members, func(a, b raft.Member) bool { return a.ID == b.ID })
}

// WaitWith makes Get wait for repairs. await must return when done is closed, or after some seconds. Call
// it before the Disk is used.
func (d *Disk) WaitWith(await func(done <-chan struct{})) { d.damage.await = await }

// Woken returns a channel that receives a value when Mend is to be called.
func (d *Disk) Woken() <-chan struct{} { return d.damage.wake }

// Get implements store.Values. It may wait for the repair of the value. Its error is a *DamageError, a
// *store.LostError, or one after which the member must stop.
func (d *Disk) Get(id store.ValueID) ([]byte, error) {
	value, err := d.get(id, wantsMax)
	if e, damaged := err.(*DamageError); damaged && e.done != nil && d.damage.await != nil {
		d.damage.await(e.done)
		return d.get(id, wantsMax)
	}
	return value, err
}

// GetNow is Get for a command. It never waits.
func (d *Disk) GetNow(id store.ValueID) ([]byte, error) { return d.get(id, 2*wantsMax) }

func (d *Disk) get(id store.ValueID, most int) ([]byte, error) {
	if d.damage.lost.Load().Has(id) {
		return nil, &store.LostError{ID: id}
	}
	if d.damage.count.Load() > 0 {
		if err := d.damage.errorOf(id); err != nil {
			return nil, err
		}
	}
	value, err := d.read(id)
	if repairable(err) {
		return nil, d.damage.want(id, most, true)
	}
	return value, err
}

// errorOf returns the error for a value that is being repaired, or nil.
func (m *damage) errorOf(id store.ValueID) *DamageError {
	m.mu.Lock()
	defer m.mu.Unlock()
	if w := m.wants[string(id)]; w != nil {
		return &DamageError{w.id, w.noCopy, w.done}
	}
	return nil
}

// want puts a value up for repair, unless there are most wants already. Damage seldom comes alone, so a
// surprise starts a scrub.
func (m *damage) want(id store.ValueID, most int, surprise bool) *DamageError {
	m.mu.Lock()
	defer m.mu.Unlock()
	w := m.wants[string(id)]
	if w == nil {
		full := len(m.wants) >= most
		m.suspect = m.suspect || surprise || full
		if m.signal(); full {
			return &DamageError{ID: id}
		}
		w = m.add(id)
	}
	return &DamageError{w.id, w.noCopy, w.done}
}

func (m *damage) add(id store.ValueID) *want {
	w := &want{id: bytes.Clone(id), done: make(chan struct{}), answers: map[raft.NodeID]answer{}}
	m.wants[string(id)] = w
	m.count.Add(1)
	return w
}

// end ends the repair of a value, if there is one.
func (m *damage) end(id store.ValueID, repaired bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if w := m.wants[string(id)]; w != nil {
		w.release()
		delete(m.wants, string(id))
		if m.count.Add(-1); repaired {
			m.health.Repaired++
		}
	}
}

// doubt starts a scrub.
func (m *damage) doubt() {
	m.with(func() { m.suspect = true })
	m.signal()
}

func (m *damage) with(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f()
}

func (m *damage) signal() {
	select {
	case m.wake <- struct{}{}:
	default:
	}
}

// unreadable reports whether a value is known to be needed, and damaged or lost.
func (m *damage) unreadable(id store.ValueID) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	w := m.wants[string(id)]
	return w != nil && w.needed || m.lost.Load().Has(id)
}

// Blockage returns what a state machine returns for the entry at an index, if its command has failed with
// err for a damaged value. Otherwise it returns nil, and Applied must be called. d may be nil.
func (d *Disk) Blockage(index raft.Index, err error) *replica.Blockage {
	e, damaged := err.(*DamageError)
	if !damaged {
		return nil
	}
	if e.noCopy {
		d.waive(index, e.ID)
	}
	return d.block(index, e.ID, e.noCopy)
}

// block records that an entry waits for a value.
func (d *Disk) block(index raft.Index, id store.ValueID, stuck bool) *replica.Blockage {
	m := &d.damage
	m.mu.Lock()
	defer m.mu.Unlock()
	w := m.wants[string(id)]
	if w == nil { // there are too many, it was repaired a moment ago, or the member has restarted
		w = m.add(id)
		m.signal()
	}
	if now := (blocked{index, string(id), stuck}); now != m.blocked {
		m.blocked, d.wasBlocked = now, true
		m.signal()
	}
	return &replica.Blockage{GiveUp: w.over}
}

// noteStore updates what other goroutines know of the member's store.
func (d *Disk) noteStore() {
	m := &d.damage
	if d.wasBlocked {
		m.with(func() { m.blocked, d.wasBlocked = blocked{}, false })
	}
	if lost := d.store.Lost(); lost != m.lost.Load() {
		m.lost.Store(lost)
		m.signal()
	}
	d.large = d.store.LargeSize()
	d.size.Store(d.large)
	d.history.Store(d.store.HistorySize())
	d.old.Store(int64(d.store.OldVersions()))
}
