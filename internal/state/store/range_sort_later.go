package store

import "bytes"

// No command may wait for a Pager's disk. So a command does not sort the past by value. It reads such a range in order
// of keys, which tells all but the versions, and leaves the rest to the receiver of its result.

// laterSorts are the ranges of a command that Result.Sort has yet to read.
type laterSorts struct {
	store  *Store // a clone from the end of the command, which no compaction affects
	ranges []laterSort
}

type laterSort struct {
	Range
	result *RangeResult
}

// sortsLater reports whether a range is one of a command, and sorts by values that may be Paged.
func (s *Store) sortsLater(r *Range) bool {
	return packing && s.applying && r.sortsOldValues() && s.Pages()
}

func (r *Range) sortsOldValues() bool {
	return r.SortTarget == SortByValue && r.Revision > 0 && len(r.End) > 0
}

// PicksByOldValue reports whether the values of the past decide which versions a range returns, and so what it costs.
func (r *Range) PicksByOldValue() bool { return r.limited() && r.sortsOldValues() }

// CheckSorts returns ErrTxnCost for a Large transaction that is within its cost only if the past sorts in its favour.
// It must not be proposed, since each member would have to read its Pager to learn that.
func (s *Store) CheckSorts(t *Txn) error {
	cost := s.newTxnCost(t, noResult)
	cost.foresees = true
	if _, err := s.plan(t, cost); err == nil && cost.left < cost.unsorted {
		return ErrTxnCost
	}
	return nil // any other error is the command's own
}

// readLater is resultRoom.read for a range that sortsLater.
func (w *writer) readLater(r Range, to *RangeResult, room *resultRoom) {
	byKey := r
	byKey.SortTarget = SortByKey
	if *to, _, _ = room.read(w.s, &byKey, w.head()); len(to.KVs) > 0 { // it reads no value, so it cannot fail
		r.Key, r.End = bytes.Clone(r.Key), bytes.Clone(r.End)
		w.sorts = append(w.sorts, laterSort{r, to})
	}
}

// Unsorted reports whether the result of a command has the wrong versions until Sort is called.
func (r *Result) Unsorted() bool { return r.Txn.later != nil }

// Sort completes a result that is Unsorted. Like Load, it waits for the disk while other commands may be applied, and
// returns the errors of the Values.
func (r *Result) Sort() error {
	later := r.Txn.later
	r.Txn.later = nil
	for _, one := range later.ranges {
		res, err := later.store.rangeAt(&one.Range, later.store.revision, one.result.Count)
		if err != nil {
			return err
		}
		one.result.KVs = res.KVs
	}
	return nil
}
