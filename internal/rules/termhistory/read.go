package termhistory

import (
	"cmp"
	"math"

	"veche/internal/rules/election"
	"veche/internal/state/store"
)

// Unseen is the detail of a term whose key is gone, although its record has no end.
const Unseen = "its end was not recorded"

// Read answers a query from a store, and from what Ledger.Unwritten has returned at the same revision.
func Read(s *store.Store, unwritten []Term, q Query) []Term {
	terms := q.Select(merge(s, unwritten, q))
	if q.Before != 0 {
		return terms[:min(len(terms), BeforeMax)]
	}
	return terms
}

// merge adds the records that a query concerns to the unwritten terms.
func merge(s *store.Store, terms []Term, q Query) []Term {
	newer := map[string]bool{}
	for _, t := range terms {
		newer[string(keyOf(t.Election, t.Token))] = true
	}
	for _, kv := range records(s, q) {
		t, ok := recordOf(kv)
		if !ok || newer[string(kv.Key)] || q.Election != "" && t.Election != q.Election {
			continue
		}
		if t.Reason == "" && !exists(s, t) { // as after a time with servers of an earlier release
			t.Reason, t.Detail, t.Ended = Unknown, Unseen, int64(kv.ModRevision)
		}
		terms = append(terms, t)
	}
	return terms
}

func records(s *store.Store, q Query) (all []*store.KeyValue) {
	start, end := []byte(Prefix), []byte(prefixEnd)
	if q.Election != "" {
		start, end = keyOf(q.Election, 0), keyOf(q.Election, cmp.Or(q.Before, math.MaxInt64))
	}
	scan(s, start, end, func(kv *store.KeyValue) { all = append(all, kv) })
	if q.Before != 0 {
		return all[max(0, len(all)-BeforeMax):]
	}
	return all
}

// exists reports whether the key of a term is in its queue.
func exists(s *store.Store, t Term) (found bool) {
	start, end := election.KeysOf(t.Election, t.Lease)
	scan(s, []byte(start), []byte(end), func(kv *store.KeyValue) { found = found || int64(kv.CreateRevision) == t.Token })
	return found
}

// Writes is what Raft's leader has to write.
type Writes struct {
	Ops   []store.Op
	Brief int  // how many of them put a brief term
	Later bool // a term is left out for now
}

// noteMillis is for how long a revoked term waits for its note.
const noteMillis = 1000

// briefWritesMax is how many brief terms are written at once, since each delays the next ones. It leaves room for last
// successes beside the terms of a busy lock.
const briefWritesMax = 2 * BriefMax

// Due returns the writes that bring the records up to date and within their bounds. Its arguments are those of Read
// for all terms, the date, and whether brief terms may be written.
func Due(s *store.Store, unwritten []Term, date int64, brief bool) (w Writes) {
	kept, dropped := Bound(merge(s, unwritten, Query{}))
	for _, t := range dropped {
		if _, written := stored(s, t.Election, t.Token); written {
			w.Ops = append(w.Ops, store.Op{DeleteRange: &store.DeleteRange{Key: keyOf(t.Election, t.Token)}})
		}
	}
	for _, t := range kept {
		if record, _ := stored(s, t.Election, t.Token); record == t {
			continue
		}
		awaitsNote := t.Reason == Deleted && t.Until <= date && date < t.Until+noteMillis
		if awaitsNote || t.Brief() && (!brief || w.Brief == briefWritesMax) {
			w.Later = true
			continue
		}
		key, value := t.Record()
		if w.Ops = append(w.Ops, store.Op{Put: &store.Put{Key: key, Value: value}}); t.Brief() {
			w.Brief++
		}
	}
	return w
}
