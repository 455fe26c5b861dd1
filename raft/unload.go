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
// A leader unloads nothing that it has loaded for a peer until that has it. So no peer needs a second snapshot
// because of this.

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

// loaded takes entries that the host has read, as far as they are the log's and precede those in memory.
func (c *Core) loaded(entries []Entry) {
	if c.log.load(entries); c.role == Leader {
		c.replicate()
	}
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

// load is the reverse of unload, for some consecutive entries. A disk also has entries that were overwritten, so it
// takes only those with the right term (§5.3).
func (l *log) load(entries []Entry) {
	for len(entries) > 0 && entries[len(entries)-1].Index > l.unloaded() {
		entries = entries[:len(entries)-1]
	}
	k := len(entries)
	for ; k > 0 && len(l.sizes) > 0; k-- {
		e := &entries[k-1]
		if e.Index != l.unloaded() || e.Term != l.unloadedTerm(e.Index) {
			break
		}
		n := len(l.sizes) - 1
		l.onDisk, l.sizes = l.onDisk-int(l.sizes[n]), l.sizes[:n:n]
		if n := len(l.terms) - 1; l.terms[n].Index == e.Index {
			l.terms = l.terms[:n:n]
		}
	}
	if k < len(entries) {
		l.entries, l.dead = append(entries[k:len(entries):len(entries)], l.entries...), 0
	}
	if len(l.sizes) == 0 {
		l.sizes, l.terms = nil, nil
	}
}
