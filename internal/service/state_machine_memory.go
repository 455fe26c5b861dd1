package service

import (
	"cmp"
	"fmt"
	"io"
	"runtime/debug"
	"sync/atomic"

	"veche/host"
	"veche/internal/consensus/capacity"
	"veche/internal/service/memory"
	"veche/internal/state/store"
	"veche/internal/state/values"
)

// machineMemory keeps a Machine within the memory of the process where the quota does not: while
// it replays a log or restores a snapshot, and if the leader has allowed more than fits.
type machineMemory struct {
	limit    memory.Limit  // zero if there is none
	replay   int64         // bytes of the log that are still to be replayed
	load     *memory.Load  // of the commands; nil before the first
	discards atomic.Uint64 // how often the store has dropped versions that its clones keep

	unclaimed *unclaimedResults // a pointer, so that server.Machine stays comparable
}

// NewLimitedMachine returns a Machine that halts before it exceeds the memory of the process.
// replay is the size of the commands that it will replay.
func NewLimitedMachine(limit memory.Limit, replay int64) *Machine {
	m := NewMachine()
	m.memory.limit, m.memory.replay = limit, replay
	m.room.shares = capacity.Divide(limit.Bytes)
	m.room.loan = limit.NewLoan()
	return m
}

// KeepOnDisk makes an empty Machine keep its large values on a disk, before its host starts.
func KeepOnDisk(m *Machine, disk *values.Disk) {
	disk.WaitWith(awaitRepair)
	m.disk, m.store = disk, disk.NewStore()
	m.room.disk, m.room.budget, m.room.shares.Values = disk, max(disk.Budget(), 1), disk.Budget()
}

// CapacityOf returns the host.Config.Capacity of a machine from NewLimitedMachine.
func CapacityOf(m *Machine) func() int64 { return m.room.reportedCapacity }

// checkMemory halts the machine if memory has run out. outgrown is what room.note has returned for e.
func (m *Machine) checkMemory(e host.Entry, outgrown bool) {
	u := &m.memory
	if m.room.loan.Shares().Quota == 0 || e.Index > m.uncounted && !outgrown {
		return
	}
	if u.load == nil {
		u.load = u.limit.Begin()
	}
	if u.replay = max(u.replay-int64(len(e.Data)), 0); !u.load.Add(len(e.Data)) {
		m.halted = u.load.Err(u.replay)
	}
}

// restoreLimited is Restore without memory for two stores. After an error the store is lost, which
// the host allows, since it stops.
func (m *Machine) restoreLimited(snapshot io.Reader) error {
	m.memory.discards.Add(1)
	// The snapshot may fill the last quota that this member has seen, so clients must leave room for that.
	u, whole := m.room.current().Usage, m.room.loan.Shares().Quota
	m.room.loan.SetStored(max(u.Resident, min(cmp.Or(u.Quota, whole), whole)))
	m.store, m.memory.load = store.New(), nil
	restore := store.Restore
	if m.disk != nil {
		m.store, restore = m.disk.NewStore(), m.disk.Restore
	}
	debug.FreeOSMemory()
	s, err := restore(m.memory.limit.Begin().Reader(snapshot))
	if m.lost = err != nil; m.lost {
		return err
	}
	m.replace(s)
	return nil
}

// read calls f, unless the store is lost.
func (m *Machine) read(f func(*Machine) error) error {
	if m.lost {
		return host.ErrStopped
	}
	return f(m)
}

// deletable returns an error if a command deletes more keys than there is memory to record. That
// happens only to a store beyond its capacity, which can then be emptied in parts.
func (s *Service) deletable(command []byte) error {
	if !s.room.overCapacity() {
		return nil
	}
	c, err := store.Decode(command)
	if err != nil {
		return nil // the store refuses it
	}
	var keys int64
	var denied error
	s.View(func(st *store.Store) {
		denied = st.Permit(&c)
		if keys = deletedBy(st, store.Op{DeleteRange: c.DeleteRange, Txn: c.Txn}); c.LeaseRevoke != nil {
			_, attached, _ := st.Lease(c.LeaseRevoke.ID)
			keys = int64(len(attached))
		}
	})
	if keys <= deleteAlways || s.memory.limit.Holds(keys*deleteBytes) {
		return nil
	}
	if denied != nil {
		return denied // the other error has the number of keys
	}
	return RefusedError(fmt.Sprintf("deleting %d keys at once needs %d MiB, which this server does not have free; "+
		"delete a part of them and compact, or give it more memory", keys, keys*deleteBytes>>20+1))
}

// deletedBy returns the most keys that an operation deletes.
func deletedBy(st *store.Store, o store.Op) (keys int64) {
	switch {
	case o.DeleteRange != nil:
		res, _ := st.Range(&store.Range{Key: o.DeleteRange.Key, End: o.DeleteRange.End, CountOnly: true}) // none after an error
		return res.Count
	case o.Txn != nil:
		for _, branch := range [][]store.Op{o.Txn.Then, o.Txn.Else} {
			sum := int64(0)
			for _, inner := range branch {
				sum += deletedBy(st, inner)
			}
			keys = max(keys, sum)
		}
	}
	return min(keys, int64(st.Keys()))
}
