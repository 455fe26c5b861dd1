package terms

import (
	"cmp"
	"slices"

	"veche/internal/rules/election"
	"veche/internal/state/store"
)

// view is the queues at a revision.
type view struct {
	revision int64
	queues   map[string][]election.Candidate
}

func viewOf(s *store.Store) view {
	v := view{int64(s.Revision()), map[string][]election.Candidate{}}
	for kv := range s.LeaseKeys {
		if name, ok := election.NameOf(string(kv.Key), int64(kv.Lease)); ok {
			c := election.Candidate{
				Key: string(kv.Key), Value: string(kv.Bytes()), Token: int64(kv.CreateRevision),
				Lease: int64(kv.Lease), Version: int64(kv.Version),
			}
			v.queues[name] = append(v.queues[name], c)
		}
	}
	for _, queue := range v.queues {
		slices.SortFunc(queue, func(a, b election.Candidate) int { return cmp.Compare(a.Token, b.Token) })
	}
	return v
}

// readQueues reads all queues.
func readQueues(s *server, answer func(store.Revision, any)) {
	s.submit(nil, func(res *store.Result) {
		if res != nil {
			answer(s.store.Revision(), viewOf(s.store))
		}
	})
}

// probe keeps the client's view current by the rule of election.Freshness, as an observer does.
func (k *client) probe() {
	st := k.steward
	k.call(operation{true, readQueues}, func() bool { return true }, func(result any, _ *server, sent Time, _ bool) {
		if k.watched != nil && k.fresh.Probed(sent, result.(view).revision) == election.ReadAgain {
			k.watch()
		}
		st.run(st.clock.when(sent+election.ProbeEvery(st.w.cfg.TTL)), k.probe)
	})
}

// checkView checks, again and again, that a view which passes for current has all that the cluster
// had applied a TTL before.
func (k *client) checkView() {
	c, st := k.c, k.steward
	w, home, revision := c.w, c.home, c.latest.revision
	st.run(w.now+w.cfg.TTL*1000/slowest, func() {
		switch seen := st.views[w.names[0]].revision; {
		case !k.fresh.Current(st.now()):
			w.result["stale"]++
		case seen < revision && home == c.home && !w.setBack && w.now >= c.machines[st.link.app.machine].excusedUntil:
			w.failf("a view of revision %d passes for current a TTL after revision %d", seen, revision)
		}
		k.checkView()
	})
}
