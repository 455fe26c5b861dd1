package store

import (
	"bytes"
	"cmp"
	"sort"
)

// A valueSorter sorts versions by values that may be on disk. It keeps sortBytes of these in
// memory, and only the beginnings of others, which it reads again to decide a tie.
type valueSorter struct {
	s       *Store
	descend bool
	items   []sortItem
	held    int // bytes
	err     error
}

type sortItem struct {
	kv   *KeyValue
	head []byte // the value, or its beginning
}

// sortedByValue is Store.sorted for a request that sorts by value, in a store with Values.
func (s *Store) sortedByValue(in span, q *selection, r *Range) ([]*KeyValue, error) {
	v := valueSorter{s: s, descend: r.SortOrder == SortDescend}
	s.scan(in, q, false, func(kv *KeyValue) bool {
		if v.add(kv); int64(len(v.items))/2 >= r.take() {
			v.trim(r.take())
		}
		return v.err == nil && (r.searches() || int64(len(v.items)) < r.take())
	})
	v.trim(r.take())
	kvs := make([]*KeyValue, len(v.items))
	for i := range kvs {
		kvs[i] = v.items[i].kv
	}
	return kvs, v.err
}

func (v *valueSorter) add(kv *KeyValue) {
	head := v.value(kv)
	if kv.OnDisk() && v.err == nil {
		if v.held+len(head) > sortBytes {
			head = bytes.Clone(head[:min(len(head), sortHead)])
		}
		v.held += len(head)
	}
	v.items = append(v.items, sortItem{kv, head})
}

// trim sorts the items, and keeps the first ones.
func (v *valueSorter) trim(keep int64) {
	sort.Slice(v.items, func(i, j int) bool {
		a, b := &v.items[i], &v.items[j]
		if c := v.compare(a, b); c != 0 {
			return (c < 0) != v.descend
		}
		return bytes.Compare(a.kv.Key, b.kv.Key) < 0
	})
	for int64(len(v.items)) > keep {
		last := &v.items[len(v.items)-1]
		if last.kv.OnDisk() {
			v.held -= len(last.head)
		}
		*last, v.items = sortItem{}, v.items[:len(v.items)-1]
	}
}

func (v *valueSorter) compare(a, b *sortItem) int {
	n := min(len(a.head), len(b.head))
	if c := bytes.Compare(a.head[:n], b.head[:n]); c != 0 {
		return c
	}
	return bytes.Compare(v.whole(a), v.whole(b))
}

func (v *valueSorter) whole(it *sortItem) []byte {
	if len(it.head) == it.kv.ValueSize() {
		return it.head
	}
	return v.value(it.kv)
}

func (v *valueSorter) value(kv *KeyValue) []byte {
	if v.err != nil {
		return nil
	}
	value, err := v.s.valueOf(kv)
	v.err = cmp.Or(v.err, err)
	return value
}
