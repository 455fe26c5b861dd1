package service

import (
	"context"
	"io"
	"sync"
	"time"

	"veche/host"
	"veche/internal/state/values"
)

// errBackupMemory ends a backup whose state has become too expensive to keep.
const errBackupMemory = RefusedError("the backup was ended, since this member lacks the memory to keep it while the store changes; " +
	"read it faster, or at a quieter time")

// errBackupDisk ends a backup whose hold on values has given way.
const errBackupDisk = RefusedError("the backup was ended, since it kept this member from freeing the disk space of compacted values; " +
	"read it faster, or at a quieter time")

// writeReleasing writes a capture to w. A backup keeps all that is compacted
// while its client reads, which may be a second store. If memory becomes short for that reason, or if the hold on
// its values must give way, the capture is dropped, even while the client reads nothing.
func (s *Service) writeReleasing(w io.Writer, c *host.Capture, hold *values.SlowHold) error {
	discards := s.memory.discards.Load()
	from, to := io.Pipe()
	ctx, written := context.WithCancel(context.Background())
	var all sync.WaitGroup
	all.Go(func() {
		defer written()
		defer hold.Release()
		to.CloseWithError(c.Write(moving{to, hold}))
		c.Write = nil
	})
	all.Go(func() {
		t := time.NewTicker(backupCheckEvery)
		defer t.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-hold.Ended():
				s.cfg.Log.Warn("a slow backup was ended to free disk space")
				to.CloseWithError(errBackupDisk)
				return
			case <-t.C:
				if s.memory.discards.Load() != discards && s.memory.limit.Tight() {
					s.cfg.Log.Warn("a slow backup was ended to free memory", "limit", s.memory.limit.Bytes, "origin", s.memory.limit.Origin)
					to.CloseWithError(errBackupMemory)
					return
				}
			}
		}
	})
	defer all.Wait()
	defer from.Close()
	_, err := io.Copy(w, from)
	return err
}

// moving is a Writer that tells a hold of its progress.
type moving struct {
	w    io.Writer
	hold *values.SlowHold
}

func (m moving) Write(p []byte) (int, error) {
	return pieces(func(piece []byte) error {
		_, err := m.w.Write(piece)
		m.hold.Moved()
		return err
	}).Write(p)
}
