package progress

import (
	"slices"
	"strings"

	"veche/raft"
)

// This file says what a Verdict means for the probes of the service and of the library, and for a transfer.

// hungAlone is how long the state machine of an only voter may make no progress before it counts as hung. No other
// member shows whether the command is merely slow.
const hungAlone = 60 * raft.Second

// BlockedText says what Verdict.Blocked means.
const BlockedText = "writes wait, since no majority of the voters stores them in time"

// CertainAfter returns the wait after which the verdict has named any cause, given the longest election timeout in force.
func CertainAfter(electionMax raft.Duration) raft.Duration {
	return 2*Timeout(0, electionMax) + raft.Second
}

// Of returns the finding about a member. Its Cause is None if there is none.
func Of(v *Verdict, id raft.NodeID) Finding {
	if k := slices.IndexFunc(v.Findings, func(f Finding) bool { return f.Member == id }); k >= 0 {
		return v.Findings[k]
	}
	return Finding{Member: id}
}

// Tell returns the text of a finding, with the name that its member has in c.
func Tell(f Finding, c *raft.Configuration) string {
	if m, _ := c.Member(f.Member); m.Name != "" {
		return f.Text(m.Name)
	}
	return f.Text(f.Member.String())
}

// Unhealthy returns why this member is not healthy, or "".
func Unhealthy(v *Verdict, c *raft.Configuration) string {
	switch {
	case v.Blocked:
		texts := []string{BlockedText}
		for _, f := range v.Findings {
			texts = append(texts, Tell(f, c))
		}
		return strings.Join(texts, "; ")
	case v.Own.Cause != None:
		return Tell(v.Own, c)
	}
	return ""
}

// Unready returns why clients are better off at the other members, or "".
func Unready(v *Verdict, c *raft.Configuration) string {
	if !v.Relieved {
		return ""
	}
	return Tell(v.Own, c)
}

// KeepsLeader returns why leadership must not be transferred to a member, or to any if that is 0. Otherwise it returns "".
func KeepsLeader(v *Verdict, c *raft.Configuration, to raft.NodeID) string {
	if v.Blocked {
		return Unhealthy(v, c)
	}
	if f := Of(v, to); f.Cause != None {
		return Tell(f, c)
	}
	return ""
}

// AllWait reports whether a request that waits at this member would also wait at the leader.
func AllWait(v *Verdict, leader raft.NodeID) bool {
	return v.Blocked || !v.Relieved && v.Own.Cause != None && Of(v, leader).Cause != None
}

// NeedsRestart reports whether this member's state machine hangs for a reason of its own. One that waits for a hung
// disk has the cause Machine only until the test of that disk has failed.
func NeedsRestart(v *Verdict, s *raft.Status) bool {
	if v.Own.Cause != Machine || v.Own.Waited < CertainAfter(s.ElectionMax) {
		return false
	}
	return v.Relieved || slices.Equal(s.Config.Voters, []raft.NodeID{s.Self}) && v.Own.Waited >= hungAlone
}
