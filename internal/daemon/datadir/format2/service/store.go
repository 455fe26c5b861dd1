package service

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"

	"veche/internal/consensus/replica"
	"veche/internal/state/store"
	"veche/raft"
)

// convertStore replays entries on the store in state, which may be nil, and replaces each
// transaction by the writes that it made. It returns a function that writes state in today's
// format.
//
// The commands have the same encoding today, but transactions differ in two ways. One that
// reads more than store.TxnCostMax is refused, though it was acknowledged then. And watchers
// get its changes in their order, which an old snapshot does not have: a member that starts
// from one has them in the order of keys.
func convertStore(entries []raft.Entry, state io.Reader) (write func(io.Writer) error, err error) {
	s := store.New()
	if state != nil {
		if s, err = store.Restore(state); err != nil {
			return nil, err
		}
		write = s.Clone().WriteSnapshot
	}
	for i := range entries {
		if e := &entries[i]; e.Kind == raft.EntryCommand {
			if err := replay(s, e); err != nil {
				return nil, fmt.Errorf("entry %d: %w", e.Index, err)
			}
		}
	}
	return write, nil
}

func replay(s *store.Store, e *raft.Entry) error {
	command, err := replica.Command(e.Data)
	if err != nil {
		return err
	}
	if c, err := store.Decode(command); err == nil && c.Txn != nil {
		stamp := e.Data[:len(e.Data)-len(command)]
		writes, ok := writesOf(s, c.Txn)
		if !ok {
			writes = &store.Txn{}
		}
		if err := writes.Check(); err != nil {
			return err
		}
		e.Data = store.EncodeTxn(slices.Clone(stamp), inKeyOrder(writes))
		command = e.Data[len(stamp):]
	}
	s.Replay(command)
	return nil
}

// writesOf returns t without its compares, its reads and the branches that are not taken, or
// false if a read makes it fail.
func writesOf(s *store.Store, t *store.Txn) (*store.Txn, bool) {
	ops, writes := t.Then, &store.Txn{}
	if slices.ContainsFunc(t.Compares, func(c store.Compare) bool { return !holds(s, c) }) {
		ops = t.Else
	}
	for _, op := range ops {
		ok := true
		switch {
		case op.Range != nil:
			probe := store.Range{Key: op.Range.Key, Revision: op.Range.Revision}
			_, err := s.ReadTxn(&store.Txn{Then: []store.Op{{Range: &probe}}})
			ok = err == nil
		case op.Txn != nil:
			op.Txn, ok = writesOf(s, op.Txn)
			fallthrough
		default:
			writes.Then = append(writes.Then, op)
		}
		if !ok {
			return nil, false
		}
	}
	return writes, true
}

// holds reports whether a compare is true, however many keys it covers.
func holds(s *store.Store, c store.Compare) bool {
	res, err := s.ReadTxn(&store.Txn{Compares: []store.Compare{c}})
	if !errors.Is(err, store.ErrTxnCost) || len(c.End) == 0 {
		return res.Succeeded
	}
	all, err := s.Range(&store.Range{Key: c.Key, End: c.End, KeysOnly: true})
	return err == nil && !slices.ContainsFunc(all.KVs, func(kv store.KeyValue) bool {
		c.Key, c.End = kv.Key, nil
		return !holds(s, c)
	})
}

// inKeyOrder returns the result of writesOf as one list in the order of keys. It returns t
// itself for what only nested transactions can do: more writes than a list may have, or the
// delete of a key that was just put.
func inKeyOrder(t *store.Txn) *store.Txn {
	flat := &store.Txn{Then: flatten(nil, t)}
	slices.SortStableFunc(flat.Then, func(a, b store.Op) int { return bytes.Compare(keyOf(a), keyOf(b)) })
	for _, op := range flat.Then {
		if d := op.DeleteRange; d != nil && string(d.End) == "\x00" && // up to the last key, which Check ignores
			slices.ContainsFunc(flat.Then, func(p store.Op) bool { return p.Put != nil && bytes.Compare(p.Put.Key, d.Key) >= 0 }) {
			return t
		}
	}
	if flat.Check() != nil {
		return t
	}
	return flat
}

func flatten(ops []store.Op, t *store.Txn) []store.Op {
	for _, op := range t.Then {
		if op.Txn != nil {
			ops = flatten(ops, op.Txn)
		} else {
			ops = append(ops, op)
		}
	}
	return ops
}

func keyOf(write store.Op) []byte {
	if write.Put != nil {
		return write.Put.Key
	}
	return write.DeleteRange.Key
}
