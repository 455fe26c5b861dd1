package engine

import (
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
)

// A scheduler lets Pebble run one compaction at a time, and none after a failure or damage. Unlike Pebble's
// own it can be stopped before a call of Compact is cancelled, which could otherwise end in a panic.
type scheduler struct {
	e       *Engine
	running atomic.Bool

	mu sync.Mutex             // guards: db
	db pebble.DBForCompaction // nil once the scheduler has stopped
}

func (s *scheduler) Register(_ int, db pebble.DBForCompaction) { s.db = db }

func (s *scheduler) Unregister() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.db = nil
}

func (s *scheduler) TrySchedule() (bool, pebble.CompactionGrantHandle) {
	return s.e.sound.Err() == nil && s.running.CompareAndSwap(false, true), s
}

// Done starts the compaction that was refused while the last one ran.
func (s *scheduler) Done() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.running.Store(false); s.db != nil; s.running.Store(false) {
		if waiting, _ := s.db.GetWaitingCompaction(); !waiting {
			return
		}
		if granted, _ := s.TrySchedule(); !granted || s.db.Schedule(s) {
			return
		}
	}
}

func (*scheduler) UpdateGetAllowedWithoutPermission()                {}
func (*scheduler) Started()                                          {}
func (*scheduler) MeasureCPU(pebble.CompactionGoroutineKind)         {}
func (*scheduler) CumulativeStats(pebble.CompactionGrantHandleStats) {}
