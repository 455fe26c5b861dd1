package host

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"sync/atomic"
	"time"

	"veche/internal/consensus/replica"
	"veche/internal/sys/relay"
	"veche/raft"
)

// Propose replicates a command and returns what the state machine returned for it on this
// member. It can be called on any member, which forwards the command to the leader. The
// error is one of this package's, or wraps ctx's error: then the command may or may not be
// applied, unless the error also wraps ErrNoLeader, ErrFresh, ErrOverloaded or ErrLogFull.
// command is not kept.
func (h *Host) Propose(ctx context.Context, command []byte) (Result, error) {
	for {
		r := h.ask(ctx, question{command: command})
		if r.Err != ErrOvertaken {
			return resultOf(r), r.Err
		}
	}
}

// Result is the result of a command.
type Result struct {
	Value any        // returned by StateMachine.Apply on this member
	Index raft.Index // of the command's entry
	Term  raft.Term  // of that entry
}

func resultOf(r replica.Result) Result { return Result{Value: r.Value, Index: r.Index, Term: r.Term} }

// Submit is Propose without waiting. It calls done once with the result, from any goroutine,
// possibly before Submit returns. done must return without blocking, and command must not
// change until then.
//
// Commands that one goroutine submits on a member are applied in that order. If one could not
// keep its place, it is not applied, and its error is ErrOvertaken.
func (h *Host) Submit(ctx context.Context, command []byte, done func(Result, error)) {
	if err := ctx.Err(); err != nil {
		done(Result{}, fmt.Errorf("%w: nothing was done", err))
		return
	}
	s := &submission{host: h, ctx: ctx, done: done}
	s.Request = replica.Request{Command: command, Waiter: s}
	posted := make(chan struct{})
	s.stop = context.AfterFunc(ctx, func() {
		<-posted
		h.deliverAndWait(func(in *replica.Inbox) { in.Cancel(h.group, &s.Request) })
		s.Done(replica.Result{Err: ErrUnknown}) // if the loop has not ended it, the applier has it
	})
	if err := h.post(question{}, &s.Request); err != nil {
		s.Done(replica.Result{Err: err})
	}
	close(posted)
}

// submission is a command whose result a function receives.
type submission struct {
	replica.Request
	host  *Host
	ctx   context.Context
	done  func(Result, error)
	stop  func() bool // ends the watch over ctx
	ended atomic.Bool // done has the result
}

// Done passes the first result to the function.
func (s *submission) Done(r replica.Result) {
	if s.ended.Swap(true) {
		return
	}
	r.Err = s.host.withReason(public(r.Err))
	if !s.stop() && r.Err != nil {
		r.Err = fmt.Errorf("%w: %w", r.Err, s.ctx.Err())
	}
	s.done(resultOf(r), r.Err)
}

// Read calls fn with the state machine in a state between the call and the return, which
// includes everything that any member acknowledged before the call. fn must only read, and
// must not keep references to changing state. Read can be called on any member.
//
// With Config.Raft.LeaseReads the leader does not ask the others while its lease holds. If
// the lease ends while fn runs, fn is called again after a round; only the last call
// counts. Config.ReadByRound turns that off.
func (h *Host) Read(ctx context.Context, fn func(StateMachine)) error {
	q := question{read: true, round: h.cfg.ReadByRound}
	for {
		r := h.ask(ctx, q)
		if r.Err != nil {
			return r.Err
		}
		if err := h.viewInTime(ctx, fn); err != nil {
			return err
		}
		if r.Expiry == 0 {
			return nil
		}
		if _, eager := h.clocks.now(); eager < r.Expiry {
			return nil // fn has read the state while no other member could lead
		}
		q.round = true
	}
}

// A Hearer is a StateMachine that receives the notes of ReadNoted while its member leads. It may receive one more than once.
type Hearer interface {
	// Hear gets the notes of one or more reads, joined, and returns the answer for all of them. It must be
	// quick, and must not use the replicated state: it is called beside the other methods.
	Hear(notes string) (answer string)
}

// ReadNoted is Read with a note of at most raft.NoteMax bytes for the leader's Hearer, whose answer fn gets.
// fn sees every entry that was committed before that leader heard the note. It always asks a majority.
// All members must have reached raft.LevelRoom.
func (h *Host) ReadNoted(ctx context.Context, note string, fn func(sm StateMachine, answer string)) error {
	r := h.ask(ctx, question{read: true, round: true, note: note})
	if r.Err != nil {
		return r.Err
	}
	answer, _ := r.Value.(string) // an empty note has none
	return h.viewInTime(ctx, func(sm StateMachine) { fn(sm, answer) })
}

// Backup captures the state with everything that any member acknowledged before the call.
// The capture's base has only the floor of the configuration, since a restored backup is another cluster.
// Backup can be called on any member. Until the capture is dropped, memory is kept for
// everything that changes.
//
// A member without a data directory may have the only copy. If it hears no majority that could elect a leader, it
// captures what it has applied, which may lack the latest commands.
func (h *Host) Backup(ctx context.Context) (*Capture, error) {
	if h.stranded() {
		h.log.Warn("this backup may lack the latest writes, since no leader can be elected without data directories", "group", h.group)
		return h.BackupStale(ctx)
	}
	if err := h.Read(ctx, func(StateMachine) {}); err != nil {
		return nil, err
	}
	return h.capture(ctx, false)
}

// BackupStale is Backup without asking another member. It captures what this one has applied.
func (h *Host) BackupStale(ctx context.Context) (*Capture, error) { return h.capture(ctx, true) }

func (h *Host) capture(ctx context.Context, stale bool) (*Capture, error) {
	if err := lockInTime(ctx, h.machine.TryLock, h.machine.Lock, h.machine.Unlock); err != nil {
		return nil, err
	}
	defer h.machine.Unlock()
	c := h.applier.Backup()
	return &Capture{Base: c.Base, Write: c.Write, Group: c.Group, Stale: stale}, nil
}

// Capture is a captured state. Restore reads what Write writes.
type Capture struct {
	Base raft.Base // the last entry that the state includes
	// Write writes the state. It may be called once, in any goroutine.
	Write func(w io.Writer) error
	Group raft.GroupID // whose state it is
	Stale bool         // it may lack acknowledged commands
}

// Restore restores a state machine from the output of a Capture. It reads in to its end.
func Restore(sm StateMachine, base raft.Base, in io.Reader) error {
	return replica.Restore(machine{sm}, base, in)
}

// Change changes the members. All changes take effect together, by joint consensus if there
// are several. Only the leader can do it. Change returns the index of the entry after which
// the new configuration is the only one. The error is a RefusedError if nothing was
// changed; it names the leader if that is another server. If the error is ErrUnknown, or
// wraps it with ctx's error, the change may or may not take effect: look at
// Status().Config. Before a change of the voters, the members test their disks; see Examine.
func (h *Host) Change(ctx context.Context, changes []raft.Change) (raft.Index, error) {
	return h.ChangeInTerm(ctx, 0, changes)
}

// ChangeInTerm is Change for changes that were planned in a term. They are refused in any other, since
// another leader may have changed the members meanwhile. The term 0 stands for any.
func (h *Host) ChangeInTerm(ctx context.Context, term raft.Term, changes []raft.Change) (raft.Index, error) {
	if err := h.examineFor(ctx, changes); err != nil {
		return 0, err
	}
	r := h.ask(ctx, question{changes: append([]raft.Change{}, changes...), term: term})
	var refused *RefusedError
	if errors.As(r.Err, &refused) && refused.Leader != 0 {
		refused.Name = h.memberName(refused.Leader)
	}
	return r.Index, r.Err
}

// View calls fn with the current state machine of this member, which may be behind the
// leader's, and after a start behind its own past; see Replayed. fn must only read.
func (h *Host) View(fn func(StateMachine)) {
	h.machine.RLock()
	defer h.machine.RUnlock()
	fn(h.cfg.StateMachine)
}

// viewInTime is View, unless ctx ends before a busy state machine can be read.
func (h *Host) viewInTime(ctx context.Context, fn func(StateMachine)) error {
	if err := lockInTime(ctx, h.machine.TryRLock, h.machine.RLock, h.machine.RUnlock); err != nil {
		return err
	}
	defer h.machine.RUnlock()
	fn(h.cfg.StateMachine)
	return nil
}

// lockInTime locks, unless ctx ends before that is possible.
func lockInTime(ctx context.Context, try func() bool, lock, unlock func()) error {
	if try() {
		return nil
	}
	locked := make(chan struct{})
	go func() {
		lock()
		select {
		case locked <- struct{}{}:
		case <-ctx.Done():
			unlock()
		}
	}()
	select {
	case <-locked:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("%w: %w", errBusy, ctx.Err())
	}
}

// question is what a caller asks: a command, unless it is a read or a change.
type question struct {
	command []byte
	read    bool
	round   bool          // for a read: do not rely on the leader's lease
	note    string        // for a read
	changes []raft.Change // not nil for a change of the members
	term    raft.Term     // for a change
}

// ask passes a question to the loop and waits for its result.
func (h *Host) ask(ctx context.Context, q question) replica.Result {
	if err := ctx.Err(); err != nil {
		return replica.Result{Err: fmt.Errorf("%w: nothing was done", err)}
	}
	c := h.calls.Get().(*call)
	c.Request = replica.Request{Command: q.command, Waiter: c, Round: q.round, Note: q.note, Term: q.term}
	if err := h.post(q, &c.Request); err != nil {
		return replica.Result{Err: h.withReason(err)}
	}
	select {
	case r := <-c.done:
		c.Request = replica.Request{}
		h.calls.Put(c)
		r.Err = h.withReason(r.Err)
		return r
	case <-ctx.Done():
	}
	return h.cancelCall(ctx, q, c)
}

// withReason adds to ErrStopped why the Host has stopped by itself.
func (h *Host) withReason(err error) error {
	if err != ErrStopped || h.Err() == nil {
		return err
	}
	relay.Flush(h.log, relay.FlushMax) // the caller may end the process
	return fmt.Errorf("%w: %w", err, h.Err())
}

// post adds a question to the inbox, as the request r.
func (h *Host) post(q question, r *replica.Request) error {
	h.mu.Lock()
	switch {
	case h.closed:
		h.mu.Unlock()
		return ErrStopped
	case !q.read && h.directory.deleted.Load():
		h.mu.Unlock()
		return ErrDeleted
	case h.in.Full():
		h.mu.Unlock()
		return ErrOverloaded
	}
	first := !h.in.AnyRequests()
	switch {
	case q.changes != nil:
		h.in.Change(h.group, r, q.changes)
	case q.read:
		h.in.Read(h.group, r)
	default:
		h.in.Propose(h.group, r)
	}
	h.mu.Unlock()
	if first { // the others share its turn, and so messages and syncs
		runtime.Gosched()
		signal(h.signal)
	}
	return nil
}

// cancelCall cancels a request whose context has ended, and returns what is certain about
// it. c is not reused, since some list may still refer to it.
func (h *Host) cancelCall(ctx context.Context, q question, c *call) replica.Result {
	h.deliverAndWait(func(in *replica.Inbox) { in.Cancel(h.group, &c.Request) })
	r := replica.Result{Err: ErrUnknown} // if the loop has not ended it, the applier has it
	if q.read {
		r.Err = errBusy
	}
	select {
	case r = <-c.done:
	default:
	}
	if r.Err != nil {
		r.Err = fmt.Errorf("%w: %w", r.Err, ctx.Err())
	}
	return r
}

// deliverAndWait adds to the inbox and waits for the end of the turn that takes it. It reports
// whether there was one.
func (h *Host) deliverAndWait(add func(*replica.Inbox)) bool {
	turn := make(chan struct{})
	h.mu.Lock()
	if h.closed {
		h.mu.Unlock()
		return false
	}
	add(&h.in)
	h.turns = append(h.turns, turn)
	h.mu.Unlock()
	signal(h.signal)
	<-turn // the loop closes it, also when it ends
	return true
}

// Transfer transfers leadership to a member, or to the best one if to is 0, and waits until
// another member leads. It fails if this member does not lead, if the target does not take
// over in time, or if ctx ends. It is refused if the target is stuck, or no majority could store its votes.
func (h *Host) Transfer(ctx context.Context, to raft.NodeID) error {
	if h.Status().Role != raft.Leader {
		return errors.New("this member does not lead; send the request to the leader")
	}
	if err := h.checkTransfer(ctx, to); err != nil {
		return err
	}
	if !h.deliverAndWait(func(in *replica.Inbox) { in.Transfer(h.group, to) }) {
		return ErrStopped
	}
	for {
		changed := h.Changed()
		s := h.Status()
		switch {
		case s.Role != raft.Leader && s.Leader != 0 && s.Leader != s.Self:
			if to != 0 && s.Leader != to {
				return fmt.Errorf("%s leads now, not %s", h.memberName(s.Leader), h.memberName(to))
			}
			return nil
		case s.Role == raft.Leader && s.Transferee == 0:
			if to == 0 {
				return fmt.Errorf("the other members did not take over; %s still leads", h.memberName(s.Self))
			}
			return fmt.Errorf("%s did not take over; %s still leads", h.memberName(to), h.memberName(s.Self))
		}
		select {
		case <-changed:
		case <-h.done:
			return ErrStopped
		case <-ctx.Done():
			return fmt.Errorf("wait for another leader: %w", ctx.Err())
		}
	}
}

// Status returns the state of the Host. It never waits for the loop or the disk. Confirmed is
// judged during the call, since this process may have been suspended.
func (h *Host) Status() Status {
	s := h.latest()
	s.Applied = raft.Index(h.applied.Load())
	s.Replaying = s.Applied < h.replay.committed
	s.Repeats, s.Loading = h.repeats.Load(), h.loading.Load()
	s.Err = h.Err()
	s.Confirmed = s.Confirmed && s.Err == nil && h.stillConfirmed(&s)
	return s
}

// Brief returns a few fields of Status, and copies no others.
func (h *Host) Brief() Brief {
	b := *h.brief.Load()
	b.Replaying = h.replaying()
	if h.Err() != nil {
		b.Leader = 0
	}
	return b
}

// Now returns the current time on the clock of Status.
func (h *Host) Now() raft.Time { return h.now() }

// Changed returns a channel that is closed when the role, the leader, the term, the target
// of a transfer, NoRoom, Fault, Err, or the Verdict's Relieved, Away or Returning differs from the current one.
// Call it before Status, so that no change between the calls is missed.
func (h *Host) Changed() <-chan struct{} {
	h.statusMu.Lock()
	defer h.statusMu.Unlock()
	return h.changed
}

// Done returns a channel that is closed when the Host has stopped, by Stop or with the
// error that Err returns.
func (h *Host) Done() <-chan struct{} { return h.done }

// Err returns why the Host has stopped by itself and what to do, or nil.
func (h *Host) Err() error {
	if err := h.failure.Load(); err != nil {
		return *err
	}
	return nil
}

// Stop stops the Host and waits for its goroutines. If this member leads, it first
// transfers leadership and waits for the new leader, at most an election timeout and while
// ctx allows. Requests that are still pending end with ErrStopped or ErrUnknown. Stop
// returns Err().
func (h *Host) Stop(ctx context.Context) error {
	if s := h.Status(); s.Role == raft.Leader && len(s.Config.Voters)+len(s.Config.Outgoing) > 1 && !h.stopping() {
		handover, cancel := context.WithTimeout(ctx, time.Duration(max(h.cfg.Raft.WithDefaults().ElectionMax, h.Status().ElectionMax)))
		if err := h.Transfer(handover, 0); err != nil {
			h.log.Warn("stopped without transferring leadership", "group", h.group, "err", err)
		}
		cancel()
	}
	h.stopOnce.Do(func() { close(h.stop) })
	<-h.done
	return h.Err()
}
