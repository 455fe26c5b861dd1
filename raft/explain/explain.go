// Package explain puts the events of a raft.Core into sentences, for logs, stories and pages.
package explain

import (
	"strconv"

	"veche/raft"
)

// Event returns an event in words, without its subject: "stands for election in
// term 2: a majority would vote for it". name returns the name of a server.
func Event(e *raft.Event, name func(raft.NodeID) string) string {
	peer, term, index := name(e.Peer), decimal(uint64(e.Term)), decimal(uint64(e.Index))
	switch e.Kind {
	case raft.EventStarted:
		return "starts in term " + term + " with a log of " + entriesOf(e.Index)
	case raft.EventBecameFollower:
		if e.Peer != 0 {
			return "follows " + peer + " in term " + term + because(e.Reason)
		}
		return "is a follower in term " + term + because(e.Reason)
	case raft.EventBecamePreCandidate:
		return "asks who would vote for it" + because(e.Reason)
	case raft.EventBecameCandidate:
		return "stands for election in term " + term + because(e.Reason)
	case raft.EventBecameLeader:
		return "LEADS term " + term + because(e.Reason) + "; its first entry is " + index
	case raft.EventLeaderKnown:
		return "follows " + peer + ", the leader of term " + term
	case raft.EventVoteGranted:
		return "votes for " + peer + " in term " + term
	case raft.EventVoteRefused:
		return "refuses to vote for " + peer + " in term " + term + because(e.Reason)
	case raft.EventPreVoteGranted:
		return "would vote for " + peer
	case raft.EventPreVoteRefused:
		return "would not vote for " + peer + because(e.Reason)
	case raft.EventVoteReceived:
		if e.Reason == raft.ReasonNone {
			return "has the vote of " + peer
		}
		return "does not have the vote of " + peer + because(e.Reason)
	case raft.EventPreVoteReceived:
		if e.Reason == raft.ReasonNone {
			return "would have the vote of " + peer
		}
		return "would not have the vote of " + peer + because(e.Reason)
	case raft.EventAppendRefused:
		return "refuses entries from " + peer + " after " + index + because(e.Reason)
	case raft.EventTruncated:
		return "deletes its entries from " + index + " on: the leader has others there"
	case raft.EventCommitted:
		return "commits entry " + index + ": a majority has it on disk"
	case raft.EventConfigAppended:
		return "uses the configuration in entry " + index
	case raft.EventConfigCommitted:
		return "knows that the configuration in entry " + index + " is committed"
	case raft.EventAdmitted:
		return "can vote now" + because(e.Reason)
	case raft.EventRefusedDisk:
		if e.Reason == raft.ReasonLevel {
			return "STOPS: its program is too old for the data that " + name(e.Peer) + " sends"
		}
		return "is REFUSED by " + peer + because(e.Reason)
	case raft.EventTransferStarted:
		return "begins to hand over to " + peer + because(e.Reason)
	case raft.EventTransferSent:
		return "tells " + peer + " to stand for election at once"
	case raft.EventTransferAborted:
		if e.Peer == 0 {
			return "finds nobody to hand over to" + because(e.Reason)
		}
		return "gives up handing over to " + peer + because(e.Reason)
	case raft.EventLeaderGone:
		return "sees that " + peer + " is gone" + because(e.Reason)
	case raft.EventMessageIgnored:
		return "ignores a message from " + peer + because(e.Reason)
	case raft.EventFault:
		return "HALTS: an invariant is broken"
	case raft.EventSnapshotRecorded:
		return "has a snapshot up to entry " + index
	case raft.EventCut:
		return "removes its log up to entry " + index + ": its snapshot covers it"
	case raft.EventPeerLost:
		return "no longer hears " + peer
	case raft.EventLogFull:
		return "refuses writes: the log has reached its size limit, and its newest snapshot, up to entry " + index + ", is too old to shorten it"
	case raft.EventSnapshotOffered:
		return "offers its snapshot up to entry " + index + " to " + peer
	case raft.EventSnapshotInstalled:
		return "loads the snapshot of " + peer + " up to entry " + index
	case raft.EventRemoved:
		return "is REMOVED from the cluster"
	case raft.EventDamaged:
		return "has lost entries after " + index + " that its disk had confirmed, and does not vote until its log is whole"
	case raft.EventRepaired:
		return "has a whole log again, up to entry " + index + ", and votes"
	case raft.EventDiskStalled:
		return "waits for its disk"
	case raft.EventTimingDiffers:
		return "sees that the election timeouts of " + peer + " differ from its own"
	case raft.EventCaughtUp:
		return "sees that " + peer + " has caught up"
	case raft.EventTimingTuned:
		return "tunes its election timeout to the measured round trips"
	case raft.EventPledged:
		return "records the list of all founders"
	case raft.EventClaimed:
		return "has an empty disk, but the cluster of " + peer + " lists it as a member: it founds no other"
	case raft.EventForeign:
		return "ignores " + peer + because(e.Reason)
	case raft.EventDeserted:
		return "has an empty log, and most founders have new disks: its data directory protects nothing and can be moved away"
	case raft.EventContradicted:
		return "and " + peer + " hold different committed entries at " + index + because(e.Reason)
	case raft.EventElectedByAll:
		return "has the votes of every member, so it leads although disks are damaged; entries after " + index + " may be lost"
	case raft.EventDataDiffers:
		return "sees that the data of " + peer + " DIFFER at entry " + index + because(e.Reason)
	case raft.EventDataAgrees:
		return "sees that the data of " + peer + " agree again"
	case raft.EventOutvoted:
		return "STOPS: the majority has other data at entry " + index + because(e.Reason)
	case raft.EventHeld:
		return "WAITS before entry " + index + ": it crashed each time it applied that entry"
	case raft.EventSkipped:
		return "skips entry " + index + ", as the configuration says"
	case raft.EventSpoiled:
		return "STARTS AGAIN from a snapshot: it has applied entry " + index + ", which the others skip"
	case raft.EventPeerBack:
		return "hears " + peer + " again"
	}
	return "reports event " + decimal(uint64(e.Kind))
}

func decimal(v uint64) string { return strconv.FormatUint(v, 10) }

func entriesOf(i raft.Index) string {
	if i == 1 {
		return "1 entry"
	}
	return decimal(uint64(i)) + " entries"
}

// because returns the reason as the end of a sentence, or "" if there is none.
func because(r raft.Reason) string {
	if r == raft.ReasonNone {
		return ""
	}
	return ": " + r.String()
}
