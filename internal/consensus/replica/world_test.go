package replica

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/cespare/xxhash/v2"

	"veche/raft"
	"veche/wal"
)

// tally is a state machine that lists the applied commands in order.
type tally struct {
	list   []string
	summed int // of list, in sum
	sum    uint64
	faulty string // a command that is applied as another one
}

func (t *tally) Apply(e Entry) any {
	if t.list = append(t.list, string(e.Data)); string(e.Data) == t.faulty && t.faulty != "" {
		t.list[len(t.list)-1] = "other"
	}
	return len(t.list)
}

func (t *tally) Digest() uint64 {
	for ; t.summed < len(t.list); t.summed++ {
		t.sum = xxhash.Sum64(append(binary.LittleEndian.AppendUint64(nil, t.sum), t.list[t.summed]...))
	}
	return t.sum
}

func (t *tally) Snapshot() func(io.Writer) error {
	list := slices.Clone(t.list)
	return func(w io.Writer) error {
		for _, s := range list {
			if _, err := w.Write(append(binary.AppendUvarint(nil, uint64(len(s))), s...)); err != nil {
				return err
			}
		}
		return nil
	}
}

func (t *tally) Restore(r io.Reader) error {
	*t = tally{}
	b, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	for len(b) > 0 {
		n, k := binary.Uvarint(b)
		if k <= 0 || n > uint64(len(b)-k) {
			return errors.New("the tally is damaged")
		}
		t.list = append(t.list, string(b[k:k+int(n)]))
		b = b[k+int(n):]
	}
	return nil
}

// written returns what a capture writes.
func written(t testing.TB, c *Capture) []byte {
	t.Helper()
	var b bytes.Buffer
	if err := c.Write(&b); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func (t *tally) times(command string) int {
	n := 0
	for _, s := range t.list {
		if s == command {
			n++
		}
	}
	return n
}

// world is a cluster of Loops in virtual time.
type world struct {
	t       *testing.T
	now     raft.Time
	hurry   raft.Time // by how much the eager clocks are ahead
	nodes   []*node   // nodes[k] is member k+1
	mail    []letter
	rng     *rand.Rand
	initial raft.Configuration
	tweak   func(*GroupConfig)
	// drop, if not nil, reports whether a message is lost.
	drop func(*raft.Message) bool
	// copies, if not nil, returns how many times a message arrives.
	copies func(*raft.Message) int
	delay  func(*raft.Message) raft.Duration
	// kept, if not nil, is called with each work that a Keeper has finished.
	kept   func(*node, *SnapshotWork)
	events []raft.Event
}

type letter struct {
	at raft.Time
	m  raft.Message
}

// node is one member's process and disk.
type node struct {
	id        raft.NodeID
	loop      *Loop
	group     *Group
	sm        *tally
	out       Effects
	wake      raft.Time
	up        bool
	boot      raft.Boot
	disk      raft.Restored
	fs        *wal.MemFS // for snapshot files only, unless logged is set
	logged    bool       // the log has the records too
	log       *wal.Log
	keeper    *Keeper
	lazy      bool // the Applier does nothing
	saving    bool // a snapshot takes long to save
	captures  []*Capture
	unapplied []*ApplyBatch
	snapshots []*SnapshotWork
	stuck     bool // the disk does not confirm
	unsynced  []wal.Record
}

// answer is the Waiter of tests.
type answer struct {
	Request
	ends []Result
}

func (a *answer) Done(r Result) { a.ends = append(a.ends, r) }

func newWorld(t *testing.T, n int, tweak func(*GroupConfig)) *world {
	w := &world{t: t, now: 1, rng: rand.New(rand.NewPCG(1, 2)), tweak: tweak}
	for k := range n {
		id := raft.NodeID(k + 1)
		w.initial.Members = append(w.initial.Members, raft.Member{ID: id, Name: string(rune('a' + k)), PeerAddr: string(rune('a' + k))})
		w.initial.Voters = append(w.initial.Voters, id)
		w.nodes = append(w.nodes, &node{id: id, fs: wal.NewMemFS()})
	}
	for k := range w.nodes {
		w.boot(w.nodes[k])
	}
	return w
}

func (w *world) boot(n *node) {
	w.t.Helper()
	n.boot++
	n.sm, n.loop, n.up = &tally{}, NewLoop(), true
	n.unapplied, n.unsynced, n.wake = nil, nil, w.now
	cfg := GroupConfig{Raft: raft.Config{Group: 1, Self: n.id, Boot: n.boot, LastBoot: n.boot - 1, Incarnation: raft.Incarnation(100 + n.id),
		Initial: w.initial, Found: len(w.initial.Voters) == 1, Seed: uint64(n.id)*1000 + uint64(n.boot)}}
	if w.tweak != nil {
		w.tweak(&cfg)
	}
	n.logged = cfg.LogMemoryBytes != 0
	disk := n.disk
	disk.Entries = slices.Clone(disk.Entries)
	n.fs.Kill()
	log, err := wal.Open(n.fs, "data", wal.Identity{Member: n.id, Name: "x"}, wal.Options{SegmentBytes: 4096, Random: func() uint64 { return 7 }})
	if err != nil {
		w.t.Fatal(err)
	}
	n.log, n.keeper, n.snapshots = log, NewKeeper(log), nil
	var snapshot io.Reader
	if disk.Snapshot.Index > 0 {
		if snapshot, err = log.OpenSnapshot(1, disk.Snapshot.Index); err != nil {
			w.t.Fatal(err)
		}
	}
	g, err := n.loop.Add(cfg, disk, snapshot, n.sm, w.now)
	if err != nil {
		w.t.Fatal(err)
	}
	n.group = g
}

// crash stops a process, and reports its closed connections to the others.
func (w *world) crash(n *node) {
	n.up = false
	for _, o := range w.nodes {
		if o.up {
			o.loop.PeerDown(n.id, n.boot, true)
			o.wake = w.now
		}
	}
}

// save writes a record to the disk.
func (n *node) save(r wal.Record) {
	d, wr := &n.disk, r.Write
	if wr.HardChanged {
		d.Hard = wr.Hard
	}
	if d.Commit = max(d.Commit, wr.Commit); d.Hard.Standing == raft.Damaged {
		d.Commit = wr.Commit
	}
	if len(wr.Entries) > 0 {
		keep := wr.Entries[0].Index - 1 - d.Cut.Index
		d.Entries = append(slices.Clone(d.Entries[:keep]), wr.Entries...)
	}
	if wr.Snapshot != nil {
		d.Snapshot = *wr.Snapshot
	}
	if wr.Cut != nil && wr.Cut.Index == 0 {
		d.Cut = *wr.Cut
	} else if wr.Cut != nil {
		at := int(wr.Cut.Index - d.Cut.Index)
		if at > len(d.Entries) || d.Entries[at-1].Term != wr.Cut.Term {
			at = len(d.Entries) // another log: all of it goes
		}
		d.Entries = slices.Clone(d.Entries[at:])
		d.Cut = *wr.Cut
	}
}

// turn lets a node process what has arrived.
func (w *world) turn(n *node) {
	n.loop.Turn(w.now, w.now+w.hurry, &n.out)
	n.wake = n.out.Wake
	w.events = append(w.events, n.out.Events...)
	for _, m := range n.out.Send {
		w.post(m)
	}
	n.unsynced = append(n.unsynced, n.out.Records...)
	n.unapplied = append(n.unapplied, n.out.Apply...)
	for _, c := range n.out.Done {
		c.Request.Waiter.Done(c.Result)
	}
	n.snapshots = append(n.snapshots, n.out.Snapshots...)
	w.sync(n)
	w.apply(n)
	w.keep(n)
}

// keep lets a node's Keeper do its work.
func (w *world) keep(n *node) {
	for _, k := range n.snapshots {
		n.keeper.Do(k)
		if w.kept != nil {
			w.kept(n, k)
		}
		n.loop.Kept(k)
		n.wake = w.now
	}
	n.snapshots = n.snapshots[:0]
}

func (w *world) sync(n *node) {
	if n.stuck || len(n.unsynced) == 0 {
		return
	}
	for _, r := range n.unsynced {
		n.save(r)
	}
	if n.logged {
		if err := errors.Join(n.log.Append(n.unsynced), n.log.Sync()); err != nil {
			w.t.Fatal(err)
		}
	}
	n.loop.Persisted(1, n.unsynced[len(n.unsynced)-1].Write.Seq)
	n.unsynced, n.wake = nil, w.now
}

func (w *world) apply(n *node) {
	var done Applied
	for len(n.unapplied) > 0 && !n.lazy {
		b := n.unapplied[0]
		n.unapplied = n.unapplied[1:]
		if err := n.carryOut(b, &done); err != nil {
			w.t.Fatalf("member %d: %v", n.id, err)
		}
		for _, c := range done.Done {
			c.Request.Waiter.Done(c.Result)
		}
		n.loop.Applied(b)
		if b.Restore != nil {
			n.wake = w.now
		}
		if c := done.Capture; c != nil {
			n.captures = append(n.captures, c)
		}
		w.save(n)
		if n.loop.Blocked() {
			n.wake = w.now
		}
	}
}

// save saves a node's capture.
func (w *world) save(n *node) {
	for len(n.captures) > 0 && !n.saving {
		c := n.captures[0]
		n.captures = n.captures[1:]
		err := c.Save(n.log)
		switch {
		case err == nil:
			n.loop.Snapshotted(1, c.Base.Index, 0)
		case n.fs.Fail != nil && errors.Is(err, wal.ErrNoSpace):
			n.loop.Snapshotted(1, 0, 0)
		default:
			w.t.Fatal(err)
		}
		n.wake = w.now
	}
}

// carryOut applies a batch, or restores from the file that it names.
func (n *node) carryOut(b *ApplyBatch, done *Applied) error {
	if b.Restore == nil {
		return n.group.Applier().Apply(b, done)
	}
	file, err := n.log.OpenSnapshot(1, b.Restore.Index)
	if err != nil {
		return err
	}
	defer file.Close()
	return n.group.Applier().Restore(b, file, done)
}

func (w *world) post(m raft.Message) {
	if w.drop != nil && w.drop(&m) {
		return
	}
	copies := 1
	if w.copies != nil {
		copies = w.copies(&m)
	}
	for range copies {
		d := raft.Millisecond
		if w.delay != nil {
			d = w.delay(&m)
		}
		w.mail = append(w.mail, letter{w.now + raft.Time(d), m})
	}
}

// run lets time pass until cond holds, and reports whether it did within d.
func (w *world) run(d raft.Duration, cond func() bool) bool {
	end := w.now + raft.Time(d)
	for {
		if cond != nil && cond() {
			return true
		}
		next := raft.Never
		for _, n := range w.nodes {
			if n.up {
				next = min(next, n.wake)
			}
		}
		for k := range w.mail {
			next = min(next, w.mail[k].at)
		}
		if next > end {
			w.now = end
			return cond == nil
		}
		w.now = max(w.now, next)
		w.deliver()
		for _, n := range w.nodes {
			if n.up && n.wake <= w.now {
				w.turn(n)
			}
		}
	}
}

func (w *world) deliver() {
	keep := w.mail[:0]
	for _, l := range w.mail {
		if l.at > w.now {
			keep = append(keep, l)
			continue
		}
		if n := w.nodes[l.m.To-1]; n.up {
			n.loop.Receive([]raft.Message{l.m})
			n.wake = w.now
		}
	}
	w.mail = keep
}

// leader returns the node that leads the latest term, or nil.
func (w *world) leader() *node {
	var best *node
	for _, n := range w.nodes {
		if n.up && n.group.role == raft.Leader && (best == nil || n.group.term > best.group.term) {
			best = n
		}
	}
	return best
}

// elect waits until there is a leader that all others know.
func (w *world) elect() *node {
	w.t.Helper()
	if !w.run(10*raft.Second, func() bool {
		l := w.leader()
		for _, n := range w.nodes {
			if n.up && (l == nil || n.group.leader != l.id) {
				return false
			}
		}
		return true
	}) {
		w.t.Fatal("no leader was elected in 10 s")
	}
	return w.leader()
}

func (w *world) follower() *node {
	w.t.Helper()
	l := w.elect()
	for _, n := range w.nodes {
		if n.up && n != l {
			return n
		}
	}
	w.t.Fatal("there is no follower")
	return nil
}

func (w *world) propose(n *node, command string) *answer {
	a := &answer{Request: Request{Command: []byte(command)}}
	a.Waiter = a
	n.loop.Propose(1, &a.Request)
	n.wake = w.now
	return a
}

func (w *world) read(n *node) *answer {
	a := &answer{}
	a.Waiter = a
	n.loop.Read(1, &a.Request)
	n.wake = w.now
	return a
}

// end waits for the result of a request.
func (w *world) end(a *answer) Result {
	w.t.Helper()
	if !w.run(20*raft.Second, func() bool { return len(a.ends) > 0 }) {
		w.t.Fatal("the request did not end in 20 s")
	}
	return a.ends[0]
}

// agree waits until all nodes have applied the same entries, and compares them.
func (w *world) agree() {
	w.t.Helper()
	if !w.run(30*raft.Second, func() bool {
		l := w.leader()
		for _, n := range w.nodes {
			if n.up && (l == nil || n.group.applier.Index() != l.group.core.Status().LastIndex) {
				return false
			}
		}
		return true
	}) {
		for _, n := range w.nodes {
			s := n.group.core.Status()
			w.t.Logf("member %d: up %v role %d term %d leader %d last %d commit %d persisted %d applied %d cut %d snapshot %d fault %q peers %+v",
				n.id, n.up, s.Role, s.Term, s.Leader, s.LastIndex, s.Commit, s.Persisted, n.group.applier.Index(), s.Cut, s.Snapshot, s.Fault, s.Peers)
		}
		w.t.Fatal("the members did not catch up in 30 s")
	}
	l := w.leader()
	for _, n := range w.nodes {
		if n.up && n.group.applier.Hash() != l.group.applier.Hash() {
			w.t.Fatalf("members %d and %d differ at index %d:\n%q\n%q", n.id, l.id, l.group.applier.Index(), n.sm.list, l.sm.list)
		}
	}
}

// once fails unless every member has applied the command exactly once.
func (w *world) once(command string) {
	w.t.Helper()
	w.agree()
	for _, n := range w.nodes {
		if n.up && n.sm.times(command) != 1 {
			w.t.Fatalf("member %d applied %q %d times", n.id, command, n.sm.times(command))
		}
	}
}

// try is a command that was proposed during faults.
type try struct {
	command string
	a       *answer
	by      *node
	boot    raft.Boot
}

// reckon fails unless each command ended once, and was applied as often as its result says,
// and those of a process in their order.
func (w *world) reckon(tries []try) {
	w.t.Helper()
	list := w.leader().sm
	last := map[stamp]int{} // where the latest command of each process is in the list
	for _, y := range tries {
		from := stamp{member: y.by.id, boot: y.boot}
		if at := slices.Index(list.list, y.command); at >= 0 {
			if at < last[from] {
				w.t.Fatalf("%q was applied before an earlier command of its process", y.command)
			}
			last[from] = at
		}
		times := list.times(y.command)
		switch {
		case len(y.a.ends) > 1:
			w.t.Fatalf("%q ended %d times", y.command, len(y.a.ends))
		case len(y.a.ends) == 0 && y.boot == y.by.boot:
			w.t.Fatalf("%q did not end", y.command)
		case len(y.a.ends) == 0 || errors.Is(y.a.ends[0].Err, ErrUnknown):
			if times > 1 {
				w.t.Fatalf("%q was applied %d times", y.command, times)
			}
		case y.a.ends[0].Err == nil && times != 1, y.a.ends[0].Err != nil && times != 0:
			w.t.Fatalf("%q ended with %v and was applied %d times", y.command, y.a.ends[0].Err, times)
		}
	}
}

func sumOf(b []byte) uint32 { return crc32.Checksum(b, castagnoli) }
