package sim

import (
	"veche/internal/consensus/replica"
	"veche/internal/state/store"
	"veche/raft"
)

// OpKind is the kind of a client's operation.
type OpKind uint8

// Kinds of operations. Swap writes only if the key still has the value that the client saw
// last, and returns whether it did.
const (
	OpGet OpKind = iota + 1
	OpPut
	OpSwap
	OpDelete
	OpLocal // a read of one node's own state, which may be old, and is not part of a history
)

// OutcomeKind is what a client knows of its operation in the end.
type OutcomeKind uint8

// Outcomes of operations.
const (
	OpPending OutcomeKind = iota
	OpDone                // it was executed
	OpRefused             // it was not executed, and never will be
	OpUnknown             // it may have been executed, or may still be
)

// Op is one operation of the history. Values are numbers of the operations that
// wrote them, so that every write writes something new; 0 is a missing key.
type Op struct {
	ID      uint64
	Client  int
	Node    int // the node that received it, from 0
	Kind    OpKind
	Key     uint32
	Old     uint64 // Swap: the expected value
	Call    raft.Time
	Return  raft.Time // when the client received the result or gave up
	Outcome OutcomeKind
	Value   uint64     // Get: the result
	Swapped bool       // Swap: whether it wrote
	Index   raft.Index // its entry in the log, or for a read the entry that it waited for
	Leased  bool       // Get: served by lease
	Applied int        // how often the replicated state machine has applied it
	Took    raft.Time  // when the first server applied it
	Down    bool       // Refused: the node was not running
	Adrift  bool       // a majority was lost for good, so that the outcome is unknown
	floor   raft.Index // the highest index that was acknowledged before Call
	run     uint32     // of the node's process that received it
}

// client does one operation after another, or keeps several under way, which may be
// executed in any order.
type client struct {
	rand    Rand
	pending int  // operations without a result yet
	planned bool // its next turn is planned
	node    int  // that received its last operation
	seen    [keysHot]uint64
}

// workload is all clients, and the history they make.
type workload struct {
	clients []client
	ops     []Op // Op n has ID n; ops[0] is unused
	pause   raft.Duration
	patient raft.Duration
	several int        // operations that a client keeps under way
	acked   raft.Index // the highest index that was acknowledged
	life    uint32     // how often the cluster was recovered, after which clients begin with new keys
	reads   int        // percentage of reads
	stopped bool
	done    uint64
	unknown uint64
	refused uint64
	leased  uint64 // reads that were served by lease
	expired uint64 // such reads whose lease had ended, so that they were repeated
}

// key returns the current key of a slot: the set of hot keys changes every keyLife.
func (w *World) key(slot int) uint32 {
	return w.load.life<<20 + uint32(int64(w.now)/int64(keyLife))*keysHot + uint32(slot)
}

func keyBytes(key uint32) []byte {
	return []byte{'k', byte(key >> 24), byte(key >> 16), byte(key >> 8), byte(key)}
}

func valueBytes(id uint64) []byte {
	var b [8]byte
	putUint64(b[:], id)
	return b[:]
}

// command encodes a writing operation: its number, then the store's command.
func (o *Op) command(s *spill) []byte {
	b := append(make([]byte, 0, 64), valueBytes(o.ID)...)
	switch o.Kind {
	case OpPut:
		return store.EncodePut(b, &store.Put{Key: keyBytes(o.Key), Value: s.value(o.ID)})
	case OpDelete:
		return store.EncodeDeleteRange(b, &store.DeleteRange{Key: keyBytes(o.Key)})
	default:
		is := store.Compare{Key: keyBytes(o.Key), Target: store.CompareValue, Value: s.value(o.Old)}
		if o.Old == 0 {
			is = store.Compare{Key: keyBytes(o.Key), Target: store.CompareVersion}
		}
		return store.EncodeTxn(b, &store.Txn{Compares: []store.Compare{is},
			Then: []store.Op{{Put: &store.Put{Key: keyBytes(o.Key), Value: s.value(o.ID)}}}})
	}
}

// clientTurn is a client's turn: it starts as many operations as are missing.
func (w *World) clientTurn(c int) {
	k := &w.load.clients[c]
	k.planned = false
	for range w.load.several - k.pending {
		if w.load.stopped || !w.startOp(c) {
			return
		}
	}
}

// startOp sends a random operation to some node that is up. It reports whether there was
// one; otherwise the client tries again later.
func (w *World) startOp(c int) bool {
	k := &w.load.clients[c]
	r := &k.rand
	again := w.now + raft.Time(r.Between(int64(w.load.pause)/2, int64(w.load.pause)*3/2))
	node := w.pick(r)
	if c%2 == 1 && k.pending > 0 {
		node = k.node // every other client uses one node at a time
	}
	for i := 0; i < len(w.nodes) && !(w.nodes[node].up && w.in(node)); i++ {
		node = (node + 1) % len(w.nodes)
	}
	if n := &w.nodes[node]; !n.up || n.paused {
		w.planAct(c, again)
		return false
	}
	k.node = node
	slot := r.Intn(keysHot)
	o := Op{ID: uint64(len(w.load.ops)), Client: c, Node: node, Key: w.key(slot), Call: w.now, floor: w.load.acked, run: w.nodes[node].run}
	switch dice := r.Intn(100); {
	case dice < w.load.reads:
		o.Kind = OpGet
	case dice < w.load.reads+8:
		o.Kind = OpDelete
	case dice < w.load.reads+(100-w.load.reads)*2/3:
		o.Kind = OpSwap
		if o.Old = k.seen[slot]; o.Old != 0 && w.load.ops[o.Old].Key != o.Key {
			o.Old = 0
		}
	default:
		o.Kind = OpPut
	}
	w.submit(o)
	w.at(w.now+raft.Time(w.load.patient), event{kind: evExpire, n: o.ID})
	return true
}

// planAct plans a client's next turn, unless one is planned.
func (w *World) planAct(c int, at raft.Time) {
	if k := &w.load.clients[c]; !k.planned {
		k.planned = true
		w.at(at, event{kind: evClient, n: uint64(c)})
	}
}

// submit adds an operation to the history and sends it to its node.
func (w *World) submit(o Op) {
	w.load.ops = append(w.load.ops, o)
	w.load.clients[o.Client].pending++
	w.record(&Record{Kind: RecordRequest, Node: raft.NodeID(o.Node + 1), A: uint64(o.Client), B: o.ID, Note: opNames[o.Kind]})
	if o.Kind == OpGet {
		w.request(o.Node, o.ID, nil)
	} else {
		w.request(o.Node, o.ID, o.command(&w.spill))
	}
}

var opNames = [...]string{OpGet: "get", OpPut: "put", OpSwap: "swap", OpDelete: "delete", OpLocal: "local"}

// answered handles the result of a request.
func (w *World) answered(node int, id uint64, res replica.Result) {
	o := &w.load.ops[id]
	if o.run != w.nodes[node].run {
		return // the result of a process that has ended
	}
	if o.Outcome != OpPending {
		w.witness.must(o.Outcome == OpUnknown, RequestEndsOnce, func() string {
			return name(node) + " ends operation " + num(id) + " a second time"
		})
		return // the client gave up before
	}
	switch {
	case res.Err == nil && res.Expiry != 0 && w.eagerNow(node) >= res.Expiry:
		w.load.expired++
		w.repeatRead(o, node)
	case res.Err == nil:
		w.finished(o, node, res)
	case res.Err == replica.ErrUnknown || res.Err == replica.ErrStopped:
		w.end(o, OpUnknown)
	default:
		w.end(o, OpRefused)
	}
}

// repeatRead repeats a read whose lease had ended when its client looked, this time with a
// round of heartbeats.
func (w *World) repeatRead(o *Op, node int) {
	n := &w.nodes[node]
	r := &replica.Request{Round: true, Waiter: &waiter{w, node, o.ID}}
	n.requests[o.ID] = r
	n.loop.Read(group, r)
	w.turnLater(node)
}

// finished checks and records an operation that was executed.
func (w *World) finished(o *Op, node int, res replica.Result) {
	o.Index = res.Index
	c := &w.load.clients[o.Client]
	if o.Kind == OpGet {
		w.witness.must(res.Index >= o.floor && w.witness.knows(node, o.floor), ReadIsFresh, func() string {
			return name(node) + " serves read " + num(o.ID) + " at entry " + num(uint64(res.Index)) + " without entry " + num(uint64(o.floor)) + ", which was acknowledged before it began"
		})
		if res.Expiry != 0 {
			w.load.leased++
			o.Leased = true
		}
		o.Value = w.get(node, o.Key)
		c.seen[o.Key%keysHot] = o.Value
	} else {
		w.witness.must(res.Index > o.floor, OrderIsReal, func() string {
			return name(node) + " puts write " + num(o.ID) + " at entry " + num(uint64(res.Index)) + ", but entry " + num(uint64(o.floor)) + " was acknowledged before it began"
		})
		w.witness.must(res.Index <= w.witness.commit(), AppliedOnce, func() string {
			return name(node) + " acknowledges entry " + num(uint64(res.Index)) + ", which is not committed"
		})
		r, _ := res.Value.(store.Result)
		o.Swapped = r.Kind == store.KindTxn && r.Txn.Succeeded
		if o.Kind == OpPut || o.Swapped {
			c.seen[o.Key%keysHot] = o.ID
		} else {
			c.seen[o.Key%keysHot] = 0
		}
	}
	w.load.acked = max(w.load.acked, res.Index)
	w.end(o, OpDone)
}

// get returns the number that a node has at a key, or 0 if there is none.
func (w *World) get(node int, key uint32) uint64 {
	v, found := w.nodes[node].machine.value(keyBytes(key))
	if weather && found && w.spill.on {
		w.checkValue(node, v)
	}
	if len(v) < 8 {
		return 0
	}
	return getUint64(v)
}

// end sets the outcome of an operation. The client continues after a pause.
func (w *World) end(o *Op, how OutcomeKind) {
	o.Outcome, o.Return = how, w.now
	switch how {
	case OpDone:
		w.load.done++
	case OpRefused:
		w.load.refused++
	default:
		w.load.unknown++
	}
	w.record(&Record{Kind: RecordAnswer, Node: raft.NodeID(o.Node + 1), A: uint64(o.Client), B: o.ID, Index: o.Index, Note: outcomeNames[how]})
	c := &w.load.clients[o.Client]
	c.pending--
	if weather && !w.load.stopped && !c.planned && c.pending <= w.load.several/2 {
		w.planAct(o.Client, w.now+raft.Time(c.rand.Between(int64(w.load.pause)/2, int64(w.load.pause)*3/2)))
	}
}

// pendingOps returns the operations without an outcome.
func (w *World) pendingOps() (all []*Op) {
	for id := range w.load.ops {
		if o := &w.load.ops[id]; id > 0 && o.Outcome == OpPending {
			all = append(all, o)
		}
	}
	return all
}

var outcomeNames = [...]string{OpPending: "waiting", OpDone: "done", OpRefused: "refused", OpUnknown: "unknown"}

// audit checks, after everything has settled, how often each command was applied.
func (w *World) audit() {
	for i := range w.load.ops {
		o := &w.load.ops[i]
		if o.ID == 0 || o.Kind == OpGet || o.Adrift {
			continue
		}
		switch o.Outcome {
		case OpDone:
			w.witness.must(o.Applied == 1, AppliedOnce, func() string {
				return "command " + num(o.ID) + " was acknowledged and applied " + num(uint64(o.Applied)) + " times"
			})
		case OpRefused:
			w.witness.must(o.Applied == 0, RefusedIsRefused, func() string {
				return "command " + num(o.ID) + " was refused and applied " + num(uint64(o.Applied)) + " times"
			})
		default:
			w.witness.must(o.Applied <= 1, AppliedOnce, func() string {
				return "command " + num(o.ID) + " was applied " + num(uint64(o.Applied)) + " times"
			})
		}
	}
}

func putUint64(b []byte, v uint64) {
	for i := range 8 {
		b[i] = byte(v >> (8 * i))
	}
}

func getUint64(b []byte) (v uint64) {
	for i := range 8 {
		v |= uint64(b[i]) << (8 * i)
	}
	return v
}
