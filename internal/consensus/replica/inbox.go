package replica

import "veche/raft"

// Inbox collects what has happened since the last turn. In a server the goroutines fill one
// inbox while the Loop empties another; see Loop.Take.
type Inbox struct {
	messages []raft.Message
	bytes    int    // of the entries in messages
	dropped  uint64 // messages dropped because the inbox was full; never reset

	persisted   []groupSeq
	applied     []*ApplyBatch
	snapshotted []snapshotted
	kept        []*SnapshotWork
	downs       []peerDown
	transfers   []transferAsked
	secessions  []raft.GroupID
	requests    []groupRequest
	cancels     []groupRequest
	mended      []raft.Message
	damaged     []raft.GroupID
}

type groupSeq struct {
	group raft.GroupID
	seq   raft.Seq
}

type snapshotted struct {
	group raft.GroupID
	index raft.Index // 0 if it could not be saved
	size  int
}

type peerDown struct {
	peer raft.NodeID
	boot raft.Boot
	died bool
}

type transferAsked struct {
	group raft.GroupID
	to    raft.NodeID
}

type groupRequest struct {
	group   raft.GroupID
	request *Request
	read    bool
	changes []raft.Change // not nil for a change of the members
}

// Receive notes messages from peers. It keeps the elements, but not the slice. It drops the
// messages for which there is no room.
func (b *Inbox) Receive(ms []raft.Message) {
	for k := range ms {
		size := messageBytes(&ms[k])
		if len(b.messages) >= inboxMessagesMax || b.bytes+size > inboxBytesMax && len(b.messages) > 0 {
			b.dropped++
			continue
		}
		b.messages = append(b.messages, ms[k])
		b.bytes += size
	}
}

// Persisted notes that all records of the group up to seq are durable.
func (b *Inbox) Persisted(group raft.GroupID, seq raft.Seq) {
	b.persisted = append(b.persisted, groupSeq{group, seq})
}

// Applied notes that a batch was applied. The batches of a group must be noted in order.
func (b *Inbox) Applied(a *ApplyBatch) { b.applied = append(b.applied, a) }

// AnyApplied reports whether batches were applied since the last turn.
func (b *Inbox) AnyApplied() bool { return len(b.applied) > 0 }

// Kept notes that the Keeper has finished an operation.
func (b *Inbox) Kept(w *SnapshotWork) { b.kept = append(b.kept, w) }

// Snapshotted notes that the snapshot of a Capture at index is durable, or with an index of
// 0 that it could not be saved. size is that of its data, for GroupConfig.SnapshotBytesMin.
func (b *Inbox) Snapshotted(group raft.GroupID, index raft.Index, size int) {
	b.snapshotted = append(b.snapshotted, snapshotted{group, index, size})
}

// PeerDown notes that all connections with that boot of a peer have closed, or that its
// process is known to have died.
func (b *Inbox) PeerDown(peer raft.NodeID, boot raft.Boot, died bool) {
	if len(b.downs) < inboxMessagesMax {
		b.downs = append(b.downs, peerDown{peer, boot, died})
	}
}

// Full reports whether so many requests wait for a turn that further ones must fail with
// ErrOverloaded.
func (b *Inbox) Full() bool { return len(b.requests) >= inboxRequestsMax }

// AnyRequests reports whether requests wait for a turn.
func (b *Inbox) AnyRequests() bool { return len(b.requests) > 0 }

// Propose accepts a command. Its Waiter gets the result once the command is applied or
// definitely refused. That may take forever; callers with a deadline use Cancel.
func (b *Inbox) Propose(group raft.GroupID, r *Request) {
	b.requests = append(b.requests, groupRequest{group: group, request: r})
}

// Read accepts a linearizable read. Its Waiter gets the result once this member has applied
// everything that was committed before the read began; the caller may then read the state
// machine. See Result.Expiry for reads that rely on a lease. The result may take forever;
// see Cancel.
func (b *Inbox) Read(group raft.GroupID, r *Request) {
	b.requests = append(b.requests, groupRequest{group: group, request: r, read: true})
}

// Change accepts changes of the members, which take effect together. Its Waiter gets the
// result once the last entry they need is committed. The error is a RefusedError, or
// ErrUnknown: then look at the configuration.
func (b *Inbox) Change(group raft.GroupID, r *Request, changes []raft.Change) {
	b.requests = append(b.requests, groupRequest{group: group, request: r, changes: append([]raft.Change{}, changes...)})
}

// Cancel ends a pending request: with ErrNoLeader or ErrFresh if it was never sent to a
// leader and there is none, with the reason of its latest refusal, or with ErrUnknown. It
// does nothing if the request has ended, or is about to be ended by the Applier.
func (b *Inbox) Cancel(group raft.GroupID, r *Request) {
	b.cancels = append(b.cancels, groupRequest{group: group, request: r})
}

// Transfer asks this member, if it leads, to transfer leadership to a member, or to the
// best one if to is 0.
func (b *Inbox) Transfer(group raft.GroupID, to raft.NodeID) {
	b.transfers = append(b.transfers, transferAsked{group, to})
}

// Secede makes this member the only one; see raft.InputSecede.
func (b *Inbox) Secede(group raft.GroupID) { b.secessions = append(b.secessions, group) }

func messageBytes(m *raft.Message) int {
	n := len(m.ReadIndex.Note) + len(m.ReadIndexReply.Answer)
	for k := range m.Append.Entries {
		n += len(m.Append.Entries[k].Data)
	}
	for k := range m.Propose.Entries {
		n += len(m.Propose.Entries[k].Data)
	}
	if m.Annex != nil {
		n += len(m.Annex.Request)
	}
	if m.Value != nil {
		n += len(m.Value.ID) + len(m.Value.Data)
	}
	if m.Chunk != nil {
		n += len(m.Chunk.Data)
	}
	return n
}

// empty removes everything and keeps the memory.
func (b *Inbox) empty() {
	clear(b.messages)
	clear(b.requests)
	clear(b.cancels)
	clear(b.applied)
	clear(b.kept)
	b.messages, b.bytes = b.messages[:0], 0
	b.persisted, b.applied, b.snapshotted = b.persisted[:0], b.applied[:0], b.snapshotted[:0]
	clear(b.mended)
	b.kept, b.mended, b.damaged = b.kept[:0], b.mended[:0], b.damaged[:0]
	b.downs, b.transfers, b.secessions = b.downs[:0], b.transfers[:0], b.secessions[:0]
	b.requests, b.cancels = b.requests[:0], b.cancels[:0]
}
