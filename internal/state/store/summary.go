package store

import "math"

// A record is a version in a tree. It was the newest of its key at the revisions
// kv.ModRevision <= r < until. The records of one key never overlap.
type record struct {
	kv      *KeyValue
	until   Revision
	deleted bool // a delete has ended it, and not a put
	packed  bool // its leaf keeps a copy in place of kv; see tree_packed.go

	// The tree sets these, so that it need not follow kv.
	head uint32 // see headOf
	mod  Revision
}

// forever is the until of a version that exists now.
const forever = Revision(math.MaxInt64 - 1)

// An interval is the revisions from low to high, inclusive.
type interval struct{ low, high Revision }

func (v interval) has(r Revision) bool { return v.low <= r && r <= v.high }

func (v interval) meets(w interval) bool { return max(v.low, w.low) <= min(v.high, w.high) }

func (v interval) join(w interval) interval { return interval{min(v.low, w.low), max(v.high, w.high)} }

// inside reports whether v touches neither end of w.
func (v interval) inside(w interval) bool { return w.low < v.low && v.high < w.high }

// A summary describes the records below a node, so that a walk can skip or count them as a
// whole. Its intervals contain the revisions of all records, and may be wider.
type summary struct {
	count, size        int64
	create, mod, until interval // undefined if count is 0

	deletes int64    // the number of records that are deleted
	deleted interval // of their until; undefined if there are none
}

// include adds a record.
func (s *summary) include(r record) {
	create, mod, until := r.kv.CreateRevision, r.kv.ModRevision, interval{r.until, r.until}
	one := summary{count: 1, size: r.kv.size(), create: interval{create, create}, mod: interval{mod, mod}, until: until}
	if r.deleted {
		one.deletes, one.deleted = 1, until
	}
	s.add(&one)
}

// add adds the records of another summary.
func (s *summary) add(t *summary) {
	switch {
	case t.count == 0:
		return
	case s.count == 0:
		*s = *t
		return
	case s.deletes == 0:
		s.deleted = t.deleted
	case t.deletes > 0:
		s.deleted = s.deleted.join(t.deleted)
	}
	s.count, s.size, s.deletes = s.count+t.count, s.size+t.size, s.deletes+t.deletes
	s.create, s.mod, s.until = s.create.join(t.create), s.mod.join(t.mod), s.until.join(t.until)
}

// subtract removes the records of another summary, and leaves the intervals as they are.
func (s *summary) subtract(t *summary) {
	s.count, s.size, s.deletes = s.count-t.count, s.size-t.size, s.deletes-t.deletes
}
