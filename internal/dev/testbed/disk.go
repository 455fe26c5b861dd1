package testbed

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"veche/internal/state/values"
	"veche/wal"
)

// A disk is the size and the faults of a member's volume. They outlast its processes.
type disk struct {
	bytes         int64
	writes, syncs atomic.Int64 // see CountWork

	mu      sync.Mutex // guards: the rest
	changed *sync.Cond
	foreign int64 // the bytes of another program
	credit  int64 // the bytes that may be written before the files are measured again
	delay   time.Duration
	hung    bool

	hungHistory bool // see HangHistory

	hungMachine bool          // it waits as a sync does; see HangMachine
	entryDelay  time.Duration // see SlowMachine
}

func newDisk(bytes int64) *disk {
	d := &disk{bytes: bytes}
	d.changed = sync.NewCond(&d.mu)
	return d
}

// SlowDisk makes each sync take some time.
func (m *Member) SlowDisk(d time.Duration) {
	m.c.Helper()
	m.c.virtualFault("slow the disk of %s to %v", m, d)
	m.disk.change(func() { m.disk.delay = d })
}

// HangDisk makes each sync wait for HealDisk.
func (m *Member) HangDisk() {
	m.c.Helper()
	m.c.virtualFault("hang the disk of %s", m)
	m.disk.change(func() { m.disk.hung = true })
}

// HangHistory makes each read and write of the file of old values wait for HealDisk. That file is never synced.
func (m *Member) HangHistory() {
	m.c.Helper()
	m.c.virtualFault("hang the old values of %s", m)
	m.disk.change(func() { m.disk.hungHistory = true })
}

// access waits as long as a read or a write of a file does.
func (p *guest) access(name string) {
	if d := p.m.disk; values.IsPages(filepath.Base(name)) {
		d.mu.Lock()
		defer d.mu.Unlock()
		for d.hungHistory && p.alive.Err() == nil {
			d.changed.Wait()
		}
	}
}

// FillDisk has another program take all free space but some bytes. What the member frees later stays free.
// Small writes may go on for a while, since a segment of the log has its space from the start.
func (m *Member) FillDisk(left int64) {
	m.c.Helper()
	m.c.rest()
	m.c.virtualFault("fill the disk of %s but for %d bytes", m, left)
	m.disk.change(func() { m.disk.foreign = max(m.disk.bytes-sizeOf(m.root)-left, 0) })
}

// DiskUsed returns the space that the member's files take.
func (m *Member) DiskUsed() int64 { return sizeOf(m.root) }

// HealDisk ends all faults of the disk.
func (m *Member) HealDisk() {
	m.c.Helper()
	m.c.virtualFault("heal the disk of %s", m)
	m.disk.change(func() { m.disk.foreign, m.disk.delay, m.disk.hung, m.disk.hungHistory = 0, 0, false, false })
}

// change calls f, and has the syncs that wait look again.
func (d *disk) change(f func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	f()
	d.credit = 0
	d.changed.Broadcast()
}

// sync takes the time of a sync. The real one is left out, since the bed has no power cuts.
func (p *guest) sync() error {
	d := p.m.disk
	d.syncs.Add(1)
	d.mu.Lock()
	defer d.mu.Unlock()
	if delay := d.delay; delay > 0 {
		d.mu.Unlock()
		time.Sleep(delay)
		d.mu.Lock()
	}
	for (d.hung || p.isPaused()) && p.alive.Err() == nil {
		d.changed.Wait()
	}
	return nil
}

// free returns the free space of the volume.
func (p *guest) free() int64 {
	d, used := p.m.disk, sizeOf(p.root)
	d.mu.Lock()
	defer d.mu.Unlock()
	free := max(d.bytes-d.foreign-used, 0)
	d.credit = 0
	if free >= roomyBytes {
		d.credit = creditBytes
	}
	return free
}

// spend takes some bytes from the credit, and reports whether it had them.
func (d *disk) spend(bytes int64) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.credit -= bytes
	return d.credit >= 0
}

// admit returns the error of a full disk unless a file can grow by some bytes.
func (p *guest) admit(name string, bytes int64) error {
	if bytes <= 0 || p.m.disk.spend(bytes) || bytes <= p.free() {
		return nil
	}
	return &fs.PathError{Op: "write", Path: name, Err: fmt.Errorf("%w: %w", syscall.ENOSPC, wal.ErrNoSpace)}
}
