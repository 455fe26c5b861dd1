package service

import (
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"veche/host"
	"veche/internal/consensus/replica"
	"veche/internal/rules/termhistory"
	"veche/internal/service/memory"
	"veche/internal/service/watch"
	"veche/internal/state/store"
	"veche/internal/state/values"
	"veche/raft"
)

// Machine is the state machine of a group: a store. Only the host calls its methods,
// and keeps reads and writes apart.
type Machine struct {
	operations operations // executed on this member; no part of the state
	uncounted  raft.Index // the last entry that operations leaves out

	store   *store.Store
	disk    *values.Disk // nil if all values are in memory
	ticked  time.Time    // when this member applied the last Tick; no part of the state
	feed    *watch.Feed  // tells watches of changes
	room    room         // how much the store may grow
	auth    authFeed     // has the users and roles
	expirer *expirer     // ends leases while this member leads
	halted  error        // see Halted
	memory  machineMemory
	lost    bool // the store is not whole, since a snapshot or a value could not be read

	follower atomic.Pointer[TreeFollower] // nil without a port for ZooKeeper
	visits   *Visits

	ledger   *termhistory.Ledger // no part of the state
	termsDue chan struct{}       // the ledger has something to write

	cloning sync.Mutex // held by a reader that clones the store
}

// NewMachine returns a Machine with an empty store.
func NewMachine() *Machine {
	m := &Machine{store: store.New(), feed: watch.NewFeed(), expirer: newExpirer(), visits: newVisits()}
	m.room = room{machine: m, loan: new(memory.Loan), began: time.Now(), wake: make(chan struct{}, 1), freed: make(chan struct{}, 1)}
	m.memory.unclaimed = new(unclaimedResults)
	m.ledger, m.termsDue = termhistory.NewLedger(m.store), make(chan struct{}, 1)
	m.room.note(m.store)
	m.auth.note(m.store)
	return m
}

// CountAfter leaves the entries up to last out of the metrics, so that the replay of a log does
// not look like traffic. It must be called before the host starts.
func (m *Machine) CountAfter(last raft.Index) { m.uncounted = last }

// Apply executes a command of the store and returns a *store.Result, unless it has to wait for a damaged value.
func (m *Machine) Apply(e host.Entry) any {
	if blockage := m.disk.Waived(e.Index); blockage != nil {
		return blockage
	}
	if store.DiscardsHistory(e.Data) {
		m.feed.Keep(m.store, m.disk)
		m.memory.discards.Add(1)
	}
	defer m.feed.Notify()
	leases, revision := m.store.LeaseCount(), m.store.Revision()
	if f := m.follower.Load(); f != nil {
		(*f).Applying(m.store.Tree(), e.Data)
	}
	res := m.execute(e)
	if blockage := m.disk.Blockage(e.Index, res.Err); blockage != nil {
		return blockage
	}
	if res.Err == store.ErrMalformed && store.Unknown(e.Data) {
		m.halted = errNewerCommand
	}
	if m.disk.Applied(); m.disk != nil && m.disk.Err() != nil {
		m.halted, m.lost = m.disk.Err(), true
	}
	m.noteTerms(e, res, revision)
	m.checkMemory(e, m.room.note(m.store))
	m.auth.note(m.store)
	m.expirer.applied(m.store, e, res)
	m.visits.applied(m.store.Tree(), res.Tree, e.Index <= m.uncounted) // before the follower closes connections
	if f := m.follower.Load(); f != nil && res.Tree != nil {
		(*f).Applied(res.Tree)
	}
	if res.Tree != nil { // the tree has no history
		m.memory.discards.Add(1)
	}
	if isTick(res.Kind) {
		m.ticked = time.Now()
	}
	if e.Asked || e.Index > m.uncounted {
		m.operations.count(res, leases-m.store.LeaseCount())
	}
	return res
}

// errNewerCommand stops a member at a command that this release cannot have written. It is not
// damaged, since the log has checksums.
var errNewerCommand = fmt.Errorf("the command has an unknown kind or field: %w", raft.ErrNewer)

// Halted implements host.Halter.
func (m *Machine) Halted() error { return m.halted }

// Shrinks reports whether a command may make the next snapshot smaller, for package host. A delete
// does not, since it adds to the history.
func (m *Machine) Shrinks(command []byte) bool { return store.DiscardsHistory(command) }

// CommandLevel implements host.Leveler.
func (m *Machine) CommandLevel(command []byte) raft.Level {
	if level, known := store.Level(command); known {
		return raft.Level(level)
	}
	return raft.LevelNow + 1
}

// sinceTick returns the time since the last Tick, by which the clock of the store is slow,
// but no more than the next Tick can advance it.
func (m *Machine) sinceTick() store.Time {
	if m.ticked.IsZero() {
		return 0
	}
	return min(store.Time(time.Since(m.ticked)/time.Millisecond), store.TickMax)
}

// Tidy removes some of what the last compaction has made invisible.
func (m *Machine) Tidy() bool { return m.store.Sweep(tidyChanges) }

func (m *Machine) Digest() uint64 { return m.store.Digest() }

// Snapshot captures the store in constant time, and returns the function that writes
// it.
func (m *Machine) Snapshot() func(io.Writer) error {
	if m.disk != nil {
		return m.disk.Snapshot()
	}
	return m.clone().WriteSnapshot
}

// Annex returns what the Machine keeps on disk, for package host.
func (m *Machine) Annex() replica.Annex {
	if m.disk != nil {
		return m.disk
	}
	return noDisk{m}
}

// Footprint returns what limits the store, for package host.
func (m *Machine) Footprint() replica.Footprint { return &m.room }

// noDisk is the Annex of a Machine whose values are all in memory. It refuses checkpoints.
type noDisk struct{ m *Machine }

func (n noDisk) Checkpoint(raft.Level) func(io.Writer) error { return n.m.Snapshot() }
func (noDisk) Due(raft.Level) bool                           { return false }
func (noDisk) Lend() replica.Lender                          { return nil }

func (noDisk) Lacking(state io.Reader, _ replica.Outgoing) (replica.Borrower, error) {
	if head, _, _ := store.ScanSnapshot(state); head.Checkpoint { // Restore reports other errors
		return nil, store.ErrCheckpoint
	}
	return nil, nil
}

// Restore replaces the store with that of a snapshot, or leaves it unchanged if there
// is an error.
func (m *Machine) Restore(snapshot io.Reader) error {
	if f := m.follower.Load(); f != nil {
		(*f).Skipped()
	}
	if m.room.loan.Shares().Quota != 0 || m.disk != nil {
		return m.restoreLimited(snapshot)
	}
	s, err := store.Restore(snapshot)
	if err != nil {
		return err
	}
	m.feed.Keep(m.store, nil)
	m.replace(s)
	return nil
}

func (m *Machine) replace(s *store.Store) {
	m.store, m.ledger = s, termhistory.NewLedger(s)
	m.room.note(m.store)
	m.room.measure(0) // the transfer has written files
	m.auth.note(m.store)
	m.expirer.restored(m.store)
	m.visits.restored(m.store.Tree())
	m.feed.Notify()
}

// StoreOf returns the store of a host's state machine, which must be a Machine.
func StoreOf(sm host.StateMachine) *store.Store { return sm.(*Machine).store }

// feedOf returns the feed of a host's state machine.
func feedOf(sm host.StateMachine) *watch.Feed { return sm.(*Machine).feed }
