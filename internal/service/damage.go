package service

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"veche/host"
	"veche/internal/consensus/replica"
	"veche/internal/service/api"
	"veche/internal/state/store"
	"veche/internal/state/values"
)

// awaitRepair is how a reader waits for a damaged value.
func awaitRepair(done <-chan struct{}) {
	t := time.NewTimer(time.Duration(values.Timeout))
	defer t.Stop()
	select {
	case <-done:
	case <-t.C:
	}
}

// ValueHealth returns what is known about damage of this member's values.
func (s *Service) ValueHealth() values.Health { return s.disk.Health() }

// IsDamage reports whether an error concerns only one value, which is damaged or lost.
func IsDamage(err error) bool {
	_, damaged := errors.AsType[*values.DamageError](err)
	return damaged || errors.Is(err, store.ErrLost)
}

// diskError returns the client's error for one of the disk, or nil. Unless the value is lost, another member
// can answer the request.
func diskError(err error) error {
	if err == nil || IsDamage(err) {
		return err
	}
	return fmt.Errorf("%w: %w", host.ErrStopped, err)
}

// readError returns the client's error for that of a read, which the disk may have caused.
func (s *Service) readError(err error) error {
	if err != nil && s.disk != nil && s.disk.Err() != nil {
		return diskError(s.disk.Err())
	}
	return err
}

// resultError returns the client's error if the values in the result of a write cannot be loaded.
func resultError(err error) error {
	if IsDamage(err) {
		return fmt.Errorf("the write has succeeded, but its answer cannot be sent: %w", err)
	}
	return err
}

// checkValues reads the values that a command compares or keeps, before it is proposed. A damaged one is then
// repaired or recorded as lost while the log moves on. If neither happens in time, the command is refused.
func (s *Service) checkValues(ctx context.Context, c store.Command) error {
	if !s.disk.InUse() || !c.KeepsValues() && (c.Txn == nil || turnsOf(c.Txn) == 0) {
		return nil
	}
	return s.readNeeded(ctx, c)
}

func (s *Service) readNeeded(ctx context.Context, c store.Command) error {
	if err := s.valueTurns.Acquire(ctx, 1); err != nil {
		return s.requestError(ctx, err)
	}
	defer s.valueTurns.Release(1)
	defer s.disk.Hold().Release()
	var needed []store.KeyValue
	s.View(func(st *store.Store) {
		if c.Actor = actorOf(ctx); st.Permit(&c) == nil {
			needed = st.ValuesOf(&c)
		}
	})
	for _, kv := range needed {
		if err := ctx.Err(); err != nil {
			return s.requestError(ctx, err)
		}
		if err := kv.Load(s.disk); err != nil && !errors.Is(err, store.ErrLost) { // the log decides about a lost one
			return diskError(err)
		}
	}
	return nil
}

// checkLastCopies refuses to remove or replace a member that may have the last copy of a value.
func (s *Service) checkLastCopies(q *api.ChangeRequest) error {
	for _, m := range s.disk.Awaited() {
		id, name := api.ID(m.ID), cmp.Or(m.Name, m.ID.String())
		if slices.ContainsFunc(q.Changes, func(c api.MemberChange) bool {
			return !c.Force && (c.Replaces == id || c.Kind == "remove" && c.ID == id)
		}) {
			return RefusedError(fmt.Sprintf("%s may have the last copy of a value that is damaged on all other members; start or upgrade it, and keep its data directory. "+
				"If that is lost for good, give the value up: veche member remove %[1]s --force", name))
		}
	}
	return nil
}

// LostIn reads the state of a backup to its end, and returns the values that it lacks since they are lost.
// It also reports whether it has ZooKeeper's tree.
func LostIn(backup io.Reader) (lost []store.ValueID, tree bool, err error) {
	state, err := replica.StateIn(backup)
	if err != nil {
		return nil, false, err
	}
	var begin bytes.Buffer
	head, _, err := store.ScanSnapshot(io.TeeReader(state, &begin))
	if err == nil {
		lost, err = store.ScanLost(io.MultiReader(&begin, state))
	}
	if err == nil {
		_, err = io.Copy(io.Discard, state)
	}
	return lost, head.Tree, err
}
