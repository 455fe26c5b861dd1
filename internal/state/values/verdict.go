package values

import (
	"slices"

	"veche/raft"
)

// An answer is a member's report on a value that this one could not use: mostly, that it has no intact copy.
type answer struct {
	at    raft.Time  // when it arrived
	round int        // of the want, at that time
	old   bool       // it is too old for a verdict
	stuck raft.Index // the entry that it has given up, or 0
	has   bool       // it has a copy, but this member has given up the entry that waits for it
}

// A verdict is what follows for a damaged value of which no copy has arrived.
type verdict struct {
	// noCopy means that all members which can be asked lack the value. A comparison for equality may
	// then go by the hash, which changes no result.
	noCopy bool
	// lost means that all members lack the value, so that a store.Loss may be proposed.
	lost bool
	// stuck means that all members have given up the entry that waits for the value, so that the cluster may skip it.
	stuck bool
}

// judge returns the verdict of a member that lacks a value, and the members that may still have it. waiting
// is the entry that needs the value, if any.
//
// Silence is no answer: a member that is down may have the last copy. Neither is a member of an earlier
// release, which cannot be asked, known to lack it.
func judge(c *raft.Configuration, self raft.NodeID, waiting blocked, answers map[raft.NodeID]answer) (v verdict, unheard []raft.Member) {
	v = verdict{noCopy: true, lost: true, stuck: waiting.stuck}
	for _, m := range c.Members {
		a, answered := answers[m.ID]
		switch {
		case m.ID == self, m.Incarnation == 0 && slices.Contains(c.Learners, m.ID): // that one has never started
		case a.old:
			v = verdict{}
		case answered:
			v.noCopy, v.lost = v.noCopy && !a.has, v.lost && !a.has
			v.stuck = v.stuck && a.stuck == waiting.index
		default:
			v.noCopy, v.lost, v.stuck = v.noCopy && !canBeAsked(m), false, false
			unheard = append(unheard, m)
		}
	}
	return v, unheard
}

// canBeAsked reports whether a member's program reads messages of raft.KindValue.
func canBeAsked(m raft.Member) bool { return m.Level >= raft.LevelRoom }
