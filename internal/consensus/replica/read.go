package replica

import (
	"strings"

	"veche/raft"
)

// reads holds the linearizable reads of a group (thesis §6.4). All reads that arrive in one
// turn share one read index of the core:
//
//	next → rounds (requested, by tag) → ready (answered) → a batch
//
// If a round fails, times out or loses its leader, its reads are put into the next one.
// Repeating a read is harmless, since its index only grows.
type reads struct {
	next   []*Request
	nextAt raft.Time // the earliest time for the next round, after a failure
	noted  bool      // a read with a note has come since the latest round, or has not fitted into it
	rounds []readRound
	ready  []readyReads
	count  int    // pending reads
	ended  int    // canceled reads that are still in a list
	tag    uint64 // of the latest round
	lease  bool   // whether reads may rely on the leader's lease
	pause  raft.Duration
}

type readRound struct {
	tag      uint64
	until    raft.Time // when the reads are requested again
	requests []*Request
}

type readyReads struct {
	index    raft.Index
	expiry   raft.Time // of the lease that the reads rely on, or 0
	requests []*Request
}

// ask starts a round for the reads in next, if it may, and returns the input for the core. Reads whose
// notes do not fit stay in next. The round is repeated after timeout.
func (q *reads) ask(led bool, now raft.Time, timeout raft.Duration) (_ raft.Input, ok bool) {
	for len(q.rounds) > 0 && now >= q.rounds[0].until {
		q.again(0)
	}
	if !led || !q.mayAsk() || now < q.nextAt {
		return raft.Input{}, false
	}
	q.tag++
	lease, taken := q.lease, q.next[:0]
	var note strings.Builder
	var rest []*Request
	for _, r := range q.next {
		if note.Len()+len(r.Note) > raft.NoteMax {
			rest = append(rest, r)
			continue
		}
		note.WriteString(r.Note)
		lease, taken = lease && !r.Round, append(taken, r)
	}
	q.rounds = append(q.rounds, readRound{tag: q.tag, until: now + raft.Time(timeout), requests: taken})
	q.next, q.noted = rest, len(rest) > 0
	return raft.Input{Kind: raft.InputRead, Tag: q.tag, Lease: lease, Note: note.String()}, true
}

// mayAsk reports whether reads wait, and there is room for their round.
func (q *reads) mayAsk() bool {
	return len(q.next) > 0 && (len(q.rounds) < readRoundsMax || q.noted && len(q.rounds) < readRoundsMax+notedRounds)
}

// wake returns when ask has something to do.
func (q *reads) wake(led bool) raft.Time {
	w := raft.Never
	if led && q.mayAsk() {
		w = q.nextAt
	}
	if len(q.rounds) > 0 {
		w = min(w, q.rounds[0].until)
	}
	return w
}

// again puts the reads of a round back into next.
func (q *reads) again(at int) {
	q.next = append(q.rounds[at].requests, q.next...)
	q.rounds = append(q.rounds[:at], q.rounds[at+1:]...)
}

// allAgain puts the reads of all rounds back, since there is another leader.
func (q *reads) allAgain() {
	for len(q.rounds) > 0 {
		q.again(len(q.rounds) - 1)
	}
	q.nextAt = 0
}

// answer handles the core's outcome of a round.
func (q *reads) answer(o *raft.Outcome, now raft.Time) {
	for k := range q.rounds {
		if q.rounds[k].tag != o.Tag {
			continue
		}
		if o.Kind == raft.ReadFailed {
			q.again(k)
			q.nextAt = now + raft.Time(q.pause)
			return
		}
		for _, r := range q.rounds[k].requests {
			if r.Note != "" {
				r.answer = o.Answer
			}
		}
		q.ready = append(q.ready, readyReads{index: o.Index, expiry: o.Expiry, requests: q.rounds[k].requests})
		q.rounds = append(q.rounds[:k], q.rounds[k+1:]...)
		return
	}
}

// anyReady reports whether takeReady would return any reads.
func (q *reads) anyReady(handed raft.Index) bool {
	for k := range q.ready {
		if q.ready[k].index <= handed {
			return true
		}
	}
	return false
}

// takeReady removes and returns the reads that may be served after the entry at handed.
func (q *reads) takeReady(handed raft.Index) []*Request {
	var taken []*Request
	keep := q.ready[:0]
	for _, y := range q.ready {
		if y.index > handed {
			keep = append(keep, y)
			continue
		}
		for _, r := range y.requests {
			if r.state == requestEnded {
				q.ended--
				continue
			}
			r.state, r.expiry = requestApplying, y.expiry
			q.count--
			taken = append(taken, r)
		}
	}
	clear(q.ready[len(keep):])
	q.ready = keep
	return taken
}

// forget notes that a read was canceled. It removes canceled reads from the lists once
// there are many.
func (q *reads) forget() {
	q.count--
	q.ended++
	if q.ended <= 64 || q.ended <= q.count {
		return
	}
	q.ended = 0
	q.next = withoutEnded(q.next)
	for k := range q.rounds {
		q.rounds[k].requests = withoutEnded(q.rounds[k].requests)
	}
	for k := range q.ready {
		q.ready[k].requests = withoutEnded(q.ready[k].requests)
	}
}

func withoutEnded(rs []*Request) []*Request {
	keep := rs[:0]
	for _, r := range rs {
		if r.state != requestEnded {
			keep = append(keep, r)
		}
	}
	clear(rs[len(keep):])
	return keep
}

// all calls f for every pending read.
func (q *reads) all(f func(*Request)) {
	each := func(rs []*Request) {
		for _, r := range rs {
			if r.state == requestAccepted {
				f(r)
			}
		}
	}
	each(q.next)
	for k := range q.rounds {
		each(q.rounds[k].requests)
	}
	for k := range q.ready {
		each(q.ready[k].requests)
	}
}

// acceptRead adds a read to the next round.
func (g *Group) acceptRead(r *Request, out *Effects) {
	if g.heldAt(r, out) {
		return
	}
	if g.reads.count >= readsMax {
		end(r, ErrOverloaded, out)
		return
	}
	if len(r.Note) > raft.NoteMax {
		end(r, ErrTooLarge, out)
		return
	}
	*r = Request{Waiter: r.Waiter, Round: r.Round, Note: r.Note, state: requestAccepted}
	g.reads.count++
	g.reads.noted = g.reads.noted || r.Note != ""
	g.reads.next = append(g.reads.next, r)
}
