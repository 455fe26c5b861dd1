package raft

import "strconv"

// Word returns the name of the kind in streams and files, like "became_leader". Names
// never change once they are published.
func (k EventKind) Word() string { return wordOf(eventWords[:], int(k)) }

// Word returns the name of the reason in streams and files, or "" for ReasonNone.
func (r Reason) Word() string { return wordOf(reasonWords[:], int(r)) }

// Word returns the name of the kind in streams and files.
func (k MessageKind) Word() string { return wordOf(messageWords[:], int(k)) }

// EventKinds is one more than the newest kind of event.
const EventKinds = int(eventKindsBound)

func wordOf(words []string, k int) string {
	if k < len(words) && (words[k] != "" || k == 0) {
		return words[k]
	}
	return "unknown_" + strconv.Itoa(k)
}

var eventWords = [eventKindsBound]string{
	EventStarted:            "started",
	EventBecameFollower:     "became_follower",
	EventBecamePreCandidate: "became_pre_candidate",
	EventBecameCandidate:    "became_candidate",
	EventBecameLeader:       "became_leader",
	EventLeaderKnown:        "leader_known",
	EventVoteGranted:        "vote_granted",
	EventVoteRefused:        "vote_refused",
	EventPreVoteGranted:     "pre_vote_granted",
	EventPreVoteRefused:     "pre_vote_refused",
	EventVoteReceived:       "vote_received",
	EventAppendRefused:      "append_refused",
	EventTruncated:          "truncated",
	EventCommitted:          "committed",
	EventConfigAppended:     "config_appended",
	EventConfigCommitted:    "config_committed",
	EventAdmitted:           "admitted",
	EventRefusedDisk:        "refused_disk",
	EventTransferStarted:    "transfer_started",
	EventTransferSent:       "transfer_sent",
	EventTransferAborted:    "transfer_aborted",
	EventLeaderGone:         "leader_gone",
	EventMessageIgnored:     "message_ignored",
	EventFault:              "fault",
	EventSnapshotRecorded:   "snapshot_recorded",
	EventCut:                "cut",
	EventPeerLost:           "peer_lost",
	EventPeerBack:           "peer_back",
	EventLogFull:            "log_full",
	EventPreVoteReceived:    "pre_vote_received",
	EventSnapshotOffered:    "snapshot_offered",
	EventSnapshotInstalled:  "snapshot_installed",
	EventRemoved:            "removed",
	EventDamaged:            "damaged",
	EventRepaired:           "repaired",
	EventDiskStalled:        "disk_stalled",
	EventTimingDiffers:      "timing_differs",
	EventCaughtUp:           "caught_up",
	EventTimingTuned:        "timing_tuned",
	EventPledged:            "pledged",
	EventClaimed:            "claimed",
	EventForeign:            "foreign",
	EventDeserted:           "deserted",
	EventContradicted:       "contradicted",
	EventElectedByAll:       "elected_by_all",
	EventDataDiffers:        "data_differs",
	EventDataAgrees:         "data_agrees",
	EventOutvoted:           "outvoted",
	EventHeld:               "held",
	EventSkipped:            "skipped",
	EventSpoiled:            "spoiled",
}

var reasonWords = [reasonsBound]string{
	ReasonStaleTerm:       "stale_term",
	ReasonStaleLog:        "stale_log",
	ReasonVoted:           "voted",
	ReasonLeaderAlive:     "leader_alive",
	ReasonFresh:           "fresh",
	ReasonGap:             "gap",
	ReasonConflict:        "conflict",
	ReasonNotLeader:       "not_leader",
	ReasonNoLeader:        "no_leader",
	ReasonOverloaded:      "overloaded",
	ReasonLogFull:         "log_full",
	ReasonTransferring:    "transferring",
	ReasonOverwritten:     "overwritten",
	ReasonTooLarge:        "too_large",
	ReasonTimeout:         "timeout",
	ReasonConnClosed:      "connections_closed",
	ReasonTransferAsked:   "transfer_asked",
	ReasonHigherTerm:      "higher_term",
	ReasonLeaderHeard:     "leader_heard",
	ReasonNoQuorum:        "no_quorum",
	ReasonMajority:        "majority",
	ReasonPreVotes:        "pre_votes",
	ReasonRefused:         "refused",
	ReasonSplit:           "split",
	ReasonFault:           "fault",
	ReasonStart:           "start",
	ReasonOtherDisk:       "other_disk",
	ReasonAllEmpty:        "all_empty",
	ReasonEntryCommitted:  "entry_committed",
	ReasonNotMember:       "not_member",
	ReasonTransferTimeout: "transfer_timeout",
	ReasonRemoved:         "removed",
	ReasonChangePending:   "change_pending",
	ReasonNotCaughtUp:     "not_caught_up",
	ReasonBadChange:       "bad_change",
	ReasonTooFewHealthy:   "too_few_healthy",
	ReasonLevel:           "level",
	ReasonDamaged:         "damaged",
	ReasonDiskStalled:     "disk_stalled",
	ReasonPreferred:       "preferred",
	ReasonNotReady:        "not_ready",
	ReasonSnapshot:        "snapshot",
	ReasonNewcomer:        "newcomer",
	ReasonNotVoter:        "not_voter",
	ReasonForeign:         "foreign",
	ReasonToken:           "token",
	ReasonForgot:          "forgot",
	ReasonOtherLog:        "other_log",
	ReasonOtherState:      "other_state",
	ReasonUnheardTerm:     "unheard_term",
	ReasonNotHeld:         "not_held",
	ReasonNoProgress:      "no_progress",
}

var messageWords = [messageKindsBound]string{
	KindRequestVote:     "request_vote",
	KindVoteReply:       "vote_reply",
	KindAppend:          "append",
	KindAppendReply:     "append_reply",
	KindHeartbeat:       "heartbeat",
	KindHeartbeatReply:  "heartbeat_reply",
	KindTimeoutNow:      "timeout_now",
	KindReadIndex:       "read_index",
	KindReadIndexReply:  "read_index_reply",
	KindPropose:         "propose",
	KindProposeReply:    "propose_reply",
	KindGreet:           "greet",
	KindGreetReply:      "greet_reply",
	KindInstallSnapshot: "install_snapshot",
	KindSnapshotFetch:   "snapshot_fetch",
	KindSnapshotChunk:   "snapshot_chunk",
	KindDigest:          "digest",
	KindRoom:            "room",
	KindValue:           "value",
	KindProgress:        "progress",
	KindProbe:           "probe",
}
