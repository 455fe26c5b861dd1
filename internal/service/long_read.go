package service

import (
	"context"
	"errors"

	"veche/host"
	"veche/internal/state/store"
	"veche/internal/state/values"
)

// readStore calls f with the store, as Read does. If reach says that f may look at many versions,
// it gets a clone after the machine is unlocked, so that no write waits for it.
func (s *Service) readStore(ctx context.Context, local bool, reach func(*store.Store) int64, f func(*store.Store) error) error {
	var clone *store.Store
	err := s.readMachine(ctx, local, func(m *Machine) error {
		clone = nil // this may be a second attempt
		if reach(m.store) <= lockedReadMax {
			return f(m.store)
		}
		clone = m.clone()
		return nil
	})
	if err != nil || clone == nil {
		return err
	}
	if err = f(clone); local && errors.Is(err, store.ErrFutureRevision) { // this member may be late
		return s.readStore(ctx, false, reach, f)
	}
	return err
}

// A requestHold keeps the values that one attempt of a request finds. It holds nothing between two attempts.
type requestHold struct{ hold values.Hold }

func (h *requestHold) take(d *values.Disk) { h.hold = d.Hold() }

func (h *requestHold) release() {
	h.hold.Release()
	h.hold = values.Hold{}
}

// readValues is readStore for a read whose values are loaded in f or after it. The caller must release h.
func (s *Service) readValues(ctx context.Context, h *requestHold, local bool, reach func(*store.Store) int64, f func(*store.Store) error) error {
	return s.readStore(ctx, local, func(st *store.Store) int64 {
		h.take(s.disk)
		return reach(st)
	}, func(st *store.Store) error {
		err := f(st)
		if err != nil {
			h.release() // a second attempt may wait
		}
		return err
	})
}

// viewStore is to View what readStore is to Read.
func (s *Service) viewStore(reach func(*store.Store) int64, f func(*store.Store)) {
	var clone *store.Store
	s.cfg.Node.View(func(sm host.StateMachine) {
		if m := sm.(*Machine); reach(m.store) <= lockedReadMax {
			f(m.store)
		} else {
			clone = m.clone()
		}
	})
	if clone != nil {
		f(clone)
	}
}

// ViewClone is View for a function that may take long. It must not wait for a client.
func (s *Service) ViewClone(f func(*store.Store)) {
	s.viewStore(func(*store.Store) int64 { return lockedReadMax + 1 }, f)
}

// clone returns a clone of the store for a reader. It keeps all that is overwritten meanwhile, so it
// must not be held while waiting for a client.
func (m *Machine) clone() *store.Store {
	m.cloning.Lock()
	defer m.cloning.Unlock()
	return m.store.Clone()
}

// txnReach returns the sum of Store.Reach over the compares and reads of a transaction, or
// anything above lockedReadMax.
func txnReach(st *store.Store, t *store.Txn) (versions int64) {
	for i := 0; i < len(t.Compares) && versions <= lockedReadMax; i++ {
		versions += st.Reach(&store.Range{Key: t.Compares[i].Key, End: t.Compares[i].End})
	}
	for _, ops := range [2][]store.Op{t.Then, t.Else} {
		for i := 0; i < len(ops) && versions <= lockedReadMax; i++ {
			if ops[i].Range != nil {
				versions += reachIn(st, ops[i].Range)
			} else if ops[i].Txn != nil {
				versions += txnReach(st, ops[i].Txn)
			}
		}
	}
	return versions
}
