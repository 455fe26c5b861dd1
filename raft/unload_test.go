package raft

import (
	"slices"
	"testing"
)

// unload lets a server free all entries that it may.
func (c *cluster) unload(n *node) { c.step(n, Input{Kind: InputUnload, Index: n.core.log.last()}) }

// unloadedLeader returns a new leader that has only on disk what the server behind lacks, and has just asked for it.
func unloadedLeader(t *testing.T) (c *cluster, l, behind *node) {
	t.Helper()
	c = newCluster(t, 3).startAll()
	old := c.elect()
	others := slices.DeleteFunc(slices.Clone(c.nodes), func(n *node) bool { return n == old })
	l, behind = others[0], others[1]
	c.isolate(behind.id)
	c.write(old, 100, 20)
	c.until("the follower has applied all", 500, func() bool { return c.equal(old, l) })
	if c.unload(l); len(l.core.log.entries) != 1 {
		t.Fatalf("%d entries are in memory", len(l.core.log.entries))
	}
	c.crash(old.id)
	c.heal()
	c.until("the new leader asks for entries", 5000, func() bool { return l.core.Role() == Leader && l.load != 0 })
	return c, l, behind
}

// Goal: an entry leaves memory only once it is on this server's disk, which a follower may apply before.
func TestUnload_KeepsWhatIsNotDurable(t *testing.T) {
	c := newCluster(t, 3).startAll()
	l := c.elect()
	f := c.nodes[l.id%3]
	c.pass(10)
	durable := f.core.log.last()
	f.diskSlow = true
	c.write(l, 100, 5)
	c.until("the follower has applied all", 500, func() bool { return c.equal(l, f) })
	if c.unload(f); f.core.Unloaded() != durable {
		t.Errorf("it has unloaded up to %d, and its disk has up to %d", f.core.Unloaded(), durable)
	}
}

// Goal: a leader keeps in memory what a peer lacks, and frees it once that has it.
func TestUnload_LeaderKeepsWhatAPeerLacks(t *testing.T) {
	c := newCluster(t, 3).startAll()
	l := c.elect()
	behind := c.nodes[l.id%3]
	c.pass(10)
	c.isolate(behind.id)
	c.write(l, 100, 20)
	if c.unload(l); l.core.Unloaded() != behind.core.log.last() {
		t.Fatalf("it has unloaded up to %d, and the peer has up to %d", l.core.Unloaded(), behind.core.log.last())
	}
	c.heal()
	c.until("the peer has all", 500, func() bool { return l.core.heldByAll() == l.core.log.last() })
	if c.unload(l); len(l.core.log.entries) != 1 {
		t.Errorf("%d entries are in memory", len(l.core.log.entries))
	}
}

// Goal: a new leader sends from its disk what a peer lacks, and needs no snapshot for that.
func TestUnload_NewLeaderLoadsForALaggard(t *testing.T) {
	c, l, behind := unloadedLeader(t)
	if l.load != behind.core.log.last()+1 {
		t.Errorf("it asks for entry %d, and the peer has up to %d", l.load, behind.core.log.last())
	}
	c.step(l, Input{Kind: InputFeed, Peer: behind.id, Index: behind.core.commit})
	c.step(l, Input{Kind: InputLoaded, Entries: l.disk.Entries})
	c.until("the peer has all", 20, func() bool { return c.equal(l, behind) })
	if behind.disk.Snapshot.Index != 0 {
		t.Error("it has got a snapshot")
	}
}

// Goal: a peer catches up by pieces of a limited size, and the leader's log gets only the last one into memory.
func TestUnload_LaggardGetsPieces(t *testing.T) {
	c, l, behind := unloadedLeader(t)
	const limit = 3 * (10 + entryOverhead)
	pieces := 0
	c.until("the peer has all", 500, func() bool {
		if first := l.load; first != 0 && first <= l.core.Unloaded() {
			last := l.core.LoadEnd(first, limit)
			read := l.disk.Entries[first-1 : last]
			if len(firstBytes(read, limit)) != len(read) || l.core.Lacks(read, first, last) {
				t.Fatalf("the piece from %d to %d is too large, or is not taken", first, last)
			}
			l.load, pieces = 0, pieces+1
			c.step(l, Input{Kind: InputLoaded, Entries: read})
		}
		return c.equal(l, behind)
	})
	if n := len(l.core.log.entries); pieces < 6 || n > 6 || behind.disk.Snapshot.Index != 0 {
		t.Errorf("%d pieces, %d entries in memory, and a snapshot at %d", pieces, n, behind.disk.Snapshot.Index)
	}
	if p := l.core.peer(behind.id); p.piece != nil {
		t.Errorf("the leader keeps %d entries for the peer", len(p.piece))
	}
}

// Goal: a piece with an overwritten entry counts as lacking, and the peer does not get that entry.
func TestUnload_SendsNoOverwrittenPiece(t *testing.T) {
	c, l, behind := unloadedLeader(t)
	first, had := l.load, behind.core.log.last()
	read := slices.Clone(l.disk.Entries[first-1 : first+3])
	read[3].Term++
	c.step(l, Input{Kind: InputLoaded, Entries: read})
	if c.pass(20); !l.core.Lacks(read, first, first+3) || behind.core.log.last() != had {
		t.Errorf("the peer's log has grown from %d to %d, or nothing is lacking", had, behind.core.log.last())
	}
}

// Goal: of what the disk returns, an entry of another term is not taken, nor any before it.
func TestUnload_TakesNoOverwrittenEntry(t *testing.T) {
	c, l, _ := unloadedLeader(t)
	read := slices.Clone(l.disk.Entries)
	read[9].Term++
	if c.step(l, Input{Kind: InputLoaded, Entries: read}); l.core.Unloaded() != read[9].Index {
		t.Errorf("it has loaded the entries after %d, and entry %d is another one", l.core.Unloaded(), read[9].Index)
	}
}

// Goal: entries that the disk has lost are cut once a snapshot covers them, and a peer then gets that.
func TestUnload_SnapshotReplacesLostEntries(t *testing.T) {
	c, l, behind := unloadedLeader(t)
	if c.step(l, Input{Kind: InputDiscard}); l.core.log.base != 0 {
		t.Fatalf("it has cut at %d without a snapshot", l.core.log.base)
	}
	at := c.snapshot(l)
	c.step(l, Input{Kind: InputDiscard})
	c.until("the peer has all", 500, func() bool { return c.equal(l, behind) })
	if c.pass(5); behind.disk.Snapshot.Index != at {
		t.Errorf("the peer has the snapshot at %d, want %d", behind.disk.Snapshot.Index, at)
	}
}

// Goal: unloading changes no answer of the log. Method: the same random changes to a twin that keeps all.
func TestUnload_LogAnswersAsItsTwin(t *testing.T) {
	var l, twin log
	r, term, loads := random{state: 1}, Term(1), 0
	below := func(n Index) Index { return Index(r.next() % uint64(n+1)) }
	for range 5000 {
		switch some := l.base + below(l.last()-l.base); below(19) {
		case 0:
			l.cut(some)
			twin.cut(some)
		case 1, 2:
			l.unload(some, int(below(200)))
		case 3:
			before := l.unloaded()
			if l.load(twin.slice(some+1, twin.last())); l.unloaded() != min(before, some) {
				t.Fatalf("a load after %d has moved from %d to %d", some, before, l.unloaded())
			} else if some < before {
				loads++
			}
		case 4:
			if term++; some > l.unloaded() {
				l.truncate(some)
				twin.truncate(some)
			}
		default:
			e := Entry{Index: l.last() + 1, Term: term, Data: make([]byte, below(50))}
			l.append(e)
			twin.append(e)
		}
		i, loaded := l.base+below(l.last()-l.base), twin.slice(l.unloaded()+1, twin.last())
		want, _ := twin.term(i)
		if !l.matches(i, want) || l.bytes != twin.bytes || l.bytesUpTo(i) != twin.bytesUpTo(i) ||
			l.tailStart(300, i) != twin.tailStart(300, i) || l.onDisk != twin.bytesUpTo(l.unloaded()) ||
			!slices.EqualFunc(l.entries, loaded, func(a, b Entry) bool { return a.Index == b.Index && a.Term == b.Term }) {
			t.Fatalf("at %d: %+v, and the twin is %+v", i, l, twin)
		}
	}
	if loads < 20 {
		t.Errorf("only %d loads", loads)
	}
}
