package host

import (
	"errors"
	"io"
	"sync"

	"veche/internal/consensus/replica"
	"veche/internal/sys/pace"
	"veche/raft"
)

// runKeeper reads and writes snapshot files for the groups.
func (h *Host) runKeeper() {
	k := replica.NewKeeper(h.cfg.Log)
	k.Annex, k.View = h.annex, h.betweenEntries
	defer k.Close()
	logged := ""
	for range h.wakeKeeper { // closed when the loop has ended
		h.mu.Lock()
		work := h.snapshotWork
		h.snapshotWork = nil
		h.mu.Unlock()
		for _, w := range work {
			k.Do(w)
			if err := w.Err(); err != nil && w.ReadsLog() {
				h.log.Warn("a part of the log could not be read, so a snapshot replaces it", "group", h.group, "err", err)
				signal(h.scrubbing.due)
			} else if err != nil && err.Error() != logged {
				logged = err.Error()
				h.log.Warn("a snapshot file could not be read or written; trying again", "group", h.group, "err", err)
			}
			if !h.deliver(func(in *replica.Inbox) { in.Kept(w) }) {
				return
			}
		}
	}
}

// runSaver saves captured states.
func (h *Host) runSaver() {
	ended := make(chan struct{})
	var preparer sync.WaitGroup
	preparer.Go(func() { h.runPreparer(ended) })
	for c := range h.captures {
		if h.saveSnapshot(c); h.cfg.Log.Unprepared() { // the file may be outdated already
			signal(h.mayPrepare)
		}
	}
	close(ended)
	preparer.Wait()
}

// runPreparer prepares the log's next segment before it is needed, also while a large snapshot is saved.
func (h *Host) runPreparer(ended <-chan struct{}) {
	for next := h.prepare(nil); ; {
		select {
		case <-ended:
			return
		case <-h.mayPrepare: // signaled after every write until the segment is prepared
			if h.now() >= next {
				next = h.prepare(h.restsOfPreparer())
			}
		}
	}
}

// prepare prepares the log's next segment, and returns the earliest time for the next call.
// An error is not fatal: the writer then allocates the segment itself, or finds that the
// disk is full.
func (h *Host) prepare(rest func() bool) (next raft.Time) {
	if err := h.cfg.Log.PrepareInParts(rest); err != nil {
		h.log.Warn("the log's next segment could not be prepared; writes will wait for it", "group", h.group, "err", err)
		return h.now() + raft.Time(prepareRest)
	}
	return 0
}

// restsOfPreparer returns a function that sleeps between the parts of a segment, so that the log can use the disk.
// The function returns false if the last part was slow, or if the Host is stopping.
func (h *Host) restsOfPreparer() func() bool {
	pacer := pace.Start()
	return func() bool {
		if pacer.Step() > preparePartMax || h.stopping() {
			return false
		}
		pacer.Rest()
		return true
	}
}

// A shrinker is a state machine with a replica.GroupConfig.Shrinks.
type shrinker interface{ Shrinks(command []byte) bool }

// A sized state machine has a replica.GroupConfig.Footprint.
type sized interface{ Footprint() replica.Footprint }

// saving counts what is written, and rests while nothing waits for the snapshot. It fails once the Host
// is stopping, so that Stop does not wait for a large snapshot.
type saving struct {
	io.Writer
	h     *Host
	size  int
	pacer *pace.Pacer
}

func (f *saving) Write(b []byte) (int, error) {
	if f.h.stopping() {
		return 0, ErrStopped
	}
	if f.h.leisure.Load() {
		f.pacer.Rest()
	}
	f.size += len(b)
	f.h.stall.writes.Add(1)
	return f.Writer.Write(b)
}

// saveSnapshot saves a captured state, and reports that to the loop.
func (h *Host) saveSnapshot(c *replica.Capture) {
	index, write, file := c.Base.Index, c.Write, &saving{h: h, pacer: pace.Start()}
	c.Write = func(w io.Writer) error {
		file.Writer = w
		h.stall.writes.Store(1)
		defer h.stall.writes.Store(0)
		err := errExited
		returns(func() { err = write(file) })
		return err
	}
	switch err := c.Save(h.cfg.Log); {
	case errors.Is(err, ErrStopped), errors.Is(err, replica.ErrPutOff):
		index = 0
	case err != nil:
		h.log.Error("the snapshot could not be saved; the log grows until a snapshot is saved", "group", h.group, "index", index, "err", err)
		index = 0
		h.cfg.Log.SaveSpace()
		h.prepare(nil)
	}
	h.deliver(func(in *replica.Inbox) { in.Snapshotted(c.Group, index, file.size) })
}
