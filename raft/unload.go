package raft

// A host may keep only the end of the log in memory. Of an entry that is applied and on its disk, the core then keeps
// the term and the size. So all its decisions are the same, except that a leader may have to wait before it sends.
//
//	host                                core
//	  InputUnload                   →     frees the oldest entries, unless a peer is known to lack them
//	                                ←     Output.Load: a peer needs entries that are only on disk
//	  InputLoaded, or if the disk   →     sends them
//	  has lost them, a snapshot
//	  and then InputDiscard         →     cuts the log, so that the peer is offered that snapshot
//
// Entries that reach those in memory join them. A leader does not unload them until its peers have them, so no peer
// needs a second snapshot because of this. A host may also read less, up to LoadEnd. The peers that need such a piece
// keep it until they need the next one:
//
//	base+1 … | piece of a peer | … unloaded | in memory

// unloadParts keeps the memory that unloaded entries still take below that part of the others.
const unloadParts = 8

// Unloaded returns the last entry that is only on disk, or the index at the cut if there is none.
func (c *Core) Unloaded() Index { return c.log.unloaded() }

// LoadedBytes returns the size of the entries in memory.
func (c *Core) LoadedBytes() int { return c.log.bytes - c.log.onDisk }

// unload frees the memory of entries up to i, until keep bytes or the last entry are left.
func (c *Core) unload(i Index, keep int) {
	i = min(i, c.applied, c.disk.persisted, max(c.log.last(), 1)-1)
	for k := range c.lead.peers {
		i = min(i, c.lead.peers[k].match)
	}
	c.log.unload(i, keep)
}

// LoadEnd returns the last entry to read from first on, so that they have at most limit bytes, or are only one.
// The entry at first must be only on disk.
func (c *Core) LoadEnd(first Index, limit int) Index {
	k := int(first - c.log.base)
	for limit -= int(c.log.sizes[k-1]); k < len(c.log.sizes) && int(c.log.sizes[k]) <= limit; k++ {
		limit -= int(c.log.sizes[k])
	}
	return c.log.base + Index(k)
}

// Lacks reports whether an entry from first to last is only on disk, and was not read rightly. What was read must
// end at last, or be empty.
func (c *Core) Lacks(read []Entry, first, last Index) bool {
	first, read = max(first, c.log.base+1), c.log.ownEnd(read)
	return first <= min(last, c.log.unloaded()) && (len(read) == 0 || read[0].Index > first)
}

// loaded takes entries that the host has read, as far as they are the log's.
func (c *Core) loaded(entries []Entry) {
	if c.log.load(entries); c.role != Leader {
		return
	}
	piece := c.log.ownEnd(entries)
	for k := range c.lead.peers {
		if p := &c.lead.peers[k]; len(entriesFrom(piece, p.next)) > 0 {
			p.piece = piece
		}
	}
	c.replicate()
}

// hasNext reports whether the next entry for p is in memory or yet to be appended. If not, it asks for that entry.
func (c *Core) hasNext(p *peer) bool {
	if p.next > c.log.unloaded() {
		p.piece = nil
	} else if len(entriesFrom(p.piece, p.next)) == 0 {
		c.askToLoad(p.next)
		return false
	}
	return true
}

// nextBatch is log.batch for a peer that hasNext.
func (c *Core) nextBatch(p *peer, max int) []Entry {
	if p.next > c.log.unloaded() {
		return c.log.batch(p.next, max)
	}
	return firstBytes(entriesFrom(p.piece, p.next), max)
}

// entriesFrom returns some consecutive entries from i on, or none unless they include i.
func entriesFrom(es []Entry, i Index) []Entry {
	if len(es) == 0 || i < es[0].Index || i > es[len(es)-1].Index {
		return nil
	}
	return es[i-es[0].Index : len(es) : len(es)]
}

// discardUnloaded cuts the entries that are only on disk, if the newest snapshot covers them.
func (c *Core) discardUnloaded() {
	if c.log.unloaded() > c.snap.Index {
		return
	}
	if c.cutAt(c.log.unloaded()); c.role == Leader {
		c.replicate()
	}
}

// askToLoad asks the host for the entries from first on.
func (c *Core) askToLoad(first Index) {
	if c.out.Load == 0 || first < c.out.Load {
		c.out.Load = first
	}
}

// unloaded returns the index after which the entries are in memory.
func (l *log) unloaded() Index { return l.base + Index(len(l.sizes)) }

// unloadedTerm returns the term of an entry that is only on disk.
func (l *log) unloadedTerm(i Index) Term {
	k := len(l.terms) - 1
	for l.terms[k].Index > i {
		k--
	}
	return l.terms[k].Term
}

// unload frees the oldest entries up to end, until keep bytes are left in memory.
func (l *log) unload(end Index, keep int) {
	k := 0
	for ; l.bytes-l.onDisk > keep && l.unloaded() < end; k++ {
		e := &l.entries[k]
		if n := len(l.terms); n == 0 || l.terms[n-1].Term != e.Term {
			l.terms = append(l.terms, entryID{e.Index, e.Term})
		}
		l.sizes, l.onDisk = append(l.sizes, uint32(entryBytes(e))), l.onDisk+entryBytes(e)
	}
	l.drop(k, unloadParts)
}

// ownEnd returns the last of some consecutive entries that are this log's, and are only on disk. A disk also has
// entries that were overwritten, so it stops at one with a wrong term (§5.3).
func (l *log) ownEnd(entries []Entry) []Entry {
	for len(entries) > 0 && entries[len(entries)-1].Index > l.unloaded() {
		entries = entries[:len(entries)-1]
	}
	k := len(entries)
	for ; k > 0; k-- {
		e := &entries[k-1]
		if e.Index <= l.base || k < len(entries) && e.Index+1 != entries[k].Index || e.Term != l.unloadedTerm(e.Index) {
			break
		}
	}
	return entries[k:len(entries):len(entries)]
}

// load is the reverse of unload, for the ownEnd of some entries, if that reaches those in memory.
func (l *log) load(entries []Entry) {
	if entries = l.ownEnd(entries); len(entries) == 0 || entries[len(entries)-1].Index != l.unloaded() {
		return
	}
	n := len(l.sizes) - len(entries)
	for _, size := range l.sizes[n:] {
		l.onDisk -= int(size)
	}
	l.sizes, l.entries, l.dead = l.sizes[:n:n], append(entries, l.entries...), 0
	for k := len(l.terms) - 1; k >= 0 && l.terms[k].Index > l.unloaded(); k-- {
		l.terms = l.terms[:k:k]
	}
	if len(l.sizes) == 0 {
		l.sizes, l.terms = nil, nil
	}
}
