package raft

// An AppendEntries that is overdue may be lost, or may still be on a slow link. Small ones are simply sent again.
// Copies of large ones would fill that link, so the leader first sends an empty AppendEntries after them. That
// arrives in order, and the peer refuses it only if it lacks what came before.

// copyBytes is the most that is sent again without asking.
const copyBytes = 4 << 10

// askAbout sends p an empty AppendEntries that follows the entry at index i.
func (c *Core) askAbout(p *peer, i Index) {
	next, told := p.next, p.commitSent
	p.next = i + 1
	c.sendAppend(p, nil)
	p.next, p.commitSent = next, told
}

// probe sends the one AppendEntries that p may have under way until the logs are known to agree.
func (c *Core) probe(p *peer) {
	if p.paused = true; p.largeProbe {
		c.askAbout(p, p.next)
		return
	}
	entries := c.nextBatch(p, min(probeBytes, c.cfg.MaxAppendBytes))
	bytes := 0
	for k := range entries {
		bytes += entryBytes(&entries[k])
	}
	p.largeProbe, p.probeRound = bytes > copyBytes, c.round
	c.sendAppend(p, entries)
}

// resendOverdue handles AppendEntries that p has not acknowledged in time. It has received its log up to an index.
func (c *Core) resendOverdue(p *peer, received Index) {
	if p.inflightBytes > copyBytes {
		p.inflight[0].sent = c.now
		c.askAbout(p, p.next-1)
		return
	}
	// If all entries were received, the acknowledgement was lost, and the probe is empty.
	p.probeFrom(min(received, c.log.last()) + 1)
}
