package znode

import (
	"cmp"
	"slices"
	"strings"
)

// TTLMax is the longest TTL in milliseconds, as in ZooKeeper. That is almost 35 years.
const TTLMax = 1<<40 - 1

// TTL returns the node's TTL in milliseconds, or 0 if it has none.
func (n *Node) TTL() int64 { return int64(n.ttlHigh)<<32 | int64(n.ttlLow) }

func (n *Node) setTTL(ttl int64) { n.ttlHigh, n.ttlLow = uint8(ttl>>32), uint32(ttl) }

// mayExpire reports whether only time keeps a node.
func (n *Node) mayExpire() bool { return n.TTL() != 0 && n.children == 0 }

// A deadline is when the TTL of a node ends, on the clock of the member that has received its last data.
type deadline struct {
	at   int64
	path string
}

func compareDeadlines(a, b deadline) int {
	return cmp.Or(cmp.Compare(a.at, b.at), strings.Compare(a.path, b.path))
}

// Expire removes the nodes that a Sweeper has found overdue in the tree of a zxid, unless they were set or have got a child since. It accepts nil.
func (t *Tree) Expire(c *Command) {
	for _, path := range c.Paths {
		if n := t.orEmpty().at(path); n != nil && n.mayExpire() && n.mzxid <= c.Zxid {
			t.zxid++
			t.remove(path)
		}
	}
}

const (
	// expireBytes limits the paths in one command, but for the last.
	expireBytes = 128 << 10
	// sightParts is into how many parts at least a Sweeper's sights divide the age of a write.
	sightParts = 64
)

// A Sweeper finds the nodes whose TTL has ended. It belongs to one member, and is no part of the state.
//
// The time in a node is that of another member, and either wall clock may be wrong. So a Sweeper also remembers
// when it has seen which zxid, by a steady clock, and spares a node that it knows to be younger than its TTL.
type Sweeper struct {
	// Grace is for how many milliseconds it spares the nodes that are older than its first sight of the tree.
	Grace int64

	sights []sight
}

type sight struct{ steady, zxid int64 }

// Overdue returns a command that removes some overdue nodes, or nil. The times are in milliseconds. The tree may be nil.
// Its cost depends only on the nodes whose deadlines have passed.
func (s *Sweeper) Overdue(t *Tree, wall, steady int64) *Command {
	if t == nil {
		return nil
	}
	s.remember(sight{steady, t.zxid})
	var paths []string
	seen, bytes := 0, 0
	t.deadlines.Scan(func(d deadline) bool {
		if d.at >= wall {
			return false
		}
		if !s.spares(t.at(d.path), steady) {
			paths, bytes = append(paths, d.path), bytes+len(d.path)
		}
		seen++
		return seen < reapMax && bytes < expireBytes
	})
	if paths == nil {
		return nil
	}
	return &Command{Verb: Expire, Zxid: t.zxid, Paths: paths}
}

func (s *Sweeper) spares(n *Node, steady int64) bool {
	before, _ := slices.BinarySearchFunc(s.sights, n.mzxid, func(s sight, zxid int64) int { return cmp.Compare(s.zxid, zxid) })
	if before == 0 {
		return steady-s.sights[0].steady < s.Grace
	}
	return steady-s.sights[before-1].steady <= n.TTL()
}

// remember adds a sight, and forgets those that are close to their neighbours for their age. So a year leaves about a thousand.
func (s *Sweeper) remember(now sight) {
	all := append(s.sights, now)
	s.sights = all[:1]
	for i := 1; i < len(all); i++ {
		if i == len(all)-1 || (all[i+1].steady-s.sights[len(s.sights)-1].steady)*sightParts > now.steady-all[i+1].steady {
			s.sights = append(s.sights, all[i])
		}
	}
}
