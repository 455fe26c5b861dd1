package ephemeral

import (
	"errors"
	"os"
	"path/filepath"
	"slices"

	"veche/internal/consensus/reserve"
	"veche/internal/daemon/cli"
)

// testDisk syncs a file in the candidate's directory, unless it is still doing so.
// The channel is closed when that has ended.
func (c *witnessWorker) testDisk() <-chan struct{} {
	h := &c.hold
	if h.testing != nil {
		select {
		case <-h.testing:
		default:
			return h.testing
		}
	}
	done := make(chan struct{})
	if h.testing = done; h.tested.Load() > max(int64(c.now())-testEvery.Milliseconds(), 0) {
		close(done)
		return done
	}
	go func() { // a disk that hangs must not keep the candidate from ending
		defer close(done)
		fs, name := c.cfg.Platform.LogFS(), filepath.Join(c.seat.home.dir, "test")
		f, err := fs.Create(name)
		if err == nil {
			_, err = f.WriteAt([]byte{0}, 0)
			err = errors.Join(err, f.Sync(), f.Close())
		}
		if err = errors.Join(err, fs.Remove(name)); err == nil || cli.IsFull(err) && c.seat.home.hasReserve() {
			h.tested.Store(int64(c.now()))
		}
	}()
	return done
}

// hasReserve reports whether a voter in the home can go on writing although the disk is full.
func (h *home) hasReserve() bool {
	seats, _ := os.ReadDir(h.dir) // then it has none
	return slices.ContainsFunc(seats, func(seat os.DirEntry) bool {
		return reserve.SizeIn(filepath.Join(h.dir, seat.Name())) > 0
	})
}
