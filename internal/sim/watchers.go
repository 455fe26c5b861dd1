package sim

import (
	"veche/internal/state/store"
	"veche/raft"
)

const watchersMax = 3

// A watcher is a client that follows all keys, on one node after another.
type watcher struct {
	rand Rand
	next store.Revision             // the first revision that it has not seen
	keys map[string]*store.KeyValue // what the changes before that lead to
	at   raft.Time                  // its next turn
}

// watch adds the clients that watch to a seed.
func (w *World) watch() {
	w.watchers = make([]watcher, watchersMax)
	for k := range w.watchers {
		w.watchers[k].rand = NewRand(w.opt.Seed, streamWatchers+uint64(k))
	}
}

// watchersTurn lets the clients read what is new. Now and then one discards the history that
// it has seen, although others may be behind.
func (w *World) watchersTurn() {
	for k := range w.watchers {
		c := &w.watchers[k]
		node := c.rand.Intn(len(w.nodes))
		if n := &w.nodes[node]; w.now < c.at || !n.up || n.paused || n.group == nil {
			continue
		}
		c.at = w.now + raft.Time(c.rand.Between(int64(50*raft.Millisecond), int64(2*raft.Second)))
		w.follow(c, node)
		if c.next > 1 && c.rand.Chance(1, 20) && !w.load.stopped {
			compact := &store.Compact{Revision: c.next - 1}
			w.replicate(node, store.EncodeCompact(make([]byte, 8), compact), func(store.Result, bool) {})
		}
	}
}

// follow reads the changes that a node has from c.next on, and compares what they lead to
// with the node's keys.
func (w *World) follow(c *watcher, node int) {
	s := w.nodes[node].machine.store
	if s.Revision() < c.next {
		return // the node is behind
	}
	bad := func(what string, at store.Revision) func() string {
		return func() string {
			return "a client that watches from revision " + num(uint64(c.next)) + " on " + w.names(1<<node) + " " + what + " at " + num(uint64(at))
		}
	}
	last, err := c.next-1, store.ErrCompacted
	read := func(e store.Change) bool {
		w.witness.must(e.Revision == last || e.Revision == last+1, WatchComplete, bad("misses a change, or sees one again,", e.Revision))
		if last = e.Revision; e.Deleted() {
			delete(c.keys, string(e.KV.Key))
		} else {
			c.keys[string(e.KV.Key)] = e.KV
		}
		return true
	}
	if c.keys != nil {
		err = s.Changes(c.next, read)
	}
	now, _ := s.Range(&store.Range{Key: []byte{0}, End: []byte{0}})
	if err != nil { // as clients do, it reads all keys and continues from there
		c.keys = make(map[string]*store.KeyValue, len(now.KVs))
		for k := range now.KVs {
			c.keys[string(now.KVs[k].Key)] = &now.KVs[k]
		}
		last = s.Revision()
	}
	w.witness.must(last == s.Revision() && len(c.keys) == len(now.KVs), WatchComplete, bad("lacks changes", s.Revision()))
	for _, kv := range now.KVs {
		seen := c.keys[string(kv.Key)]
		w.witness.must(seen != nil && seen.ModRevision == kv.ModRevision && seen.Version == kv.Version, WatchComplete, bad("has another version of "+string(kv.Key), kv.ModRevision))
	}
	c.next = last + 1
}

// watchersEnd lets all clients read everything that is left, on every node.
func (w *World) watchersEnd() {
	for k := range w.watchers {
		for i := range w.nodes {
			if n := &w.nodes[i]; n.up && n.group != nil {
				w.follow(&w.watchers[k], i)
			}
		}
	}
}
