package service

import (
	"bytes"
	"context"
	"testing"

	"veche/internal/state/store"
	"veche/internal/state/values"
	"veche/raft"
)

// fullRoom is a Room that has none for results, and calls a function while one waits.
type fullRoom struct {
	anyRoom
	waiting func()
}

func (r fullRoom) AwaitResult(_ ResultSize, ended <-chan struct{}) bool {
	r.waiting()
	select {
	case <-ended:
		return false
	default:
		return true
	}
}

// Goal: a result that waits for memory keeps its values, unless the disk is short of room. Method: the previous
// value of a put is compacted during the wait.
func TestResult_GivesWayToTheDisk(t *testing.T) {
	for _, short := range []bool{false, true} {
		s, n := newService(t)
		engine := new(values.Memory)
		s.disk = values.New(engine, 0, func(err error) { t.Error(err) })
		KeepOnDisk(n.machine, s.disk)
		collect := func() {
			var file bytes.Buffer
			if err := s.disk.Checkpoint(raft.LevelFloor)(&file); err != nil || s.disk.Collect(t.Context(), &file) != nil {
				t.Fatal("the collection has failed", err)
			}
		}
		put := &store.Put{Key: []byte("a"), Value: make([]byte, 1000), PrevKV: true}
		n.apply(store.EncodePut(nil, put))
		ctx := context.WithValue(t.Context(), RoomKey{}, fullRoom{waiting: func() {
			if n.apply(store.EncodeCompact(nil, &store.Compact{Revision: 3})); short {
				s.disk.Hurry()
			}
			s.disk.Review(1000)
			s.disk.Review(1000)
			collect()
		}})
		res, _, err := s.Put(ctx, put)
		if short && err != ErrResultDropped || !short && (err != nil || len(res.Prev.Bytes()) != 1000) {
			t.Errorf("short %v: %v", short, err)
		}
		if collect(); engine.Len() != 1 {
			t.Errorf("short %v: %d values are left", short, engine.Len())
		}
	}
}
