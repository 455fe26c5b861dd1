package service

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"veche/host"
	"veche/internal/consensus/replica"
	"veche/internal/state/store"
	"veche/internal/state/values"
	"veche/raft"
)

// Goal: a member without a disk refuses a checkpoint before it installs it, and takes a snapshot. Method:
// offer it what a member with a disk writes below the floor and at it.
func TestMachine_WithoutADiskRefusesACheckpoint(t *testing.T) {
	m := NewMachine()
	KeepOnDisk(m, values.New(new(values.Memory), 0, func(err error) { t.Error(err) }))
	m.Apply(host.Entry{Data: store.EncodePut(nil, &store.Put{Key: []byte("a"), Value: make([]byte, 1000)})})
	for floor, want := range map[raft.Level]error{0: nil, raft.LevelFloor: store.ErrCheckpoint} {
		var file bytes.Buffer
		if err := m.Annex().Checkpoint(floor)(&file); err != nil {
			t.Fatal(err)
		}
		other := NewMachine()
		if b, err := other.Annex().Lacking(bytes.NewReader(file.Bytes()), replica.Outgoing{}); b != nil || !errors.Is(err, want) {
			t.Errorf("floor %d: it lacks %v, %v", floor, b, err)
		}
		if err := other.Restore(&file); !errors.Is(err, want) || (other.Digest() == m.Digest()) != (want == nil) {
			t.Errorf("floor %d: it restores with %v", floor, err)
		}
	}
}

// slowEngine takes a millisecond for each value, and panics at one of them if panicAt is set.
type slowEngine struct {
	values.Memory
	panicAt store.Revision
}

func (e *slowEngine) Get(id store.ValueID) ([]byte, error) {
	if <-time.After(time.Millisecond); id.Revision() == e.panicAt {
		panic("a bug")
	}
	return e.Memory.Get(id)
}

func TestRange_WaitsForTheDiskInParallel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const keys = 501
		engine := new(slowEngine)
		s, n := newService(t)
		KeepOnDisk(n.machine, values.New(engine, 0, func(err error) { t.Error(err) }))
		s.disk = n.machine.disk
		value := func(i int) []byte { return fmt.Appendf(nil, "%0300d", i) }
		for i := range keys {
			n.apply(store.EncodePut(nil, &store.Put{Key: fmt.Appendf(nil, "%03d", i), Value: value(i)}))
		}
		all, began := &store.Range{Key: []byte{0}, End: []byte{0}}, time.Now()
		res, err := s.Range(t.Context(), all, true)
		if took := time.Since(began); err != nil || len(res.KVs) != keys || took != (keys/loadersMax+1)*time.Millisecond {
			t.Fatalf("%d keys in %v of virtual time: %v", len(res.KVs), took, err)
		}
		for i, kv := range res.KVs {
			if !bytes.Equal(kv.Bytes(), value(i)) {
				t.Fatalf("key %s has %q", kv.Key, kv.Bytes())
			}
		}
		engine.panicAt = keys
		if _, err := s.Range(t.Context(), all, true); err != ErrPanic {
			t.Errorf("a panic ends the request with %v", err)
		}
	})
}

func TestMachine_ShrinksOnlyByCompaction(t *testing.T) {
	m, tick := NewMachine(), store.EncodeTick(nil, &store.Tick{})
	if !store.MakesRoom(tick) || m.Shrinks(tick) || !m.Shrinks(store.EncodeCompact(nil, &store.Compact{Revision: 1})) {
		t.Error("a failed snapshot is tried again after a tick, or not after a compaction")
	}
}

// refusingNode refuses every proposal, so that a request ends with what it does before that.
type refusingNode struct{ *fakeNode }

var errProposed = errors.New("proposed")

func (refusingNode) Propose(context.Context, []byte) (host.Result, error) {
	return host.Result{}, errProposed
}

// Goal: transactions take turns at the disk while their cost is checked, and it is checked only for a user who may
// run them. Method: each compares one value on disk, which takes a millisecond of virtual time.
func TestTxn_ChecksItsCostInTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const clients = 20
		s, n := newService(t)
		KeepOnDisk(n.machine, values.New(new(slowEngine), 0, func(err error) { t.Error(err) }))
		s.disk, s.cfg.Node = n.machine.disk, refusingNode{n}
		key, value := []byte("b"), make([]byte, 300)
		n.apply(store.EncodePut(nil, &store.Put{Key: key, Value: value}))
		ann := n.addAnn(t, s)
		n.changeAuth(t, enableAuth)
		sorted := &store.Range{Key: key, End: []byte("c"), Revision: 1, Limit: 1, SortTarget: store.SortByValue}
		txn := &store.Txn{
			Compares: []store.Compare{{Key: key, Target: store.CompareValue, Value: value}},
			Then:     []store.Op{{Range: sorted}, {Put: &store.Put{Key: key}}}, Large: true,
		}
		began := time.Now()
		if _, _, err := s.Txn(ann, txn); err != store.ErrPermissionDenied || time.Since(began) != 0 {
			t.Errorf("without rights: %v after %v at the disk", err, time.Since(began))
		}
		var running sync.WaitGroup
		for range clients {
			running.Go(func() {
				if _, _, err := s.Txn(t.Context(), txn); err != errProposed {
					t.Errorf("with rights: %v", err)
				}
			})
		}
		if running.Wait(); time.Since(began) < clients*time.Millisecond {
			t.Errorf("%d transactions took %v at the disk", clients, time.Since(began))
		}
	})
}
