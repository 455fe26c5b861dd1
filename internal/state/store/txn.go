package store

import (
	"bytes"
	"cmp"
)

// ReadTxn executes a transaction that cannot write, at the present revision. The result
// and the errors are those of a replicated command; ErrNotReadOnly is returned for a
// transaction that may write.
func (s *Store) ReadTxn(t *Txn) (TxnResult, error) {
	if err := t.Check(); err != nil {
		return TxnResult{}, err
	}
	if !t.ReadOnly() {
		return TxnResult{}, ErrNotReadOnly
	}
	room := anyResult
	return s.runTxn(t, &room, 0)
}

// applyTxn executes a replicated transaction.
func (s *Store) applyTxn(t *Txn, room *resultRoom, size int) (TxnResult, error) {
	if err := t.Check(); err != nil {
		return TxnResult{}, err
	}
	return s.runTxn(t, room, size)
}

// runTxn chooses all branches and checks all operations, both against the state before
// any write, and only then writes. From there on nothing can fail, so that nothing has
// to be undone.
func (s *Store) runTxn(t *Txn, room *resultRoom, size int) (TxnResult, error) {
	cost := s.newTxnCost(t, *room)
	c, err := s.plan(t, cost)
	if err == nil && cost.left < cost.unsorted { // CheckSorts has not seen this state, but all members must agree
		cost = s.newTxnCost(t, *room)
		cost.exact = true
		c, err = s.plan(t, cost)
	}
	if err != nil {
		return TxnResult{}, err
	}
	w := s.newWriter()
	w.size, *room = size, cost.room
	res := w.execute(&c, room)
	res.Revision = w.head()
	if w.changed { // a read must not even store the same number, since other reads may run
		w.commit()
	}
	if w.sorts != nil {
		res.later = &laterSorts{s.Clone(), w.sorts}
		res.later.store.applying = false
	}
	return res, w.err
}

// plan chooses the branches of a transaction, and checks their operations.
func (s *Store) plan(t *Txn, cost *txnCost) (choice, error) {
	c := s.choose(t, cost)
	err := s.checkOps(&c, cost)
	if err == ErrTxnCost {
		return c, cmp.Or(cost.err, cost.guessed, err)
	}
	return c, cmp.Or(cost.err, err)
}

// A choice is a transaction with its chosen branch.
type choice struct {
	succeeded bool
	ops       []Op
	inner     []choice       // one for each Op that is a Txn, in order
	read      []*RangeResult // for each Op, the result that counting its cost has left; or nil
}

// choose chooses the branches of a transaction, as long as cost is within its limit.
func (s *Store) choose(t *Txn, cost *txnCost) choice {
	c := choice{succeeded: s.compareAll(t.Compares, cost), ops: t.Else}
	if c.succeeded {
		c.ops = t.Then
	}
	for i := range c.ops {
		if t := c.ops[i].Txn; t != nil {
			c.inner = append(c.inner, s.choose(t, cost))
		}
	}
	return c
}

func (s *Store) compareAll(compares []Compare, cost *txnCost) bool {
	for i := range compares {
		if !s.compare(&compares[i], cost) {
			return false
		}
	}
	return true
}

func (s *Store) compare(c *Compare, cost *txnCost) bool {
	found, holds, note := false, true, s.newOrderNote(c)
	check := func(kv *KeyValue) bool {
		found, holds = true, cost.addCompared(c, kv.size()) && s.matches(c, kv, cost, &note)
		return holds
	}
	if in := spanOf(c.Key, c.End); !in.one {
		s.present.walk(in, &walk{
			enter: func(sum *summary, whole bool) bool {
				if !whole || !c.matchesAll(sum) {
					return true
				}
				found = true
				cost.addCompared(c, sum.size) // checkOps notices if that is too much
				return false
			},
			yield: func(r record) bool { return check(r.kv) },
		})
	} else if kv := s.newest(c.Key); kv != nil {
		check(kv)
	}
	if cost.err == nil {
		note.keep(s, c)
	}
	switch {
	case found:
		return holds
	case c.Target == CompareValue:
		return false // a missing value differs from an empty one
	default:
		return c.matches(&KeyValue{})
	}
}

// summarized reports whether the condition is true for all versions between two for which it is.
func (c *Compare) summarized() bool {
	return (c.Target == CompareCreate || c.Target == CompareMod) && c.Result != CompareNotEqual
}

// matchesAll reports whether a summary shows that the condition is true for all its versions.
func (c *Compare) matchesAll(sum *summary) bool {
	return c.summarized() &&
		c.matches(&KeyValue{CreateRevision: sum.create.low, ModRevision: sum.mod.low}) &&
		c.matches(&KeyValue{CreateRevision: sum.create.high, ModRevision: sum.mod.high})
}

// matches is c.matches for a version whose value may be on disk.
func (s *Store) matches(c *Compare, kv *KeyValue, cost *txnCost, note *orderNote) bool {
	if c.Target != CompareValue {
		return c.matches(kv)
	}
	order, err := s.compareValue(kv, c)
	holds, err := note.decide(s, c, kv, c.allows(order), err)
	cost.err = cmp.Or(cost.err, err)
	return holds
}

// matches reports whether the condition is true for a version.
func (c *Compare) matches(kv *KeyValue) bool {
	order := 0
	switch c.Target {
	case CompareVersion:
		order = cmp.Compare(kv.Version, c.Number)
	case CompareCreate:
		order = cmp.Compare(int64(kv.CreateRevision), c.Number)
	case CompareMod:
		order = cmp.Compare(int64(kv.ModRevision), c.Number)
	case CompareLease:
		order = cmp.Compare(int64(kv.Lease), c.Number)
	case CompareValue:
		order = bytes.Compare(kv.value, c.Value)
	}
	return c.allows(order)
}

// allows reports whether the condition is true for a version that compares so with its operand.
func (c *Compare) allows(order int) bool {
	switch c.Result {
	case CompareEqual:
		return order == 0
	case CompareGreater:
		return order > 0
	case CompareLess:
		return order < 0
	case CompareNotEqual:
		return order != 0
	}
	return true
}

// checkOps checks the chosen operations in order against the state and the limit of
// cost.
func (s *Store) checkOps(c *choice, cost *txnCost) error {
	if cost.left < 0 {
		return ErrTxnCost
	}
	inner := c.inner
	for i := range c.ops {
		var err error
		switch o := &c.ops[i]; o.Kind() {
		case KindRange:
			if err = s.checkRange(o.Range); err == nil {
				err = s.checkSort(o.Range, cost)
			}
			if err == nil && !s.chargeRange(c, i, cost) {
				err = ErrTxnCost
			}
		case KindPut:
			err = s.checkPut(o.Put)
			cost.puts, cost.wrote = append(cost.puts, o.Put), true
		case KindDeleteRange:
			cost.wrote = true
		case KindTxn:
			err = s.checkOps(&inner[0], cost)
			inner = inner[1:]
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// chargeRange adds the cost of the range that is operation i, and reports whether that is
// within the limit.
func (s *Store) chargeRange(c *choice, i int, cost *txnCost) bool {
	if !cost.large {
		return cost.addRange(s, c.ops[i].Range)
	}
	res, within := cost.addTouched(s, c.ops[i].Range)
	if res != nil {
		if c.read == nil {
			c.read = make([]*RangeResult, len(c.ops))
		}
		c.read[i] = res
	}
	return within
}

// checkRange checks the revision of a read inside a transaction. Unlike in a Range
// alone, a negative revision counts as compacted, as in etcd.
func (s *Store) checkRange(r *Range) error {
	switch {
	case r.Revision == 0:
		return nil
	case r.Revision > s.revision:
		return ErrFutureRevision
	case r.Revision < s.compacted:
		return ErrCompacted
	}
	return nil
}

// execute executes the chosen operations in order. Each sees the writes of those before
// it.
func (w *writer) execute(c *choice, room *resultRoom) TxnResult {
	res := TxnResult{Succeeded: c.succeeded}
	if len(c.ops) > 0 {
		res.Responses = make([]Result, len(c.ops))
	}
	inner := c.inner
	for i := range c.ops {
		o, r := &c.ops[i], &res.Responses[i]
		r.Kind = o.Kind()
		switch r.Kind {
		case KindRange:
			if c.read != nil && c.read[i] != nil {
				r.Range = *c.read[i]
				continue
			}
			if w.s.sortsLater(o.Range) {
				w.readLater(*o.Range, &r.Range, room)
				continue
			}
			var err error
			if r.Range, _, err = room.read(w.s, o.Range, w.head()); err != nil && w.s.applying {
				r.Range, *room = RangeResult{}, resultRoom{left: -1, omitted: true} // it is too late to undo the writes
			} else {
				w.err = cmp.Or(w.err, err)
			}
		case KindPut:
			r.Put = w.put(o.Put)
		case KindDeleteRange:
			r.Delete = w.deleteRange(o.DeleteRange, room)
		case KindTxn:
			r.Txn = w.execute(&inner[0], room)
			inner = inner[1:]
		}
	}
	return res
}
