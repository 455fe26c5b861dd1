package store

// A Quota limits the Size of the store. Beyond it, commands that may make the store larger
// are refused with ErrNoSpace, until deletes and a Compact have made room; others are not.
// It is a part of the state, so that all members refuse the same commands.
type Quota struct {
	Bytes int64 // 0 or less means no limit
}

// applyQuota sets the quota.
func (s *Store) applyQuota(q *Quota) CompactResult {
	s.quota = max(q.Bytes, 0)
	return CompactResult{Revision: s.revision}
}

// Growth returns the most by which a command makes the store larger, or 0 if it has neither
// a put nor a new lease. Like etcd, it counts the larger branch of a transaction.
func (c *Command) Growth() int64 {
	switch {
	case c.Put != nil:
		return c.Put.growth()
	case c.Txn != nil:
		return c.Txn.growth()
	case c.LeaseGrant != nil, c.LeaseGrantMillis != nil:
		return sessionSize
	}
	return 0
}

func (p *Put) growth() int64 { return recordOverhead + int64(len(p.Key)+len(p.Value)) }

func (t *Txn) growth() int64 { return max(growthOf(t.Then), growthOf(t.Else)) }

func growthOf(ops []Op) (sum int64) {
	for i := range ops {
		switch o := &ops[i]; {
		case o.Put != nil:
			sum += o.Put.growth()
		case o.Txn != nil:
			sum += o.Txn.growth()
		}
	}
	return sum
}

// Room returns by how much the store may grow, and its quota; if that is 0, there is no
// limit.
func (s *Store) Room() (room, quota int64) { return s.quota - s.size, s.quota }

// fits reports whether the quota allows a command.
func (s *Store) fits(c *Command) bool {
	if s.quota == 0 {
		return true
	}
	growth := c.Growth()
	return growth == 0 || growth <= s.quota-s.size
}

// HistorySize returns the part of Size that a Compact at the present revision would free.
func (s *Store) HistorySize() int64 { return s.changes.ended.size - s.gone.size }

// LargeHistorySize returns the part of LargeSize that is also a part of HistorySize.
func (s *Store) LargeHistorySize() int64 { return s.changes.ended.large - s.gone.large }
