package monitor

import (
	"crypto/rand"
	"encoding/hex"
	"slices"
	"sort"
	"strconv"
	"strings"
	"sync"
	"time"

	"veche/raft"
)

// Journal keeps the newest events of a process. It is made before the host whose events
// it records, and outlives it. It is safe for concurrent use, and Record never blocks.
type Journal struct {
	run string // identifies this process, so that a reader notices a restart

	mu        sync.Mutex          // guards all below
	entries   []Entry             // the oldest first
	dropped   uint64              // number of the newest entry that was dropped for its age
	asked     map[raft.Event]bool // the pre-votes since the last leader or term, without their times
	last      uint64              // number of the newest entry; 0 if there is none
	tally     [raft.EventKinds]uint64
	unknown   uint64
	leader    raft.NodeID
	term      raft.Term
	changes   uint64        // changes of the leader that this member saw
	committed raft.Term     // the latest one in which this member committed as the leader
	added     chan struct{} // closed at the next entry; nil if nothing waits for it
}

// Entry is one event of the journal.
type Entry struct {
	Number uint64 // from 1
	Repeat bool   // an earlier entry has the same step of a pre-vote
	At     time.Time
	Event  raft.Event
}

// NewJournal returns an empty journal.
func NewJournal() *Journal {
	var run [4]byte
	_, _ = rand.Read(run[:]) // never fails
	return &Journal{run: hex.EncodeToString(run[:]), asked: map[raft.Event]bool{}}
}

// Record adds an event. Of the commits of a term it keeps the first, with which the leader
// begins to serve, and only counts the others: within a second they would displace the events
// that explain the last election.
func (j *Journal) Record(e raft.Event) {
	at := time.Now()
	j.mu.Lock()
	defer j.mu.Unlock()
	if int(e.Kind) < len(j.tally) {
		j.tally[e.Kind]++
	} else {
		j.unknown++
	}
	j.trackLeader(e)
	if e.Kind == raft.EventCommitted {
		if e.Term == j.committed {
			return
		}
		j.committed = e.Term
	}
	j.last++
	entry := Entry{Number: j.last, At: at, Event: e, Repeat: j.repeats(e)}
	if j.entries = append(j.entries, entry); entry.Repeat {
		j.entries = foldRepeats(j.entries, func(e Entry) bool { return e.Repeat })
	}
	if len(j.entries) > JournalRing {
		j.dropped, j.entries = j.entries[0].Number, j.entries[1:]
	}
	if j.added != nil {
		close(j.added)
		j.added = nil
	}
}

// repeats reports whether an event is a step of a pre-vote that has occurred since the last leader or term.
// A member without a quorum takes several such steps a second.
func (j *Journal) repeats(e raft.Event) bool {
	switch e.At = 0; {
	case e.Kind == raft.EventLeaderKnown, e.Kind == raft.EventBecameLeader, e.Kind == raft.EventBecameCandidate,
		len(j.asked) > JournalRing:
		clear(j.asked)
	case e.Kind == raft.EventBecamePreCandidate, e.Kind == raft.EventPreVoteGranted, e.Kind == raft.EventPreVoteRefused,
		e.Kind == raft.EventPreVoteReceived, e.Kind == raft.EventBecameFollower && e.Peer == 0:
		before := j.asked[e]
		j.asked[e] = true
		return before
	}
	return false
}

// foldRepeats removes all but the newest repeatsKept repeats, so that a long outage does not push out its own start.
func foldRepeats[E any](events []E, isRepeat func(E) bool) []E {
	excess := -repeatsKept
	for _, e := range events {
		if isRepeat(e) {
			excess++
		}
	}
	return slices.DeleteFunc(events, func(e E) bool {
		if excess <= 0 || !isRepeat(e) {
			return false
		}
		excess--
		return true
	})
}

// trackLeader counts changes of the leader.
func (j *Journal) trackLeader(e raft.Event) {
	leader := raft.NodeID(0)
	switch e.Kind {
	case raft.EventBecameLeader:
		leader = e.Node
	case raft.EventLeaderKnown:
		leader = e.Peer
	case raft.EventBecameFollower:
		leader = e.Peer
	}
	if leader == 0 {
		return
	}
	if leader != j.leader || e.Term != j.term {
		j.leader, j.term = leader, e.Term
		j.changes++
	}
}

// leaderChanges returns how many times this member saw the leader change, including the
// first leader.
func (j *Journal) leaderChanges() uint64 {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.changes
}

// counts returns the number of recorded events by kind, and of unknown kinds.
func (j *Journal) counts() ([raft.EventKinds]uint64, uint64) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.tally, j.unknown
}

// after returns up to StreamBatch entries with numbers beyond n, the oldest first.
// missed is how many before them were dropped for their age. If there are no new entries, more
// is closed at the next one; otherwise it is nil.
func (j *Journal) after(n uint64) (entries []Entry, missed uint64, more <-chan struct{}) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if n >= j.last {
		if j.added == nil {
			j.added = make(chan struct{})
		}
		return nil, 0, j.added
	}
	from := sort.Search(len(j.entries), func(k int) bool { return j.entries[k].Number > n })
	return slices.Clone(j.entries[from:min(from+StreamBatch, len(j.entries))]), max(j.dropped, n) - n, nil
}

// id returns an identifier for entry n that differs from those of other runs.
func (j *Journal) id(n uint64) string { return j.run + "-" + strconv.FormatUint(n, 10) }

// resume returns the number of the entry with an id. known is false if the id is
// invalid or from another run.
func (j *Journal) resume(id string) (n uint64, known bool) {
	run, number, ok := strings.Cut(id, "-")
	if !ok || run != j.run {
		return 0, false
	}
	n, err := strconv.ParseUint(number, 10, 64)
	j.mu.Lock()
	defer j.mu.Unlock()
	if err != nil || n > j.last {
		return 0, false
	}
	return n, true
}
