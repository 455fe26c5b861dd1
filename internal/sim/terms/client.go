package terms

import (
	"slices"

	"veche/internal/rules/election"
	"veche/internal/rules/founding/successor"
	"veche/internal/state/store"
)

// client is a steward's connection to a cluster. Like package etcdclient, it asks the next endpoint
// when an answer is late, and lets election.Identity decide which answers count.
type client struct {
	c         *cluster
	steward   *steward
	endpoints []*machine
	identity  election.Identity
	current   int
	verified  map[*server]uint64 // the cluster for which each connection is
	fresh     election.Freshness
	watched   *server // nil while the queues are being read
}

// operation is what a client asks of a server, which calls answer unless it fails.
type operation struct {
	linearizable bool
	execute      func(s *server, answer func(revision store.Revision, result any))
}

// call repeats an operation until an answer counts, or until wanted reports false.
func (k *client) call(op operation, wanted func() bool, done func(result any, from *server, sent Time, repeated bool)) {
	st, next, attempts, answered := k.steward, k.current, 0, false
	var another func()
	another = func() {
		if answered || !wanted() {
			return
		}
		at, sent := next, st.now()
		next, attempts = (next+1)%len(k.endpoints), attempts+1
		k.try(at, op, func(result any, from *server) {
			if !answered {
				answered = true
				k.move(at)
				done(result, from, sent, attempts > 1)
			}
		})
		st.run(st.w.now+st.w.cfg.TTL/10*Time(min(attempts/len(k.endpoints)+1, 4)), another)
	}
	another()
}

// try makes one attempt, after it has verified a new connection.
func (k *client) try(at int, op operation, done func(result any, from *server)) {
	st, s := k.steward, k.endpoints[at].server
	if s == nil {
		return
	}
	ask := func(op operation, then func(any)) {
		least := k.identity.Revision
		if !op.linearizable {
			least = 0
		}
		s.after(k.way(s), func() {
			op.execute(s, func(revision store.Revision, result any) {
				h := election.Header{Endpoint: at, Cluster: successor.Number(s.status.Cluster), Revision: int64(revision), Least: least}
				st.run(st.w.now+k.way(s), func() {
					if k.check(s, h) {
						then(result)
					}
				})
			})
		})
	}
	send := func(any) { ask(op, func(result any) { done(result, s) }) }
	if id := k.identity.Cluster; s.steward != nil || id != 0 && k.verified[s] == id {
		send(nil)
	} else {
		ask(operation{true, readQueues}, send)
	}
}

// way returns how long a message to or from a server takes.
func (k *client) way(s *server) Time {
	if s.steward != nil {
		return 0
	}
	return k.steward.way() + max(0, s.m.cutOff-s.w.now)
}

// check reports whether an answer counts.
func (k *client) check(s *server, h election.Header) bool {
	verdict := k.identity.Check(k.steward.now(), h)
	k.c.w.result[[]string{"accepted", "followed", "foreign", "behind", "rival"}[verdict]]++
	if delete(k.verified, s); verdict > election.Followed {
		return false
	}
	if k.verified[s] = h.Cluster; verdict == election.Followed {
		k.current = h.Endpoint
		k.rewatch(k.watched)
	}
	return true
}

// move makes an endpoint current, and has the watch follow.
func (k *client) move(at int) {
	if k.current = at; k.watched != k.endpoints[at].server {
		k.rewatch(k.watched)
	}
}

// rewatch reads the queues again, if they were watched at a server.
func (k *client) rewatch(broken *server) {
	if broken != nil && broken == k.watched {
		k.watch()
	}
}

// watch reads the queues, and then watches them at the server that has answered.
func (k *client) watch() {
	k.watched = nil
	k.call(operation{true, readQueues}, func() bool { return true }, func(result any, s *server, sent Time, _ bool) {
		k.fresh.Read(sent, result.(view).revision)
		if k.watched = s; s.stopped {
			defer k.watch()
		}
		if !slices.Contains(s.clients, k) {
			s.clients = append(slices.DeleteFunc(s.clients, func(k *client) bool { return k.steward.dead }), k)
		}
		k.show(result.(view))
		k.push(s)
	})
}

// push sends a server's queues to this client, if it watches them there.
func (k *client) push(s *server) {
	if k.watched != s {
		return
	}
	v := viewOf(s.store)
	h := election.Header{Endpoint: slices.Index(k.endpoints, s.m), Cluster: successor.Number(s.status.Cluster), Revision: v.revision}
	k.steward.watch.send(k.way(s)+s.w.delay(), func() {
		if k.watched == s && v.revision > k.steward.views[s.w.names[0]].revision && k.check(s, h) {
			k.fresh.Reached(v.revision)
			k.show(v)
		}
	})
}

func (k *client) show(v view) {
	for _, name := range k.c.w.names {
		k.steward.see(name, v)
	}
}

// send carries out a request of the rules.
func (k *client) send(r election.Request) {
	st := k.steward
	wanted := func() bool { return r.Kind == election.Grant || r.Kind == election.Revoke || !st.lost[r.Lease] }
	op := operation{r.Election != "", func(s *server, answer func(store.Revision, any)) {
		a := election.Answer{Request: r}
		switch r.Kind {
		case election.Grant:
			a.Lease = 1 + s.w.rand.Int64N(1<<62)
		case election.Renew:
			s.renew(store.Lease(r.Lease), func(exists bool) { a.NoLease = !exists; answer(s.store.Revision(), a) })
			return
		}
		s.write(command(a.Request, s.w.cfg.TTL), func(res *store.Result) {
			switch {
			case res == nil:
				return
			case res.Err != nil:
				a.NoLease = res.Err == store.ErrLeaseNotFound
			case r.Kind == election.Grant:
				a.Successor, a.Age = successor.IsSuccessor(s.group.Core().Status().Term), s.w.now-s.c.moved
			case r.Kind == election.Enter:
				kv := res.Txn.Responses[len(res.Txn.Responses)-1].Range.KVs[0]
				a.Token, a.Rank = int64(kv.CreateRevision), election.RankOf(string(kv.Key))
			}
			answer(s.store.Revision(), a)
		})
	}}
	k.call(op, wanted, func(result any, _ *server, sent Time, repeated bool) {
		a := result.(election.Answer)
		if a.Sent, a.Repeated = sent, repeated; repeated {
			st.w.result["repeated"]++
		}
		st.rules.Answered(st.now(), a)
		st.step()
	})
}

// command returns the store's command for a request, as packages etcdclient and service make it.
func command(r election.Request, ttl Time) []byte {
	lease, key := store.Lease(r.Lease), []byte(r.Key())
	put := store.Op{Put: &store.Put{Key: key, Value: []byte(r.Value), Lease: lease}}
	ifCreated := []store.Compare{{Key: key, Target: store.CompareCreate, Number: r.Token}}
	switch r.Kind {
	case election.Grant:
		return store.EncodeLeaseGrantMillis(nil, &store.LeaseGrantMillis{ID: lease, TTL: store.Time(ttl / millisecond)})
	case election.Revoke:
		return store.EncodeLeaseRevoke(nil, &store.LeaseRevoke{ID: lease})
	case election.Enter:
		start, end := election.KeysOf(r.Election, r.Lease)
		get := store.Op{Range: &store.Range{Key: []byte(start), End: []byte(end)}}
		return store.EncodeTxn(nil, &store.Txn{Compares: []store.Compare{{Key: []byte(start), End: []byte(end), Target: store.CompareLease, Number: r.Lease}},
			Then: []store.Op{get}, Else: []store.Op{put, get}})
	case election.Preempt:
		return store.EncodeTxn(nil, &store.Txn{Compares: ifCreated, Then: []store.Op{put}})
	}
	return store.EncodeTxn(nil, &store.Txn{Compares: ifCreated, Then: []store.Op{{DeleteRange: &store.DeleteRange{Key: key}}}})
}
