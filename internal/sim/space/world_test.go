package space

import (
	"container/heap"
	"fmt"
	"math/rand/v2"

	"veche/raft"
	"veche/wal"
)

// A world is one seed.
type world struct {
	rand     *rand.Rand
	now      raft.Time
	events   events
	seq      int
	machines []*machine
	initial  raft.Configuration
	arrives  map[[2]raft.NodeID]raft.Time // of the last message on a link
	count    map[string]int               // of what has occurred
	keys     int

	results map[raft.Index]string // of the entries; nil if they are not compared
	mayLose bool                  // some value may be damaged on all members

	logMemory [3]int // the members take these in turn as LogMemoryBytes
}

// A failure is the panic that ends a seed.
type failure string

func emptyWorld(seed uint64, count map[string]int) *world {
	return &world{rand: rand.New(rand.NewPCG(seed, 0)), now: 1, arrives: map[[2]raft.NodeID]raft.Time{}, count: count,
		logMemory: [3]int{1, 0, 4 << 10}}
}

// add adds a founder.
func (w *world) add(m *machine) {
	w.machines = append(w.machines, m)
	w.initial.Members, w.initial.Voters = append(w.initial.Members, raft.Member{ID: m.id}), append(w.initial.Voters, m.id)
}

func newWorld(seed uint64, count map[string]int) *world {
	w := emptyWorld(seed, count)
	volumes := [][]int64{{160}, {160, 160, 161}, {160, 300, 1000}, {200, 600}}[w.rand.IntN(4)]
	memories := [][]int64{{20, 40, 80}, {400}}[w.rand.IntN(2)]
	for i := range []int{1, 2, 3, 3, 3, 5}[w.rand.IntN(6)] {
		w.add(&machine{id: raft.NodeID(i + 1), files: wal.NewMemFS(), volume: pick(w, volumes) << 20, memory: pick(w, memories) << 20,
			setting: pick(w, []int64{0, 0, 0, 100 << 20})})
	}
	for _, m := range w.machines {
		w.start(m)
	}
	return w
}

func pick[T any](w *world, from []T) T { return from[w.rand.IntN(len(from))] }

func (w *world) failf(format string, args ...any) {
	text := fmt.Sprintf("at %d ms: ", w.now/raft.Time(raft.Millisecond)) + fmt.Sprintf(format, args...)
	for _, m := range w.machines {
		text += fmt.Sprintf("\n  member %d: volume %d, other files %d, %+v", m.id, m.volume, m.foreign, m.measure())
		if p := m.member; p != nil {
			st := p.group.Core().Status()
			text += fmt.Sprintf("\n    leader %d, snapshot %d, applied %d, last %d, log %d; %+v\n    %+v\n    %+v",
				st.Leader, st.Snapshot, p.group.Applier().Index(), st.LastIndex, st.LogBytes*scale, p.group.Rooms()[m.id], p.rules.Usage, p.rules.Limits)
		}
	}
	panic(failure(text))
}

func (w *world) check(err error) {
	if err != nil {
		w.failf("%v", err)
	}
}

// checkLimits is called after each step of a member.
func (w *world) checkLimits(m *member) {
	if over := m.used() + m.foreign - m.volume; over > 0 {
		w.failf("member %d exceeds its disk by %d bytes", m.id, over)
	}
	if m.rules.Usage.Resident > m.memory/8*9 {
		w.failf("member %d exceeds its memory", m.id)
	}
}

func (w *world) note(m *member, e raft.Event) {
	switch e.Kind {
	case raft.EventFault:
		w.failf("member %d halts: %s", m.id, m.group.Core().Fault())
	case raft.EventSpoiled:
		w.noteSkip(e.Index)
		m.after(w.latency(), func() { w.check(m.log.Sync()); m.kill(); w.start(m.machine) })
	case raft.EventBecameLeader:
		w.count["leader"]++
	case raft.EventTransferStarted:
		if m.group.NoRoom() {
			w.count["leader without room"]++
		}
	}
}

// latency returns how long a message or a step of a worker takes.
func (w *world) latency() raft.Duration {
	if w.rand.IntN(300) == 0 {
		return raft.Duration(w.rand.Int64N(int64(100 * raft.Millisecond)))
	}
	return raft.Duration(w.rand.Int64N(int64(2 * raft.Millisecond)))
}

// send delivers the messages of a link in order.
func (w *world) send(m *raft.Message) {
	data, link := raft.AppendMessage(nil, m), [2]raft.NodeID{m.From, m.To}
	if m.Chunk != nil {
		w.count["bytes sent"] += len(m.Chunk.Data)
	}
	w.arrives[link] = max(w.arrives[link], w.now+raft.Time(w.latency()))
	w.after(raft.Duration(w.arrives[link]-w.now), func() {
		if to := w.machines[link[1]-1].member; to != nil {
			in := make([]raft.Message, 1)
			w.check(raft.DecodeMessage(data, &in[0]))
			to.loop.Receive(in)
			to.turn()
		}
	})
}

func (w *world) after(d raft.Duration, do func()) {
	w.seq++
	heap.Push(&w.events, event{w.now + raft.Time(max(d, 0)), w.seq, do})
}

// run runs for a time or until done, which may be nil, is true. It reports whether that is so.
func (w *world) run(d raft.Duration, done func() bool) bool {
	end := w.now + raft.Time(d)
	for len(w.events) > 0 && w.events[0].at <= end {
		if done != nil && done() {
			return true
		}
		e := heap.Pop(&w.events).(event)
		w.now = e.at
		e.do()
	}
	w.now = end
	return false
}

type event struct {
	at  raft.Time
	seq int
	do  func()
}

type events []event

func (q events) Len() int { return len(q) }
func (q events) Less(i, j int) bool {
	return q[i].at < q[j].at || q[i].at == q[j].at && q[i].seq < q[j].seq
}
func (q events) Swap(i, j int) { q[i], q[j] = q[j], q[i] }
func (q *events) Push(e any)   { *q = append(*q, e.(event)) }

func (q *events) Pop() any {
	last := (*q)[len(*q)-1]
	*q = (*q)[:len(*q)-1]
	return last
}
