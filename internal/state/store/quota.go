package store

import (
	"cmp"
	"slices"

	"veche/internal/state/znode"
)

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
	case c.Tree != nil && c.Tree.Verb == znode.Open && !c.Tree.Spare:
		return sessionSize + c.Tree.Growth()
	case c.Tree != nil:
		return c.Tree.Growth()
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

// GrowthOf is Command.Growth with the values that puts keep, which the quota does not count. large is the
// part that adds to LargeSize, in the branches that add most.
func (s *Store) GrowthOf(c *Command) (size, large int64) {
	if c.Put == nil && c.Txn == nil {
		return c.Growth(), 0
	}
	return s.growthOf(Op{Put: c.Put, Txn: c.Txn})
}

// GrowthBy is GrowthOf for an encoded command. One that the quota refuses has none.
func (s *Store) GrowthBy(command []byte) (size, large int64) {
	if c, err := Decode(command); err == nil && s.fits(&c) {
		return s.GrowthOf(&c)
	}
	return 0, 0
}

func (s *Store) growthOf(o Op) (size, large int64) {
	switch {
	case o.Put != nil:
		kv := KeyValue{Key: o.Put.Key, value: slices.Clip(o.Put.Value)}
		if o.Put.IgnoreValue {
			kv.value = cmp.Or(s.newest(kv.Key), &kv).value
		}
		return kv.size(), kv.large()
	case o.Txn != nil:
		for _, branch := range [...][]Op{o.Txn.Then, o.Txn.Else} {
			var sum, sumLarge int64
			for _, inner := range branch {
				n, nLarge := s.growthOf(inner)
				sum, sumLarge = sum+n, sumLarge+nLarge
			}
			if sum > size {
				size, large = sum, sumLarge
			}
		}
	}
	return size, large
}

// keepsValues reports whether an operation has a put with IgnoreValue.
func keepsValues(o Op) bool {
	return o.Put != nil && o.Put.IgnoreValue || o.Txn != nil && (slices.ContainsFunc(o.Txn.Then, keepsValues) || slices.ContainsFunc(o.Txn.Else, keepsValues))
}

// KeepsValues reports whether GrowthOf may exceed Growth.
func (c *Command) KeepsValues() bool { return keepsValues(Op{Put: c.Put, Txn: c.Txn}) }

// GrowthAtMost is an upper bound of GrowthOf, and of its part that is no large value. It does not decode
// the command.
func (s *Store) GrowthAtMost(command []byte) (size, small int64) {
	const (
		ignoreValue = 2 // in the flags of a put
		putBytesMin = 6
	)
	if command = withoutActor(command); len(command) < 3 {
		return 0, 0
	}
	n := int64(len(command))
	switch kind := Kind(command[1]); {
	case kind == KindPut && command[2]&ignoreValue == 0, kind == KindLeaseGrant, kind == KindLeaseGrantMillis:
		return n + recordOverhead, n + recordOverhead
	case kind == KindPut, kind == KindTxn, kind == KindLargeTxn:
		small = n + (n/putBytesMin+1)*(recordOverhead+SmallValueMax)
		return small + s.large, small
	case kind == KindTreeSession, kind == KindTreeWrite, kind == kindTreeWriteIPv6:
		small, bounded := znode.GrowthAtMost(command)
		if !bounded || kind == KindTreeSession {
			small, _ = s.GrowthBy(command)
		}
		return small, small
	}
	return 0, 0
}

// Room returns by how much the store may grow, and its quota; if that is 0, there is no
// limit.
func (s *Store) Room() (room, quota int64) { return s.quota - s.Size(), s.quota }

// fits reports whether the quota allows a command.
func (s *Store) fits(c *Command) bool {
	if s.quota == 0 {
		return true
	}
	growth := c.Growth()
	return growth == 0 || growth <= s.quota-s.Size()
}

// HistorySize returns the part of Size that a Compact at the present revision would free.
func (s *Store) HistorySize() int64 { return s.changes.ended.size - s.gone.size }

// OldVersions returns how many versions have ended, and are not yet swept after a compaction.
func (s *Store) OldVersions() int { return s.past.Len() }

// LargeHistorySize returns the part of LargeSize that is also a part of HistorySize.
func (s *Store) LargeHistorySize() int64 { return s.changes.ended.large - s.gone.large }
