package space

import (
	"cmp"
	"context"
	"io"
	"strings"

	"veche/internal/consensus/capacity"
	"veche/internal/consensus/replica"
	"veche/internal/state/store"
	"veche/internal/state/values"
	"veche/raft"
	"veche/wal"
)

const (
	group = 1
	dir   = "/data"

	collectEvery = 250 * raft.Millisecond
)

// A machine outlives its member's process. Its sizes are those that the rules see.
type machine struct {
	id                      raft.NodeID
	volume, memory, setting int64
	foreign, reserve        int64 // the files of other programs, and the member's reserve
	budget                  int64 // of large values in memory, unscaled; 0 if it follows from the memory
	lean                    bool
	scrubEvery              raft.Duration
	waived                  raft.Index // the latest entry that its member has given up
	files                   *wal.MemFS
	engine                  engine
	member                  *member // nil while it is down
}

// engine counts the bytes of its values. Like a real one, it knows whether damage has ever taken a value away.
type engine struct {
	values.Memory
	bytes   int64
	damaged bool
}

func (e *engine) damage(id store.ValueID, remove bool) bool {
	hit := e.Damage(id, remove)
	e.damaged = e.damaged || hit && remove
	return hit
}

// These make it a values.Medium that has no files.
func (e *engine) WasDamaged() bool    { return e.damaged }
func (e *engine) Faults() uint64      { return 0 }
func (e *engine) BeginScrub()         {}
func (e *engine) EndScrub() bool      { return false }
func (e *engine) DropSetAside() error { return nil }

func (e *engine) Put(id store.ValueID, value []byte) error {
	if _, err := e.Get(id); err != nil {
		e.bytes += int64(len(id) + len(value))
	}
	return e.Memory.Put(id, value)
}

func (e *engine) Drop(id store.ValueID) error {
	e.bytes -= int64(len(id) + id.Size())
	return e.Memory.Drop(id)
}

func (e *engine) crash() {
	e.Crash()
	e.bytes = 0
	_ = e.IDs(func(id store.ValueID) error { e.bytes += int64(len(id) + id.Size()); return nil })
}

func (m *machine) used() int64 { return (m.files.Used() + m.engine.bytes) * scale }

func (m *machine) measure() (v capacity.Volume) {
	names, _ := m.files.List(dir)
	for _, name := range names {
		size, _ := m.files.Length(dir + "/" + name)
		switch size *= scale; {
		case strings.HasSuffix(name, ".snap"):
			v.Temporary, v.Snapshot = v.Temporary+v.Snapshot, size
		case strings.HasSuffix(name, ".wal"):
			v.Log += size
		default:
			v.Temporary += size
		}
	}
	v.Values, v.Free = m.engine.bytes*scale, m.volume-m.foreign-m.used()
	v.Lean = m.lean
	return v
}

// fetched returns what has arrived of a snapshot.
func (m *machine) fetched() (bytes int64) {
	names, _ := m.files.List(dir)
	for _, name := range names {
		if size, _ := m.files.Length(dir + "/" + name); strings.HasSuffix(name, ".part") {
			bytes += size * scale
		}
	}
	return bytes
}

func (m *machine) divide(available int64) capacity.DiskShares {
	return capacity.Volume{Free: available, Lean: m.lean}.Shares(logMax)
}

// A member is a process. It does in turn what packages host and service do side by side.
type member struct {
	*machine
	w       *world
	stopped bool

	log     *wal.Log
	loop    *replica.Loop
	group   *replica.Group
	keeper  *replica.Keeper
	effects replica.Effects
	turning bool
	wakeAt  raft.Time
	busy    [3]raft.Time // until when the log, the applier and the keeper have work

	disk     *values.Disk
	store    *store.Store
	rules    capacity.Member
	renewing bool
	mending  mending
}

func (w *world) start(on *machine) {
	m := &member{machine: on, w: w, loop: replica.NewLoop()}
	m.rules = capacity.Member{Setting: on.setting, Memory: on.memory, MemoryNow: on.memory, LogMax: logMax, RequestMax: requestMax}
	segment := on.divide(on.volume).Segment / scale
	var err error
	m.log, err = wal.Open(on.files, dir, wal.Identity{Member: on.id, Name: on.id.String()}, wal.Options{SegmentBytes: segment, Random: func() uint64 { return w.rand.Uint64() | 1 }})
	w.check(err)
	m.disk = values.New(&on.engine, cmp.Or(on.budget, on.memory/8/scale), w.check)
	m.disk.ScrubEvery(on.scrubEvery)
	m.disk.SpareFrom(m.spare)
	m.mending.repairer = m.disk.NewRepairer()
	m.store, m.keeper = m.disk.NewStore(), replica.NewKeeper(m.log)
	m.keeper.Annex = m.disk
	m.rules.Measure(on.measure(), w.now)
	restored := m.log.Restored(group)
	var snapshot io.Reader
	if restored.Snapshot.Index > 0 {
		snapshot, err = m.log.OpenSnapshot(group, restored.Snapshot.Index)
		w.check(err)
	}
	m.group, err = m.loop.Add(replica.GroupConfig{SnapshotBytes: logMax / 8 * 3 / scale, ChunkBytes: 4 << 10,
		LogMemoryBytes: w.logMemory[on.id%3], Annex: m.disk, Footprint: m, Raft: raft.Config{
			Group: group, Self: on.id, Boot: m.log.Boot(), LastBoot: m.log.LastBoot(),
			Incarnation: m.log.Incarnation(), Initial: w.initial.Clone(),
			Found: len(w.machines) == 1, QuickStart: true, Heartbeat: 50 * raft.Millisecond, Seed: w.rand.Uint64(),
			MaxLogBytes: logMax / scale, MaxAppendBytes: (1 << 20) / scale, MakesRoom: store.MakesRoom,
			Needs: func(command []byte) raft.Level { level, _ := store.Level(command); return raft.Level(level) },
		}}, restored, snapshot, m, w.now)
	w.check(err)
	on.member = m
	m.turn()
	m.mendAt(w.now)
	m.every(100*raft.Millisecond, m.keep)
	m.every(collectEvery, m.collect)
}

func (m *member) kill() {
	m.stopped, m.member = true, nil
	m.files.Kill()
	m.engine.crash()
}

func (m *member) after(d raft.Duration, do func()) {
	m.w.after(d, func() {
		if !m.stopped {
			do()
			m.wakeRepairer()
			m.w.checkLimits(m)
		}
	})
}

func (m *member) every(d raft.Duration, do func()) { m.after(d, func() { do(); m.every(d, do) }) }

// queue has one of the member's workers do something after its earlier work.
func (m *member) queue(worker int, do func()) {
	m.busy[worker] = max(m.busy[worker], m.w.now) + raft.Time(m.w.latency())
	m.after(raft.Duration(m.busy[worker]-m.w.now), func() { do(); m.turn() })
}

func (m *member) turn() {
	if !m.turning {
		m.turning = true
		m.after(0, m.takeTurn)
	}
}

func (m *member) takeTurn() {
	m.turning = false
	e := &m.effects
	m.loop.Turn(m.w.now, 0, e)
	if n := len(e.Records); n > 0 {
		m.w.check(m.log.Append(e.Records))
		m.wrote()
		seq := e.Records[n-1].Write.Seq
		m.queue(0, func() { m.w.check(m.log.Sync()); m.loop.Persisted(group, seq); m.w.check(m.log.Prepare()) })
	}
	for k := range e.Send {
		m.w.send(&e.Send[k])
	}
	for _, b := range e.Apply {
		m.queue(1, func() { m.mending.batches = append(m.mending.batches, b); m.applyBatches() })
	}
	if len(e.Values) > 0 {
		m.mending.received = append(m.mending.received, e.Values...)
		m.mendAt(m.w.now + raft.Time(m.w.latency()))
	}
	for _, work := range e.Snapshots {
		m.queue(2, func() { m.writeSnapshot(func() { m.keeper.Do(work) }); m.loop.Kept(work) })
	}
	for _, event := range e.Events {
		m.w.note(m, event)
	}
	finish(e.Done)
	if wake := e.Wake; wake != raft.Never && (m.wakeAt <= m.w.now || wake < m.wakeAt) {
		m.wakeAt = wake
		m.after(raft.Duration(wake-m.w.now), m.turn)
	}
}

func finish(done []replica.Completion) {
	for _, d := range done {
		d.Request.Waiter.Done(d.Result)
	}
}

// applyBatch reports whether it has applied all of a batch.
func (m *member) applyBatch(b *replica.ApplyBatch) bool {
	var out replica.Applied
	applier := m.group.Applier()
	was := applier.Paused()
	if b.Restore == nil {
		err := applier.Apply(b, &out)
		if err == replica.ErrBlocked {
			m.w.count["blocked entry"]++
			finish(out.Done)
			return false
		}
		m.w.check(err)
	} else {
		file, err := m.log.OpenSnapshot(group, b.Restore.Index)
		m.w.check(err)
		m.w.check(applier.Restore(b, file, &out))
	}
	switch paused := applier.Paused(); {
	case was == 0 && paused != 0:
		m.w.count["pause"]++
	case was != 0 && paused == 0 && b.Restore != nil:
		m.w.count["return by snapshot"]++
	case was != 0 && paused == 0:
		m.w.count["return by log"]++
	}
	m.loop.Applied(b)
	if c := out.Capture; c != nil {
		m.after(10*m.w.latency(), func() {
			index := c.Base.Index
			m.writeSnapshot(func() {
				if c.Save(m.log) != nil {
					index = 0
				}
			})
			m.loop.Snapshotted(group, index, 0)
			m.turn()
		})
	}
	finish(out.Done)
	return true
}

// writeSnapshot calls a function that saves or receives a snapshot. As in package reserve, its writes fail
// before they take the last of the reserve.
func (m *member) writeSnapshot(write func()) {
	last := m.divide(m.volume-m.foreign).Reserve / 2
	if m.lean { // the file leaves as much as it takes
		last = min(max((m.measure().Free+m.fetched())/2, 1<<20), 4<<20)
	}
	m.files.SetSpace(max((m.volume-m.foreign-last)/scale-m.engine.bytes, 1))
	write()
	m.files.SetSpace(0)
	m.wrote()
}

// wrote measures the volume if a write has needed the reserve, as package reserve has a member do.
func (m *member) wrote() {
	if m.used()+m.foreign+m.reserve > m.volume {
		m.rules.Measure(m.measure(), m.w.now)
	}
}

func (m *member) collect() {
	m.disk.Review(int64(collectEvery / raft.Millisecond))
	if file, _ := m.log.OpenOldestSnapshot(group); file != nil && m.disk.Untidy() {
		state, err := replica.StateIn(file)
		m.w.check(err)
		m.w.check(m.disk.Collect(context.Background(), state))
	}
}

// The member is its own replica.StateMachine.

func (m *member) Apply(e replica.Entry) any {
	if blockage := m.disk.Waived(e.Index); blockage != nil {
		return blockage
	}
	apply := m.store.Replay
	if e.Asked {
		apply = m.store.Apply
	}
	res := apply(e.Data)
	if blockage := m.disk.Blockage(e.Index, res.Err); blockage != nil {
		m.restartAfterWaiver(e.Index)
		return blockage
	}
	m.disk.Applied()
	m.w.noteResult(m, e, &res)
	m.noteUsage()
	return res
}

func (m *member) Snapshot() func(io.Writer) error { return m.disk.Snapshot() }
func (m *member) Digest() uint64                  { return m.store.Digest() }

func (m *member) Restore(r io.Reader) (err error) {
	if m.store, err = m.disk.Restore(r); err == nil {
		m.noteUsage()
		m.rules.Measure(m.measure(), m.w.now)
	}
	return err
}
