package raft

import "strconv"

// String returns the reason in words.
func (r Reason) String() string {
	if int(r) < len(reasons) {
		return reasons[r]
	}
	return "reason " + strconv.Itoa(int(r))
}

var reasons = [reasonsBound]string{
	ReasonNone:            "no reason",
	ReasonStaleTerm:       "that term is over",
	ReasonStaleLog:        "the candidate's log is behind",
	ReasonVoted:           "it has already voted in this term",
	ReasonLeaderAlive:     "it heard a leader a moment ago",
	ReasonFresh:           "its disk came up empty, and it is not admitted yet",
	ReasonGap:             "its log ends earlier",
	ReasonConflict:        "its entry there is of another term",
	ReasonNotLeader:       "it is not the leader",
	ReasonNoLeader:        "there is no leader",
	ReasonOverloaded:      "too many requests wait for a majority",
	ReasonLogFull:         "the log has reached its size limit",
	ReasonTransferring:    "the leader is handing over",
	ReasonOverwritten:     "another leader's entry replaced it",
	ReasonTooLarge:        "the command is too large",
	ReasonTimeout:         "its election timeout passed",
	ReasonConnClosed:      "the leader's process closed its connections",
	ReasonTransferAsked:   "the old leader asked it to",
	ReasonHigherTerm:      "it saw a higher term",
	ReasonLeaderHeard:     "it heard the leader of this term",
	ReasonNoQuorum:        "no majority answered within an election timeout",
	ReasonMajority:        "a majority voted for it",
	ReasonPreVotes:        "a majority would vote for it",
	ReasonRefused:         "a majority refused",
	ReasonSplit:           "no candidate won in time",
	ReasonFault:           "the server has halted",
	ReasonStart:           "the process started",
	ReasonOtherDisk:       "its name is recorded with another data directory",
	ReasonAllEmpty:        "all founders named the same list: this is the first start",
	ReasonEntryCommitted:  "a committed entry says so",
	ReasonNotMember:       "it is not a member",
	ReasonTransferTimeout: "the other did not take over in time",
	ReasonRemoved:         "it was removed from the cluster",
	ReasonChangePending:   "another change of the configuration is under way",
	ReasonNotCaughtUp:     "its log is too far behind",
	ReasonBadChange:       "the configuration does not allow this change",
	ReasonTooFewHealthy:   "too few voters answer",
	ReasonLevel:           "a member's program is too old for it",
	ReasonDamaged:         "its disk lost entries, and its log is not whole yet",
	ReasonDiskStalled:     "the leader's disk confirms nothing",
	ReasonPreferred:       "a voter of higher priority is ready",
	ReasonNotReady:        "the leader has not committed an entry of its term yet",
	ReasonNewcomer:        "without the new members there is no majority; add them as learners first",
	ReasonSnapshot:        "a snapshot covers it",
	ReasonNotVoter:        "it has no vote",
	ReasonForeign:         "it belongs to another cluster",
	ReasonToken:           "it was started with another cluster token",
	ReasonForgot:          "disks have forgotten what they confirmed",
	ReasonOtherLog:        "the logs differ",
	ReasonOtherState:      "the same log has led to another state",
	ReasonUnheardTerm:     "the term is far above that of any majority",
	ReasonNoProgress:      "its entries reach no majority",
	ReasonNotHeld:         "the leader does not wait before that entry",
}
