package sim

import (
	"veche/internal/consensus/replica"
	"veche/raft"
	"veche/wal"
)

// A point is a named place in the work of a server, at which a seed ends its process or
// cuts its power. It is recognized from outside: by the effects of a turn, what waits for
// the disk, the message that arrived, or the file that is used.

// moment is how far a server is when it ends.
type moment uint8

const (
	atTurn    moment = iota // a turn has ended, and none of its effects are carried out
	atWritten               // its records are appended, not synced; nothing is sent
	atSent                  // its messages are sent; nothing is appended
	atHalf                  // half of its messages are sent; nothing is appended
	atSync                  // its records are appended, and the sync is not done
	atSynced                // they are durable, and the core is not notified
	atReceive               // a message has arrived, and the core has not processed it
	atApply                 // a batch is passed to the applier, and not applied
	atApplied               // it is applied, and no client has its result
	atCapture               // a snapshot is captured, and not saved
	atSaved                 // its file is durable, and the core is not notified
	atOpened                // the log is recovered, and the first turn not taken
	atRestore               // a snapshot is about to replace the state
	atKept                  // work on a snapshot file is done, and the core is not notified
	atDisk                  // an operation on a file is about to begin while the server runs
	atOpening               // the same while the server starts
	moments
)

// fact is something that may be true of a turn, a sync, a message or a file.
type fact uint64

// Facts of records.
const (
	factTerm      fact = 1 << iota // a later term, without a vote
	factVote                       // a vote for another
	factOwnVote                    // a vote for itself
	factStanding                   // the right to vote changes
	factLead                       // entries that it appends as the leader
	factFollow                     // entries of a leader
	factOverwrite                  // entries that replace others
	factNoop                       // the first entry of its own term
	factConfig                     // a configuration
	factJoint                      // a joint configuration
	factSnapshot                   // a snapshot is recorded
	factCut                        // the log is cut
	factInstall                    // another server's snapshot is recorded

	// Facts of messages, sent or received.
	factPreVote
	factRequestVote
	factGranted // a vote
	factAppend
	factAck
	factReject // of entries
	factHeartbeat
	factTimeoutNow
	factReadIndex
	factReadIndexReply
	factPropose
	factGreet
	factOffer // of a snapshot
	factFetch
	factChunk

	// Facts of events.
	factElected
	factCommitted
	factTransfer // is about to begin
	factConfigCommitted
	factRemoved
	factRepaired

	// Facts of files.
	factSegmentWrite
	factSegmentSync
	factSegmentMade
	factSegmentNamed
	factSegmentGone
	factSnapshotMade
	factSnapshotSync
	factSnapshotNamed
	factSnapshotGone
	factDirSync
	factIdentity
	factAnyRead

	anything fact = 0
)

// point is a row of the table.
type point struct {
	name string
	at   moment
	is   fact // one of these facts must be true, or anything
}

// points are all points. A full run ends a server at each of them.
var points = [...]point{
	{"higher term decided, not written", atTurn, factTerm},
	{"higher term written, not synced", atWritten, factTerm},
	{"higher term durable, not told", atSynced, factTerm},
	{"vote decided, not written", atTurn, factVote},
	{"vote written, not sent", atWritten, factVote},
	{"vote durable, not sent", atSynced, factVote},
	{"vote sent, nothing after it written", atSent, factGranted},
	{"own vote written, not synced", atWritten, factOwnVote},
	{"own vote durable, not counted", atSynced, factOwnVote},
	{"votes asked of half the servers", atHalf, factRequestVote},
	{"vote asked, not seen", atReceive, factRequestVote},
	{"vote received, not counted", atReceive, factGranted},
	{"election won, nothing done", atTurn, factElected},
	{"election won, told to half the servers", atHalf, factElected},
	{"first entry of the term written, not sent", atWritten, factNoop},
	{"first entry of the term sent, not written", atSent, factNoop},
	{"first entry of the term durable, not counted", atSynced, factNoop},
	{"leader's entries decided, not written", atTurn, factLead},
	{"leader's entries written, not sent", atWritten, factLead},
	{"leader's entries sent, not written", atSent, factLead},
	{"leader's entries sent to half the servers", atHalf, factLead},
	{"leader's entries durable, not counted", atSynced, factLead},
	{"entries received, not stored", atReceive, factAppend},
	{"entries appended, not synced", atSync, factFollow},
	{"entries durable, not acknowledged", atSynced, factFollow},
	{"entries acknowledged, nothing else done", atSent, factAck},
	{"other entries replaced, not synced", atSync, factOverwrite},
	{"other entries replaced, not acknowledged", atSynced, factOverwrite},
	{"entries refused, nothing else done", atSent, factReject},
	{"acknowledgement received, not counted", atReceive, factAck},
	{"commit decided, told nobody", atTurn, factCommitted},
	{"commit told to half the servers", atHalf, factCommitted},
	{"heartbeat sent to half the servers", atHalf, factHeartbeat},
	{"committed, not applied", atApply, anything},
	{"applied, clients not told", atApplied, anything},
	{"command passed on, nothing else done", atSent, factPropose},
	{"command received from a follower, not appended", atReceive, factPropose},
	{"read index asked, not answered", atReceive, factReadIndex},
	{"read index answered, not used", atReceive, factReadIndexReply},
	{"configuration appended, not committed", atWritten, factConfig},
	{"configuration sent to half the servers", atHalf, factConfig},
	{"configuration durable, not counted", atSynced, factConfig},
	{"configuration committed, nothing done", atTurn, factConfigCommitted},
	{"joint configuration appended, not committed", atWritten, factJoint},
	{"joint configuration sent to half the servers", atHalf, factJoint},
	{"joint configuration durable, not counted", atSynced, factJoint},
	{"removed, not stopped", atTurn, factRemoved},
	{"repaired, nothing written", atTurn, factRepaired},
	{"standing changed, not synced", atSync, factStanding},
	{"standing durable, not told", atSynced, factStanding},
	{"greeting received, not answered", atReceive, factGreet},
	{"handover decided, nothing done", atTurn, factTransfer},
	{"TimeoutNow sent, nothing else done", atSent, factTimeoutNow},
	{"TimeoutNow received, not seen", atReceive, factTimeoutNow},
	{"snapshot captured, not saved", atCapture, anything},
	{"snapshot file made, not written", atDisk, factSnapshotMade},
	{"snapshot file written, not synced", atDisk, factSnapshotSync},
	{"snapshot file synced, not named", atDisk, factSnapshotNamed},
	{"directory about to be synced", atDisk, factDirSync},
	{"snapshot file durable, not recorded", atSaved, anything},
	{"snapshot recorded, not synced", atSync, factSnapshot},
	{"snapshot recorded, log not cut", atSynced, factSnapshot},
	{"older snapshot about to be removed", atDisk, factSnapshotGone},
	{"snapshot offered, not seen", atReceive, factOffer},
	{"snapshot asked for, not served", atReceive, factFetch},
	{"chunk sent, nothing else done", atSent, factChunk},
	{"chunk received, not stored", atReceive, factChunk},
	{"work on a snapshot done, not told", atKept, anything},
	{"install decided, not written", atTurn, factInstall},
	{"install written, not synced", atWritten, factInstall},
	{"install durable, not told", atSynced, factInstall},
	{"install durable, state not replaced", atRestore, anything},
	{"log cut, not synced", atSync, factCut},
	{"log cut, segments not released", atSynced, factCut},
	{"segment about to be written", atDisk, factSegmentWrite},
	{"segment about to be synced", atDisk, factSegmentSync},
	{"segment about to be made", atDisk, factSegmentMade},
	{"segment about to be named", atDisk, factSegmentNamed},
	{"segment about to be removed, or used again", atDisk, factSegmentGone},
	{"log recovered, first turn not taken", atOpened, anything},
	{"recovery about to read", atOpening, factAnyRead},
	{"recovery about to write a segment", atOpening, factSegmentWrite},
	{"recovery about to sync a segment", atOpening, factSegmentSync},
	{"recovery about to name the identity", atOpening, factIdentity},
	{"recovery about to sync the directory", atOpening, factDirSync},
}

// Points is the number of points.
const Points = len(points)

// PointName returns the name of a point, counted from 0.
func PointName(p int) string { return points[p].name }

// armed is a point at which a server will end.
type armed struct {
	point int
	node  int // -1 for the first that gets there
	skip  int // how many times it is passed first
	down  raft.Duration
	power bool
}

// armedPoints are the armed points, and how often a server ended at each point.
type armedPoints struct {
	set    []armed
	waits  [moments]int
	struck [Points]uint64
}

// Ends returns how often a server ended at each point.
func (w *World) Ends() [Points]uint64 { return w.armed.struck }

func (w *World) arm(a armed) {
	s := &w.armed
	if len(s.set) >= armedMax {
		return
	}
	s.set = append(s.set, a)
	s.waits[points[a.point].at]++
}

func (w *World) disarm() {
	w.armed.set = w.armed.set[:0]
	w.armed.waits = [moments]int{}
}

// takeArmed returns the point that is armed for a server at this moment with these facts, and
// disarms it, or nil if the server goes on.
func (w *World) takeArmed(i int, at moment, facts fact) *armed {
	s := &w.armed
	if s.waits[at] == 0 {
		return nil
	}
	for k := range s.set {
		a := &s.set[k]
		p := &points[a.point]
		if p.at != at || a.node >= 0 && a.node != i || p.is != anything && p.is&facts == 0 {
			continue
		}
		if a.skip > 0 {
			a.skip--
			continue
		}
		found := *a
		s.set = append(s.set[:k], s.set[k+1:]...)
		s.waits[at]--
		return &found
	}
	return nil
}

// ends ends a server at a point, and schedules its restart.
func (w *World) ends(i int, a *armed) {
	w.armed.struck[a.point]++
	w.storm.counts[FaultPoint]++
	w.fault(name(i) + " ends here: " + points[a.point].name)
	if a.power {
		w.PowerCut(i)
	} else {
		w.Crash(i)
	}
	if a.down >= 0 { // a story restarts it with a command
		w.planRestart(i, a.down)
	}
}

// reached ends the server if a point is armed for this moment, and reports whether it did.
func (w *World) reached(i int, at moment, facts fact) bool {
	a := w.takeArmed(i, at, facts)
	if a == nil {
		return false
	}
	w.ends(i, a)
	return true
}

// factsOf returns the facts of a record: what it changes in a server's log and hard state.
func (w *World) factsOf(i int, wr *raft.Write, led raft.Term) (f fact) {
	m := &w.witness.mem[i]
	if wr.HardChanged {
		switch h := &wr.Hard; {
		case h.Vote == w.nodes[i].id && (h.Term != m.hard.Term || h.Vote != m.hard.Vote):
			f |= factOwnVote
		case h.Vote != 0 && (h.Term != m.hard.Term || h.Vote != m.hard.Vote):
			f |= factVote
		case h.Term > m.hard.Term:
			f |= factTerm
		}
		if wr.Hard.Standing != m.hard.Standing {
			f |= factStanding
		}
	}
	if len(wr.Entries) > 0 {
		f |= factFollow
		if led != 0 {
			f = f&^factFollow | factLead
		}
		if wr.Entries[0].Index <= m.last() {
			f |= factOverwrite
		}
		for k := range wr.Entries {
			switch wr.Entries[k].Kind {
			case raft.EntryNoop:
				f |= factNoop
			case raft.EntryConfig:
				f |= factConfig
				var c raft.Configuration
				if raft.DecodeConfiguration(wr.Entries[k].Data, &c) == nil && len(c.Outgoing) > 0 {
					f |= factJoint
				}
			}
		}
	}
	if s := wr.Snapshot; s != nil {
		f |= factSnapshot
		if s.Index > m.last() || m.terms[s.Index] != s.Term {
			f |= factInstall
		}
	}
	if wr.Cut != nil {
		f |= factCut
	}
	return f
}

func factsOfMessage(m *raft.Message) fact {
	switch m.Kind {
	case raft.KindRequestVote:
		if m.RequestVote.Pre {
			return factPreVote
		}
	case raft.KindVoteReply:
		if m.VoteReply.Pre || !m.VoteReply.Granted {
			return 0
		}
	case raft.KindAppendReply:
		if m.AppendReply.Rejected {
			return factReject
		}
	}
	if int(m.Kind) < len(messageFacts) {
		return messageFacts[m.Kind]
	}
	return 0
}

var messageFacts = [...]fact{
	raft.KindRequestVote: factRequestVote, raft.KindVoteReply: factGranted, raft.KindAppend: factAppend,
	raft.KindAppendReply: factAck, raft.KindHeartbeat: factHeartbeat, raft.KindTimeoutNow: factTimeoutNow,
	raft.KindReadIndex: factReadIndex, raft.KindReadIndexReply: factReadIndexReply, raft.KindPropose: factPropose,
	raft.KindGreet: factGreet, raft.KindInstallSnapshot: factOffer, raft.KindSnapshotFetch: factFetch, raft.KindSnapshotChunk: factChunk,
}

// factsOfTurn returns the facts of a turn's effects. written are those of its records.
func factsOfTurn(e *replica.Effects, written fact) fact {
	f := written
	for k := range e.Send {
		f |= factsOfMessage(&e.Send[k])
	}
	for k := range e.Events {
		switch e.Events[k].Kind {
		case raft.EventBecameLeader:
			f |= factElected
		case raft.EventCommitted:
			f |= factCommitted
		case raft.EventConfigCommitted:
			f |= factConfigCommitted
		case raft.EventTransferStarted:
			f |= factTransfer
		case raft.EventRemoved:
			f |= factRemoved
		case raft.EventRepaired:
			f |= factRepaired
		}
	}
	return f
}

// factsOfFile returns the facts of an operation on a file.
func factsOfFile(op wal.Op, name string) fact {
	tmp := hasSuffix(name, ".tmp")
	kind := name
	if tmp {
		kind = name[:len(name)-len(".tmp")]
	}
	switch {
	case op == wal.OpSyncDir:
		return factDirSync
	case op == wal.OpRead:
		return factAnyRead
	case op == wal.OpRemove && tmp:
		return 0 // a leftover of an earlier attempt
	case hasSuffix(kind, "/identity") && op == wal.OpRename:
		return factIdentity
	case hasSuffix(kind, ".snap"):
		return snapshotFacts[op]
	case hasSuffix(kind, ".wal") && op == wal.OpRename && !tmp:
		return factSegmentGone // another segment reuses its file
	case hasSuffix(kind, ".wal"):
		return segmentFacts[op]
	}
	return 0
}

var (
	snapshotFacts = [wal.OpSync + 1]fact{wal.OpCreate: factSnapshotMade, wal.OpSync: factSnapshotSync,
		wal.OpRename: factSnapshotNamed, wal.OpRemove: factSnapshotGone}
	segmentFacts = [wal.OpSync + 1]fact{wal.OpCreate: factSegmentMade, wal.OpSync: factSegmentSync, wal.OpWrite: factSegmentWrite,
		wal.OpRename: factSegmentNamed, wal.OpRemove: factSegmentGone}
)

func hasSuffix(s, end string) bool { return len(s) >= len(end) && s[len(s)-len(end):] == end }
