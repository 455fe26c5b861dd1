package sim

import (
	"veche/internal/consensus/replica"
	"veche/internal/state/store"
	"veche/raft"
)

const (
	holdersMax = 3
	// endMax is how long leases may take to end after the last renewal. The clock of the
	// store is slow where writes take long.
	endMax = 30 * raft.Second
)

// A holder is a client that has a lease, and renews it until it gives it up.
type holder struct {
	rand  Rand
	lease store.Lease // 0 if it has none
	ttl   store.Time  // of the lease
	sure  raft.Time   // until when the lease must exist
	next  raft.Time   // its next turn
}

// holders are all clients with leases, and what the servers do for them.
type holders struct {
	all     []holder
	last    store.Lease // the last id that was used
	tickers [nodesMax]nodeTicker

	watchers raft.Time // their next turn
	short    int       // leases below the minimum in seconds that a holder saw end
}

// nodeTicker advances the clock of the store while its node leads.
type nodeTicker struct {
	store.Ticker
	run   uint32 // of the node's process
	asked bool   // a Tick is under way
}

// holdLeases adds the clients with leases to a seed.
func (w *World) holdLeases() {
	w.holders.all = make([]holder, holdersMax)
	for k := range w.holders.all {
		w.holders.all[k].rand = NewRand(w.opt.Seed, streamHolders+uint64(k))
	}
	w.at(w.now, event{kind: evHolders})
}

// holdersTurn lets leaders and clients do what is due.
func (w *World) holdersTurn() {
	wait := store.TickerStep
	for i := range w.nodes {
		wait = min(wait, w.tick(i))
	}
	for k := range w.holders.all {
		if h := &w.holders.all[k]; w.now >= h.next && !w.load.stopped {
			w.holderTurn(h)
		}
	}
	if w.now >= w.holders.watchers {
		w.holders.watchers = w.now + millis(store.TickerStep)
		w.watchersTurn()
	}
	w.at(w.now+millis(wait), event{kind: evHolders})
}

func millis(t store.Time) raft.Time { return raft.Time(t) * raft.Time(raft.Millisecond) }

// tick does for a node what server's ticker does, and returns when to do it again.
func (w *World) tick(i int) store.Time {
	n, k := &w.nodes[i], &w.holders.tickers[i]
	if !n.up || n.paused || n.group == nil || n.group.Core().Role() != raft.Leader {
		k.run = 0
		return store.TickerStep
	}
	if k.run != n.run {
		*k = nodeTicker{run: n.run}
	}
	if k.asked {
		return k.Wait()
	}
	due := k.Next(n.machine.store, store.Time(n.clock(w.now)/raft.Time(raft.Millisecond)))
	if due == nil {
		return k.Wait()
	}
	k.asked = true
	w.replicate(i, store.EncodeTick(make([]byte, 8), due), func(res store.Result, done bool) {
		if k.asked = false; done && res.Err == nil && k.run == n.run {
			k.Applied(due)
		}
	})
	return k.Wait()
}

// holderTurn sends a request for the client's lease to a random node.
func (w *World) holderTurn(h *holder) {
	r := &h.rand
	h.next = w.now + raft.Time(r.Between(int64(100*raft.Millisecond), int64(raft.Second)))
	node, ttl := r.Intn(len(w.nodes)), store.Time(1000*r.Between(store.LeaseTTLMin, 5))
	if !w.nodes[node].up || w.nodes[node].paused {
		return
	}
	// A fast clock of the leader shortens the lease.
	until := func(ttl store.Time) raft.Time {
		return w.now + millis(ttl)*1_000_000/raft.Time(1_000_000+w.drift)
	}
	if h.lease == 0 {
		w.holders.last++
		id := w.holders.last
		command := store.EncodeLeaseGrant(make([]byte, 8), &store.LeaseGrant{ID: id, TTL: int64(ttl / 1000)})
		if w.rollout.from == 0 && r.Chance(1, 2) { // a rollout has a new command of its own
			ttl = store.Time(r.LogBetween(int64(store.LeaseMillisMin), 2500))
			command = store.EncodeLeaseGrantMillis(make([]byte, 8), &store.LeaseGrantMillis{ID: id, TTL: ttl})
		}
		sure := until(ttl)
		w.replicate(node, command, func(res store.Result, done bool) {
			if done && res.Err == nil && h.lease == 0 {
				h.lease, h.ttl, h.sure = id, ttl, sure
			}
		})
		return
	}
	id := h.lease
	lost := func() {
		if h.lease != id {
			return
		}
		w.witness.must(w.now >= h.sure, LeaseLasts, func() string {
			return "lease " + num(uint64(id)) + " has ended " + Millis(h.sure-w.now) + " too early"
		})
		if h.lease = 0; h.ttl < 1000*store.LeaseTTLMin {
			w.holders.short++
		}
	}
	switch dice := r.Intn(10); dice {
	case 0:
		h.lease = 0 // it ends by itself
	case 1, 2:
		put := &store.Put{Key: append([]byte("lease"), valueBytes(uint64(id))...), Lease: id}
		w.replicate(node, store.EncodePut(make([]byte, 8), put), func(res store.Result, done bool) {
			if done && res.Err == store.ErrLeaseNotFound {
				lost()
			}
		})
	default:
		sure := until(h.ttl)
		w.replicate(node, store.EncodeLeaseRenew(make([]byte, 8), &store.LeaseRenew{IDs: []store.Lease{id}}), func(res store.Result, done bool) {
			switch {
			case !done:
			case res.Lease.TTLs[0] == 0:
				lost()
			case h.lease == id:
				h.sure = max(h.sure, sure)
			}
		})
	}
}

// replicate sends a command to a node. done receives the result, and whether there is one,
// unless the process ends before.
func (w *World) replicate(i int, command []byte, done func(store.Result, bool)) {
	n := &w.nodes[i]
	n.loop.Propose(group, &replica.Request{Command: command, Waiter: &replication{w, i, n.run, done}})
	w.planTurn(i)
}

type replication struct {
	world *World
	node  int
	run   uint32
	done  func(store.Result, bool)
}

// Done passes the result on.
func (a *replication) Done(res replica.Result) {
	if a.world.nodes[a.node].run == a.run {
		value, _ := res.Value.(store.Result)
		a.done(value, res.Err == nil)
	}
}

// forgetLeases is called when the cluster begins anew from the state of one server.
func (w *World) forgetLeases() {
	for k := range w.holders.all {
		w.holders.all[k].lease = 0
	}
}

// leasesEnd waits until all leases have ended, since no client renews them any more.
func (w *World) leasesEnd() bool {
	for deadline := w.now + raft.Time(w.within(endMax)); len(w.holders.all) > 0; {
		if l := w.leader(); l >= 0 && len(w.nodes[l].machine.store.Leases()) == 0 {
			break
		}
		if !w.RunUntil(w.now + raft.Time(200*raft.Millisecond)) {
			return false
		}
		w.witness.must(w.now < deadline, LeaseEnds, func() string {
			return "a lease exists " + Millis(raft.Time(w.within(endMax))) + " after the last fault; " + w.picture()
		})
	}
	return true
}
