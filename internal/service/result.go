package service

import (
	"context"
	"sync"
	"weak"

	"veche/host"
	"veche/internal/state/store"
	"veche/internal/state/values"
)

// A ResultSize is what a result holds, or will hold once its values are loaded.
type ResultSize struct {
	Versions int64
	Bytes    int64 // of their keys and values
	OnDisk   int64 // the part of Bytes that must be loaded
}

// sizeOf returns the size of a result.
func sizeOf(res *store.Result) (size ResultSize) {
	size.addResult(res)
	return size
}

func (size *ResultSize) addResult(res *store.Result) {
	for _, kvs := range [...][]store.KeyValue{res.Range.KVs, res.Delete.Prevs} {
		for i := range kvs {
			size.add(&kvs[i])
		}
	}
	for i := range res.Txn.Responses {
		size.addResult(&res.Txn.Responses[i])
	}
	if res.Put.Prev != nil {
		size.add(res.Put.Prev)
	}
}

func (size *ResultSize) add(kv *store.KeyValue) {
	size.Versions++
	if size.Bytes += int64(len(kv.Key) + kv.ValueSize()); kv.OnDisk() {
		size.OnDisk += int64(kv.ValueSize())
	}
}

// unclaimedResults are the results of writes that have no room in the memory for responses yet. A request
// reserves that room before it writes, but the store may have grown since, or this member may have been behind.
type unclaimedResults struct {
	mu sync.Mutex // guards: versions
	// versions has the size of each result. The garbage collector removes those whose request has ended.
	versions map[weak.Pointer[store.Result]]int64
}

// held returns the number of their versions.
func (u *unclaimedResults) held() (sum int64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for res, n := range u.versions {
		if res.Value() == nil {
			delete(u.versions, res)
		} else {
			sum += n
		}
	}
	return sum
}

func (u *unclaimedResults) add(res *store.Result, versions int64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.versions == nil {
		u.versions = map[weak.Pointer[store.Result]]int64{}
	}
	u.versions[weak.Make(res)] = versions
}

func (u *unclaimedResults) claim(res *store.Result) {
	u.mu.Lock()
	defer u.mu.Unlock()
	delete(u.versions, weak.Make(res))
}

// execute executes the command of an entry. Its result is omitted unless a request waits for it, and
// there is memory for it.
func (m *Machine) execute(e host.Entry) *store.Result {
	share := m.room.loan.Shares().Clients
	switch {
	case !e.Asked:
		return new(m.store.Replay(e.Data))
	case share == 0:
		return new(m.store.Apply(e.Data))
	}
	res := new(m.store.ApplyWithin(e.Data, max(share/unclaimedBytes-m.memory.unclaimed.held(), fewVersions)))
	if n := sizeOf(res).Versions; n > fewVersions {
		m.memory.unclaimed.add(res, n)
	}
	return res
}

// load waits for room for the result of a write, and loads its values. It returns ErrResultDropped
// if there is no room, or if its values keep garbage for too long. It releases the hold of the write.
func (s *Service) load(ctx context.Context, res *store.Result, h *requestHold) error {
	size := sizeOf(res)
	var slow *values.SlowHold
	if size.OnDisk > 0 {
		slow = h.hold.Slow()
		defer slow.Release()
	}
	h.release()
	if size.Versions > fewVersions {
		defer s.memory.unclaimed.claim(res)
	}
	switch {
	case res.Omitted, size.Versions > 0 && !roomOf(ctx).AwaitResult(size, slow.Ended()):
		return ErrResultDropped
	case size.OnDisk == 0:
		return nil
	}
	return resultError(s.loadValues(ctx, res))
}

// sortResult sorts the ranges that a write has left unsorted, since they need the values of the history.
func (s *Service) sortResult(ctx context.Context, res *store.Result) error {
	if !res.Unsorted() {
		return nil
	}
	if s.resultSorts.Acquire(ctx, 1) != nil {
		return ErrResultDropped
	}
	defer s.resultSorts.Release(1)
	return resultError(diskError(res.Sort()))
}
