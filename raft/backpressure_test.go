package raft

import (
	"slices"
	"strings"
	"testing"
)

const smallLog = 4000 // MaxLogBytes in these tests

// sluggish is a cluster of three in which one follower saves no snapshots.
type sluggish struct {
	*cluster
	first, fast, slow *node
	tag               uint64
}

func newSluggish(t *testing.T) *sluggish {
	c := newCluster(t, 3)
	for _, n := range c.nodes {
		n.cfg.MaxLogBytes, n.cfg.TrailBytes = smallLog, smallLog/8
	}
	c.startAll().settle()
	l := c.elect()
	return &sluggish{cluster: c, first: l, fast: c.node(l.id%3 + 1), slow: c.node((l.id+1)%3 + 1)}
}

// write proposes a command of 100 bytes, after which the given servers save snapshots.
func (c *sluggish) write(savers ...*node) {
	c.tag++
	c.propose(c.leader(), c.tag, strings.Repeat("x", 100-entryOverhead))
	c.pass(6)
	for _, n := range savers {
		c.snapshot(n)
	}
}

// fill writes until the slow follower refuses a command, which the leader still has in its log.
func (c *sluggish) fill() {
	c.t.Helper()
	for range 2 * smallLog / 100 {
		if c.write(c.first, c.fast); c.slow.core.log.last() < c.first.core.log.last() {
			return
		}
	}
	c.t.Fatalf("the follower takes every command, and its log has %d bytes", c.slow.core.log.bytes)
}

// Goal: the log of a follower that saves no snapshots is bounded, the leader repeats little even
// while reads begin rounds, and the follower catches up once it has saved one.
func TestBackpressure_BoundsTheLogOfASlowFollower(t *testing.T) {
	c := newSluggish(t)
	c.fill()
	c.write(c.first, c.fast)
	if has := c.slow.core.log.bytes; has > smallLog+100 {
		t.Errorf("the log has %d bytes", has)
	}
	c.pass(200)
	sent := 0
	c.drop = func(m *Message) bool {
		if m.Kind == KindAppend && m.To == c.slow.id {
			sent++
		}
		return false
	}
	for k := range 1000 {
		c.step(c.first, Input{Kind: InputRead, Tag: uint64(1000 + k)})
		c.tick()
	}
	if most := int(Second/DefaultHeartbeat) + 1; sent == 0 || sent > most {
		t.Errorf("the leader has sent %d AppendEntries in a second, want 1 to %d", sent, most)
	}
	c.snapshot(c.slow)
	c.until("it catches up", 200, func() bool { return slices.Equal(c.slow.commands(), c.first.commands()) })
}

// Goal: a follower with a lower limit than its leader's keeps to its own, and still catches up.
func TestBackpressure_BoundsTheLogBehindALargerLeader(t *testing.T) {
	c := newSluggish(t)
	c.first.core.cfg.MaxLogBytes, c.fast.core.cfg.MaxLogBytes = 100*smallLog, 100*smallLog
	for range 5 * smallLog / 100 {
		c.write()
	}
	if has := c.slow.core.log.bytes; has > smallLog+smallLog/2+100 || c.first.core.log.bytes < 5*smallLog {
		t.Errorf("the log has %d bytes, and the leader's %d", has, c.first.core.log.bytes)
	}
	c.until("it catches up", 2000, func() bool {
		c.snapshot(c.slow)
		return slices.Equal(c.slow.commands(), c.first.commands())
	})
}

// Goal: a full follower that falls behind the leader's log gets the snapshot.
func TestBackpressure_EndsWithASnapshot(t *testing.T) {
	c := newSluggish(t)
	for range 5 * smallLog / 100 {
		if c.write(c.first, c.fast); c.slow.core.log.bytes > smallLog+smallLog/2 {
			t.Fatalf("the log has %d bytes", c.slow.core.log.bytes)
		}
	}
	if c.events(c.slow.id, EventSnapshotInstalled) == 0 {
		t.Error("no snapshot was installed")
	}
}

// Goal: a new leader commits its first entry with a full follower, which lacks commands before
// it, even if the acknowledgement is lost; later commands wait for room.
func TestBackpressure_NewLeaderCommitsOnAFullLog(t *testing.T) {
	c := newSluggish(t)
	c.fill()
	c.write()
	c.crash(c.first.id)
	lost := false
	c.drop = func(m *Message) bool {
		if lost || m.Kind != KindAppendReply || c.fast.core.role != Leader || m.AppendReply.Match < c.fast.core.lead.firstOfTerm {
			return false
		}
		lost = true
		c.propose(c.fast, 999, "waits")
		return true
	}
	if l := c.elect(); l != c.fast || !lost {
		t.Fatalf("%d leads; an acknowledgement was lost: %v", l.id, lost)
	}
	c.pass(500)
	if o, done := c.fast.outcome(999); done {
		t.Fatalf("the follower is not full: %+v", o)
	}
	c.snapshot(c.slow)
	c.until("the command is committed", 200, func() bool { o, _ := c.fast.outcome(999); return o.Kind == Committed })
}

// Goal: followers whose snapshots are only a little older than the leader's take all that it
// does, so a command that makes room reaches them.
func TestBackpressure_SparesFollowersOfAFullLeader(t *testing.T) {
	c := newSluggish(t)
	for range smallLog / 400 {
		c.write(c.first)
	}
	for !c.first.core.lead.logFull {
		c.write()
	}
	if f := c.slow.core; f.log.bytes <= smallLog+100 || f.commit != c.first.core.log.last() {
		t.Errorf("the follower has %d bytes, and has committed %d of %d entries", f.log.bytes, f.commit, c.first.core.log.last())
	}
}

// Goal: a full follower whose snapshots fail exceeds the bound only while the leader needs it.
func TestBackpressure_YieldsIfNothingElseHelps(t *testing.T) {
	c := newSluggish(t)
	c.step(c.slow, Input{Kind: InputSnapshotted})
	c.fill()
	last := c.slow.core.log.last()
	if c.pass(1000); c.slow.core.log.last() != last {
		t.Error("the follower takes a command that is committed without it")
	}
	c = newSluggish(t)
	c.step(c.slow, Input{Kind: InputSnapshotted})
	c.crash(c.fast.id)
	for c.slow.core.log.last() == c.first.core.log.last() {
		if c.tag > smallLog {
			t.Fatal("the follower takes every command")
		}
		c.write(c.first)
	}
	c.until("the command is committed", 1000, func() bool { o, _ := c.first.outcome(c.tag); return o.Kind == Committed })
}

// Goal: the command that makes room reaches a follower whose snapshots fail, although the leader
// has saved one snapshot more and does not need that follower.
func TestBackpressure_RemedyReachesAFollowerWithoutSnapshots(t *testing.T) {
	c := newSluggish(t)
	c.step(c.slow, Input{Kind: InputSnapshotted})
	for range smallLog / 100 * 9 / 10 {
		c.write(c.first, c.fast)
	}
	for !c.first.core.lead.logFull {
		c.write()
	}
	if f := c.slow.core; f.log.bytes <= smallLog+smallLog/2 || f.commit != c.first.core.log.last() {
		t.Errorf("the follower has %d bytes, and has committed %d of %d entries", f.log.bytes, f.commit, c.first.core.log.last())
	}
}
