package service

import (
	"bytes"
	"sync"

	"veche/internal/service/watch"
	"veche/internal/state/store"
)

// pageCounts remembers the counts of the lists that clients read in pages at a past revision. Each
// page tells how many keys remain, and counting those again costs as much as keys have been created
// and deleted among them since. But a count of the past never changes, so only the keys between two
// pages need be counted.
type pageCounts struct {
	mu    sync.Mutex // guards: lists
	lists map[pagedList]pageCount
}

type pagedList struct {
	at  store.Revision
	end string
}

// A pageCount is the number of keys of a list from one key on.
type pageCount struct {
	from  []byte
	count int64
}

// read is st.Range.
func (p *pageCounts) read(st *store.Store, q *store.Range) (store.RangeResult, error) {
	if len(q.End) == 0 || len(q.Key)+len(q.End) > pagedKeysMax || watch.EmptyRange(q.Key, q.End) {
		return st.Range(q)
	}
	if q.Revision <= 0 || q.Revision >= st.Revision() {
		res, err := st.Range(q)
		if res.More && res.Count > lockedReadMax && q.SortTarget == store.SortByKey { // the first page of a long list
			p.remember(pagedList{res.Revision, string(q.End)}, pageCount{bytes.Clone(q.Key), res.Count})
		}
		return res, err
	}
	list := pagedList{q.Revision, string(q.End)}
	count, err := p.count(st, list, q.Key)
	if err != nil {
		return store.RangeResult{}, err
	}
	p.remember(list, pageCount{bytes.Clone(q.Key), count})
	return st.RangeCounted(q, count)
}

// count returns the number of keys of a list from one key on.
func (p *pageCounts) count(st *store.Store, list pagedList, from []byte) (int64, error) {
	p.mu.Lock()
	known, found := p.lists[list]
	p.mu.Unlock()
	q, sign := store.Range{Key: from, End: []byte(list.end), Revision: list.at, CountOnly: true}, int64(1)
	switch order := bytes.Compare(from, known.from); {
	case !found:
	case order == 0:
		return known.count, nil
	case order < 0:
		q.End = known.from
	default:
		q.Key, q.End, sign = known.from, from, -1
	}
	res, err := st.Range(&q)
	return known.count + sign*res.Count, err
}

func (p *pageCounts) remember(list pagedList, c pageCount) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.lists == nil || len(p.lists) >= pagedListsMax { // those that continue count again
		p.lists = map[pagedList]pageCount{}
	}
	p.lists[list] = c
}
