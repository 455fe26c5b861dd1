package raft

import "slices"

// Skipping entries. A committed entry may crash every server that applies it, because
// of a bug in the state machine, or because applying it needs more memory than there
// is. It crashes them again after every restart. The host notices that and sets
// Config.Hold. Then the server votes, replicates and leads as usual, but hands out
// neither that entry nor later ones, until a leader that is held at the same entry
// makes the cluster skip it (ChangeSkip):
//
//	42 the entry    …    57 a configuration with Skipped: 42, committed
//
// From then on all servers hand the entry out as skipped. While 57 is in the log and
// not committed, no server hands out 42, since 57 may still be deleted. A server that
// has already applied 42 starts again from an older state (EventSpoiled). Only the
// configuration decides, so all members have the same data.

// appliable returns the highest index, at most end, up to which committed entries may
// be handed out.
func (c *Core) appliable(end Index) Index {
	skipped, latest := c.committedConfig().Config.Skipped, c.config().Skipped
	for _, i := range skipped {
		if i <= c.applied && !slices.Contains(c.skipped, i) && slices.Contains(latest, i) { // see Restored.Skips
			c.noteSpoiled(i)
			return c.applied
		}
	}
	if i := c.Held(); i != 0 {
		end = min(end, i-1)
	}
	for _, i := range latest {
		if i > c.applied && !slices.Contains(skipped, i) {
			end = min(end, i-1)
		}
	}
	return end
}

// Held returns the entry before which this server waits, or 0.
func (c *Core) Held() Index {
	if i := c.cfg.Hold; i > c.applied && !slices.Contains(c.committedConfig().Config.Skipped, i) {
		return i
	}
	return 0
}

// waitsBefore reports whether this server waits before the entry that a change skips.
func (c *Core) waitsBefore(x *Change) bool {
	if x.Blocked {
		return x.Index > c.snap.Index && x.Index <= c.applied
	}
	return x.Index != 0 && x.Index == c.Held()
}

// noteSpoiled reports, once, that the state machine has applied an entry that the
// others skip.
func (c *Core) noteSpoiled(i Index) {
	if !c.spoiled {
		c.spoiled = true
		c.event(EventSpoiled, 0, i, ReasonNone)
	}
}

// markSkipped returns es, or a copy in which the entries that are not to be applied
// have the kind EntrySkipped.
func (c *Core) markSkipped(es []Entry) []Entry {
	copied := false
	for _, i := range c.committedConfig().Config.Skipped {
		if i < es[0].Index || i > es[len(es)-1].Index {
			continue
		}
		if !copied {
			es, copied = slices.Clone(es), true
		}
		es[i-es[0].Index].Kind = EntrySkipped
		c.skipped = append(c.skipped, i)
		c.event(EventSkipped, 0, i, ReasonNone)
	}
	return es
}

// SkippedAt returns the entries up to i that this server's state machine has skipped. A
// snapshot at i must have them in its configuration, although that is older than the
// one that named them.
func (c *Core) SkippedAt(i Index) []Index {
	skipped := slices.DeleteFunc(slices.Clone(c.skipped), func(p Index) bool { return p > i })
	return skipped[max(0, len(skipped)-skippedMax):]
}

// Skips returns which of the skipped entries of a configuration remain skipped if a
// server continues alone from this disk: all but those that its snapshot contains.
func (d *Restored) Skips(skipped []Index) []Index {
	return slices.DeleteFunc(slices.Clone(skipped), func(i Index) bool {
		return i <= d.Snapshot.Index && !slices.Contains(d.Snapshot.Config.Skipped, i)
	})
}

// skip adds an entry to c.Skipped.
func (c *Configuration) skip(i Index) {
	at, found := slices.BinarySearch(c.Skipped, i)
	if found {
		return
	}
	c.Skipped = slices.Insert(c.Skipped, at, i)
	c.Skipped = c.Skipped[max(0, len(c.Skipped)-skippedMax):]
}
