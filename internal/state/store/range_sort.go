package store

import (
	"bytes"
	"cmp"
	"sort"
)

// first returns the selected versions of a span that come first in the order of a request, at
// most take. It holds twice as many at most, and skips the nodes whose revisions cannot
// compete with those that it has found.
func (s *Store) first(in span, q *selection, r *Range, take int64) (found []*KeyValue) {
	var last *KeyValue // of the first ones so far, once there are enough
	trim := func() {
		if r.sort(found); int64(len(found)) >= take {
			found, last = found[:take], found[take-1]
		}
	}
	w := walk{enter: q.meets, keep: q.has, at: q.at, yield: func(e record) bool {
		if q.has(e) && (last == nil || r.less(e.kv, last)) {
			if found = append(found, e.kv); int64(len(found))/2 >= take {
				trim()
			}
		}
		return true
	}}
	if r.limited() && (r.SortTarget == SortByCreate || r.SortTarget == SortByMod) {
		w.sooner = func(a, b *summary) bool { return r.rank(a.create, a.mod) < r.rank(b.create, b.mod) }
		w.enter = func(sum *summary, whole bool) bool {
			return q.meets(sum, whole) && (last == nil || r.rank(sum.create, sum.mod) <= r.rankOf(last))
		}
	}
	if s.present.walk(in, &w); !q.now {
		s.past.walk(in, &w)
	}
	trim()
	return found
}

// rank returns the best rank of versions with revisions in two intervals, for a request that
// sorts by one of these. A lower rank comes first.
func (r *Range) rank(create, mod interval) Revision {
	by := create
	if r.SortTarget == SortByMod {
		by = mod
	}
	if r.SortOrder == SortDescend {
		return -by.high
	}
	return by.low
}

func (r *Range) rankOf(kv *KeyValue) Revision {
	return r.rank(interval{kv.CreateRevision, kv.CreateRevision}, interval{kv.ModRevision, kv.ModRevision})
}

func (r *Range) sort(kvs []*KeyValue) {
	sort.Slice(kvs, func(i, j int) bool { return r.less(kvs[i], kvs[j]) })
}

// less orders versions by a sort target other than the key. Equal ones are in order of keys.
func (r *Range) less(a, b *KeyValue) bool {
	c := 0
	switch r.SortTarget {
	case SortByVersion:
		c = cmp.Compare(a.Version, b.Version)
	case SortByCreate:
		c = cmp.Compare(a.CreateRevision, b.CreateRevision)
	case SortByMod:
		c = cmp.Compare(a.ModRevision, b.ModRevision)
	case SortByValue:
		c = bytes.Compare(a.value, b.value)
	}
	if c != 0 {
		return (c < 0) != (r.SortOrder == SortDescend)
	}
	return bytes.Compare(a.Key, b.Key) < 0
}
