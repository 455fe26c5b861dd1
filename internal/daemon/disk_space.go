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
	"veche/internal/daemon/datadir"
	"veche/internal/daemon/platform"
	"veche/internal/sys/lazytimer"
)

const (
	// volumeMin is the size of the smallest volume for a new data directory. ext4 and XFS keep up to
	// volumeOverhead of that for themselves.
	volumeMin      = 160 << 20
	volumeOverhead = 32 << 20
	// roomFactor makes segments and blob files smaller once less than this part of the available space is left.
	roomFactor = 16
	// roomyBytes is the free space from which files have their largest sizes.
	roomyBytes = 2 << 30
	// fitEvery is how often the sizes of files are adapted to the disk.
	fitEvery = 500 * time.Millisecond
)

// CheckVolume refuses to begin a data directory on a volume that is too small.
func CheckVolume(on *platform.Platform, dir string) error {
	if datadir.Exists(dir, "identity") {
		return nil
	}
	at := nearestExisting(dir)
	least := int64(volumeMin)
	if reserve.HasOverhead(at) {
		least -= volumeOverhead
	}
	if _, total := on.Space(at); total > 0 && total < least {
		return cli.Usagef("the data directory %s is on a file system of %d MiB, and a server needs a volume of at least %d MiB; enlarge the volume, or name another directory with --data-dir",
			dir, total>>20, volumeMin>>20)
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
	return volume{on: on, dir: dir, last: new(atomic.Pointer[measurement]), reserve: reserve.New(dir, func() int64 { free, _ := on.Space(dir); return free })}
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
	return capacity.DivideDisk(min(available, roomFactor*room)), room
}

// fitFiles adapts the files of the log and of the engine to the disk.
func (m *member) fitFiles() {
	shares, room := m.volume.fileShares()
	m.wal.SetSegmentBytes(m.cfg.segmentBytes(shares))
	m.values.engine.Fit(shares.Engine, room)
	if room < 2*shares.Reserve {
		m.wal.SaveSpace()
		_ = m.wal.Prepare() // the host calls it too, and reports the error
	}
}

// keepFilesFitting calls fitFiles until ctx ends.
func (m *member) keepFilesFitting(ctx context.Context) {
	for ; ; m.fitFiles() {
		select {
		case <-time.After(lazytimer.UntilBeat(fitEvery)):
		case <-ctx.Done():
			return
		}
	}
}
