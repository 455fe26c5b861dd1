package monitor

import (
	"cmp"
	"maps"
	"slices"

	"veche/internal/rules/election"
	"veche/internal/service/api"
	"veche/internal/state/store"
)

// readLeases waits for the state machine, and may wait for the disk.
func (s *Monitor) readLeases() (r api.LeasesReport) {
	defer func() {
		if p := recover(); p != nil {
			s.cfg.Panics.Log("path", api.LookPath, p)
		}
	}()
	s.cfg.Service.ViewValues(func(st *store.Store) { r = leasesReport(st) })
	s.addTerms(&r)
	return r
}

// leasesReport returns the locks and elections that have lasted longest. It leaves out a queue that
// it cannot read to its end, since any key may be the oldest.
func leasesReport(s *store.Store) api.LeasesReport {
	r := api.LeasesReport{Leases: s.LeaseCount()}
	var names []string
	names, r.QueuesCut = queueNames(s)
	budget := lookQueueKeysMax
	for _, name := range names {
		if q, ok := queueReport(s, name, &budget); ok {
			r.Queues = append(r.Queues, q)
		} else {
			r.QueuesCut = true
		}
	}
	return r
}

// queueNames finds locks and elections by the form of their keys. Those with the oldest keys come first, so that short
// locks displace no election. It also reports whether there may be more.
func queueNames(s *store.Store) (names []string, cut bool) {
	seen, since := 0, map[string]store.Revision{}
	for kv := range s.LeaseKeys {
		if seen++; seen > lookLeaseKeysMax {
			cut = true
			break
		}
		if len(kv.Key) > lookKeyMax {
			cut = true
		} else if name, ok := election.NameOf(string(kv.Key), int64(kv.Lease)); ok {
			since[name] = min(cmp.Or(since[name], kv.CreateRevision), kv.CreateRevision)
		}
	}
	names = slices.SortedFunc(maps.Keys(since), func(a, b string) int {
		return cmp.Or(cmp.Compare(since[a], since[b]), cmp.Compare(a, b))
	})
	return names[:min(len(names), LookQueuesMax)], cut || len(names) > LookQueuesMax
}

// queueReport describes the queue of a name, which must not be empty. It subtracts the keys that
// it reads from budget, and returns false if they are too many.
func queueReport(s *store.Store, name string, budget *int) (api.QueueReport, bool) {
	var r api.QueueReport
	var oldest []*store.KeyValue // the one that leads, and those of r.Next
	start, end := election.Range(name)
	left := *budget / 2                                                                  // the rest is for the following queues
	_ = s.Scan([]byte(start), []byte(end), s.Revision(), func(kv *store.KeyValue) bool { // it fails only for other revisions
		*budget--
		if left--; len(kv.Key) <= lookKeyMax && election.InQueue(name, string(kv.Key), int64(kv.Lease)) {
			r.Waiting++
			at, _ := slices.BinarySearchFunc(oldest, kv, func(a, b *store.KeyValue) int { return cmp.Compare(a.CreateRevision, b.CreateRevision) })
			oldest = slices.Insert(oldest, at, kv)
			oldest = oldest[:min(len(oldest), 1+len(r.Next))]
		}
		return left >= 0
	})
	if left < 0 {
		return r, false
	}
	first := oldest[0]
	r.Name, r.Lease, r.Waiting = shortText(name), leaseName(first.Lease), r.Waiting-1
	r.Value, r.Token = shortText(valueOf(s, first)), int64(first.CreateRevision)
	for i, kv := range oldest[1:] {
		r.Next[i] = shortText(valueOf(s, kv))
	}
	return r, true
}

// valueOf returns the value of a version, or nothing if it cannot be read.
func valueOf(s *store.Store, kv *store.KeyValue) []byte {
	kv, _ = s.Loaded(kv)
	value, _ := kv.Value()
	return value
}
