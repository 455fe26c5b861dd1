package daemon

import (
	"context"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"veche/internal/consensus/capacity"
	"veche/internal/consensus/reserve"
	"veche/internal/daemon/cli"
	"veche/internal/daemon/config"
	"veche/internal/daemon/datadir"
	"veche/internal/daemon/platform"
	"veche/internal/sys/lazytimer"
)

const (
	// volumeMin is the size of the smallest volume for a new data directory. ext4 and XFS keep up to
	// one of overheadParts for themselves.
	volumeMin, overheadParts = 160 << 20, 5
	// A voter warns with less than fullBytes free, and again once there have been roomFactor times as many.
	fullBytes = 1 << 20
	// roomFactor makes segments and blob files smaller once less than this part of the available space is left.
	roomFactor = 16
	// roomyBytes is the free space from which files have their largest sizes.
	roomyBytes = 2 << 30
	// fitEvery is how often the sizes of files are adapted to the disk.
	fitEvery = 500 * time.Millisecond
)

// CheckVolume refuses to begin a data directory on a volume that is too small.
func CheckVolume(c *config.Config, dir string) error {
	if datadir.Exists(dir, "identity") {
		return nil
	}
	at := nearestExisting(dir)
	who, size := "server", int64(volumeMin)
	if c.Embedded {
		who, size = "voter", capacity.LeanVolumeMin
	}
	least := size
	if reserve.HasOverhead(at) {
		least -= size / overheadParts
	}
	if _, total := c.Platform.Space(at); total > 0 && total < least {
		return cli.Usagef("the data directory %s is on a file system of %d MiB, "+
			"and a %s needs a volume of at least %d MiB; enlarge the volume, or name another directory with --data-dir",
			dir, total>>20, who, size>>20)
	}
	return nil
}

// nearestExisting returns a directory if it exists, and otherwise the parent in which it would be made.
func nearestExisting(dir string) string {
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(dir); err == nil {
			break
		}
	}
	return dir
}

// newVolume returns the volume of a data directory. Its reserve works while the log is open.
func newVolume(on *platform.Platform, dir string) volume {
	return volume{
		on: on, dir: dir, last: new(atomic.Pointer[measurement]), warned: new(atomic.Bool),
		reserve: reserve.New(dir, func() int64 { free, _ := on.Space(dir); return free }),
	}
}

// fileShares returns the shares by which new files are sized, and how much the member can still write.
func (v volume) fileShares() (shares capacity.DiskShares, room int64) {
	free, total := v.on.Space(nearestExisting(v.dir))
	if total == 0 { // unknown
		free = roomyBytes
	}
	room = free + v.reserve.Size()
	available := free
	if free < roomyBytes { // otherwise it is not worth listing the files
		available += datadir.SizeOf(v.dir) + datadir.SizeOf(filepath.Join(v.dir, datadir.ValuesName))
	}
	if v.reserve.Lean { // its files keep their size, since a segment that is not recycled may lose its space
		shares = capacity.DivideLeanDisk(max(min(available, roomFactor*room), capacity.LeanVolumeMin))
		shares.Reserve = capacity.DivideLeanDisk(0).Reserve
		return shares, room
	}
	return capacity.DivideDisk(min(available, roomFactor*room)), room
}

// fitFiles adapts the files of the log and of the engine to the disk.
func (m *Member) fitFiles() {
	shares, room := m.volume.fileShares()
	m.wal.SetSegmentBytes(shares.Segment)
	m.values.engine.Fit(shares.Engine, room)
	m.warnOfFullDisk(room - m.volume.reserve.Size())
	if last := m.volume.last.Load(); room < 2*shares.Reserve || last != nil && last.LongLog(last.Snapshot+last.Values) {
		m.wal.SaveSpace()
		_ = m.wal.Prepare() // the host calls it too, and reports the error
	}
}

const fullDiskText = "the disk is full; this voter goes on while its reserve lasts, so free some space"

// warnOfFullDisk tells the operator of a voter, who would not notice otherwise, since no write is refused.
func (m *Member) warnOfFullDisk(free int64) {
	switch v := m.volume; {
	case free >= roomFactor*fullBytes:
		v.warned.Store(false)
	case v.reserve.Lean && free < fullBytes && !v.warned.Swap(true):
		m.Log.Warn(fullDiskText, "data", v.dir, "reserve", v.reserve.Size())
	}
}

// keepFilesFitting calls fitFiles until ctx ends.
func (m *Member) keepFilesFitting(ctx context.Context) {
	for ; ; m.fitFiles() {
		select {
		case <-time.After(lazytimer.UntilBeat(fitEvery)):
		case <-ctx.Done():
			return
		}
	}
}
