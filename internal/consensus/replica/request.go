package replica

import "veche/raft"

// Waiter receives the result of a request.
type Waiter interface {
	// Done is called exactly once, from any goroutine. It must not block.
	Done(Result)
}

// Request is a command, a read, or a change of the members. After it was passed to
// Loop.Propose, Read or Change it belongs to the Loop until its Waiter has the result. It
// may be reused then, unless it was canceled.
type Request struct {
	Command []byte // the command to propose; not kept after the Turn that accepts it
	Waiter  Waiter
	Round   bool // for a read: do not rely on the leader's lease
	// Note is for the leader's raft.Config.Hear, which gets the notes of several reads joined. The whole answer is the Result's Value.
	Note string
	Term raft.Term // for a change of the members: the only term in which it may be made, or 0

	state  requestState
	change uint64    // the number of a change of the members
	expiry raft.Time // of the lease that a read rests on
	answer any       // to the note of a read

	// Of a command:
	seq     uint64      // in its stamp
	boot    raft.Boot   // in its stamp
	level   raft.Level  // in its stamp
	data    []byte      // stamp and command, as in the entry
	attempt uint16      // how many times it was sent
	copies  int         // how many of these may be in a log
	batch   uint64      // the message that forwarded it last
	reason  raft.Reason // of the latest refusal
}

// requestState is the progress of a request. A command is sent until its entry is
// committed:
//
//	state      what happens                                         next
//	idle       Loop.Propose                                         accepted
//	accepted   this member leads                                    proposed
//	           another member leads                                 forwarded
//	proposed   the core did not append it, or another entry took
//	           its place                                            refused
//	           the outcome is unknown                               proposed, forwarded
//	forwarded  the leader did not append it                         refused
//	           it was not committed in time                         forwarded
//	refused    a pause has passed                                   proposed, forwarded
//	           the leader cannot take it, and no log can have it    ended
//	any of     there is another leader, another term, or a
//	these      snapshot was restored that does not cover it         proposed, forwarded
//	           the entry is committed                               applying
//	           Cancel, Stop, or a snapshot that covers it           ended
//	applying   the Applier has applied it, or dropped it            ended
//
// A read and a change of the members are accepted until they are applying or have ended.
type requestState uint8

const (
	requestIdle      requestState = 0
	requestAccepted  requestState = 1
	requestProposed  requestState = 2
	requestForwarded requestState = 3
	requestRefused   requestState = 4
	requestApplying  requestState = 5
	requestEnded     requestState = 6
)

// pending reports whether the Group has the request, and not yet the Applier.
func (r *Request) pending() bool { return r.state >= requestAccepted && r.state <= requestRefused }

// attemptShift separates the attempt from the sequence number in the tag of a proposal, so
// that the outcome of an earlier attempt is not mistaken for that of the latest.
const attemptShift = 48

func (r *Request) tag() uint64 { return uint64(r.attempt)<<attemptShift | r.seq }

// window holds the pending commands by sequence number.
//
//	… ended | low … next−1 (nil where ended) | not assigned yet …
type window struct {
	ring  []*Request // its length is a power of two
	low   uint64
	next  uint64
	count int
	bytes int
}

func newWindow() window { return window{ring: make([]*Request, 64), low: 1, next: 1} }

// full reports whether there is no room for a command of that size.
func (w *window) full(bytes int) bool {
	return w.next-w.low >= pendingMax || w.bytes+bytes > pendingBytesMax
}

// add adds r, whose sequence number is next. The window must not be full.
func (w *window) add(r *Request) {
	if w.next-w.low == uint64(len(w.ring)) {
		w.grow()
	}
	w.ring[w.next&uint64(len(w.ring)-1)] = r
	w.next++
	w.count++
	w.bytes += len(r.data)
}

func (w *window) grow() {
	bigger := make([]*Request, 2*len(w.ring))
	for s := w.low; s < w.next; s++ {
		bigger[s&uint64(len(bigger)-1)] = w.ring[s&uint64(len(w.ring)-1)]
	}
	w.ring = bigger
}

// at returns the command with that sequence number, or nil.
func (w *window) at(seq uint64) *Request {
	if seq < w.low || seq >= w.next {
		return nil
	}
	return w.ring[seq&uint64(len(w.ring)-1)]
}

// all yields the pending commands in order. They may be removed meanwhile.
func (w *window) all(yield func(*Request) bool) {
	for s := w.low; s < w.next; s++ {
		if r := w.at(s); r != nil && !yield(r) {
			return
		}
	}
}

// remove removes the command with that sequence number, which must be there.
func (w *window) remove(seq uint64) {
	r := w.at(seq)
	w.ring[seq&uint64(len(w.ring)-1)] = nil
	w.count--
	w.bytes -= len(r.data)
	for w.low < w.next && w.ring[w.low&uint64(len(w.ring)-1)] == nil {
		w.low++
	}
}

// Result is the result of a request.
type Result struct {
	Value any        // returned by StateMachine.Apply
	Index raft.Index // of the command's entry, or of the last entry that a read has seen
	Term  raft.Term
	// Expiry is set for a read that relies on the leader's lease: when the lease ends, on
	// the eager clock. The reader must check after reading that this time has not come, or
	// read again with Request.Round.
	Expiry raft.Time
	Err    error
}

// Completion is a request that has ended, and its result. Its receiver must call Done of
// the request's Waiter.
type Completion struct {
	Request *Request
	Result  Result
}

// end ends a request that is not in a batch.
func end(r *Request, err error, out *Effects) {
	r.state = requestEnded
	out.Done = append(out.Done, Completion{Request: r, Result: Result{Err: err}})
}
