package engine

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"veche/host"
	"veche/internal/consensus/replica"
	"veche/internal/service"
	"veche/internal/state/store"
	"veche/internal/state/values"
	"veche/raft"
	"veche/wal"
)

// budget is the size of the large values that stay in memory.
const budget = 2000

// A site has two members on one power supply. A cut copies their disks, while no operation can begin. The
// members continue on the originals until they are stopped, and the next life has the copies.
type site struct {
	t             *testing.T
	members       [2]*member
	snapshotBytes int
	began         time.Time

	mu        sync.Mutex // guards: the following, and the members' phases and copies
	random    *rand.Rand
	aimed     phase
	countdown int     // operations of that phase before the cut
	cut       []phase // those at the cut; nil before it
}

type member struct {
	site     *site
	id       raft.NodeID
	logDisk  *wal.MemFS
	disk     *vfs.MemFS
	logCopy  *wal.MemFS
	diskCopy *vfs.MemFS
	phases   map[phase]bool
	files    sync.Map // the phase that has made each file

	log      *wal.Log
	engine   *Engine
	host     *host.Host
	receiver atomic.Pointer[host.Receiver]
}

func newSite(t *testing.T, seed uint64) *site {
	s := &site{t: t, began: time.Now(), random: rand.New(rand.NewPCG(seed, 0))}
	for i := range s.members {
		s.members[i] = &member{site: s, id: raft.NodeID(i + 1), logDisk: wal.NewMemFS(), disk: vfs.NewCrashableMem()}
		check(s.members[i].disk.MkdirAll("data", 0o700))
		check(must(s.members[i].disk.OpenDir("")).Sync())
	}
	return s
}

func (s *site) fatalf(format string, args ...any) {
	s.t.Helper()
	s.stop()
	s.t.Fatalf(format, args...)
}

// insist calls f until it succeeds, for a minute.
func (s *site) insist(f func() error) error {
	for until := time.Now().Add(time.Minute); ; <-time.After(20 * time.Millisecond) {
		if err := f(); err == nil || time.Now().After(until) {
			return err
		}
	}
}

// found starts both members for the first time, and waits until the voter knows their levels.
func (s *site) found(plain bool) {
	s.start(s.members[0], plain)
	s.start(s.members[1], plain)
	err := s.insist(func() error {
		if c := s.members[0].host.Status().Config; len(c.Members) == 0 || len(c.Below(raft.LevelFloor)) > 0 {
			return fmt.Errorf("the configuration is %+v", c)
		}
		return s.members[1].host.Read(s.t.Context(), func(host.StateMachine) {})
	})
	if err != nil {
		s.fatalf("the cluster is not founded: %v", err)
	}
}

// start starts a member on its disks, and waits for the replay of its log.
func (s *site) start(m *member, plain bool) {
	m.phases = map[phase]bool{}
	defer m.enter(inRecovery)()
	m.logDisk.Fail = func(wal.Op, string, int64) error { m.operate(); return nil }
	var err error
	if m.log, err = wal.Open(m.logDisk, "data", wal.Identity{Member: m.id, Name: "n"}, wal.Options{SegmentBytes: 32 << 10, Random: rand.Uint64}); err != nil {
		s.fatalf("the log of member %d: %v", m.id, err)
	}
	sm := machine{Machine: service.NewMachine(), m: m}
	if !plain {
		if m.engine, err = Open(testConfig(memberFS{errorfs.Wrap(lockingFS{m.disk, s}, errorfs.InjectorFunc(m.inject)), m})); err != nil {
			s.fatalf("the values of member %d: %v", m.id, err)
		}
		sm.disk = values.New(spilling{m.engine, m}, budget, func(err error) { s.t.Errorf("the values of member %d: %v", m.id, err) })
		service.KeepOnDisk(sm.Machine, sm.disk)
	}
	initial := raft.Configuration{Members: []raft.Member{{ID: 1, Name: "a", PeerAddr: "a"}, {ID: 2, Name: "b", PeerAddr: "b"}}, Voters: []raft.NodeID{1}}
	m.host, err = host.Start(host.Config{
		Raft: raft.Config{Self: m.id, Initial: initial, Found: m.id == 1, TrailBytes: 1 << 10},
		Log:  m.log, StateMachine: sm, SnapshotBytes: s.snapshotBytes, Clock: func() time.Duration { return time.Since(s.began) },
		Network: func(r host.Receiver) (host.Network, error) { m.receiver.Store(&r); return m, nil },
	})
	if err != nil {
		s.fatalf("member %d: %v", m.id, err)
	}
	select {
	case <-m.host.Replayed():
	case <-m.host.Done():
	}
}

func (s *site) stop() {
	for _, m := range s.members {
		m.stop()
	}
}

func (m *member) stop() {
	var errs []error
	if m.host != nil {
		errs = append(errs, m.host.Stop(context.Background()))
	}
	if m.engine != nil {
		errs = append(errs, m.engine.Close())
	}
	if m.log != nil {
		errs = append(errs, m.log.Close())
	}
	if err := errors.Join(errs...); err != nil {
		m.site.t.Errorf("member %d: %v", m.id, err)
	}
	m.host, m.engine, m.log = nil, nil, nil
}

// aim lets the power fail after some operations of a phase.
func (s *site) aim(p phase, operations int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.aimed, s.countdown = p, operations
}

func (s *site) isCut() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.cut != nil
}

// operate is called before each operation on a file, with the phase that has made the file if that matters.
func (m *member) operate(phases ...phase) {
	s := m.site
	s.mu.Lock()
	defer s.mu.Unlock()
	for p, active := range m.phases {
		if active {
			phases = append(phases, p)
		}
	}
	if phases = append(phases, anyPhase); s.cut == nil && slices.Contains(phases, s.aimed) {
		if s.countdown--; s.countdown < 0 {
			s.copyDisks(phases)
		}
	}
}

func (s *site) copyDisks(phases []phase) {
	s.cut = phases
	random := s.random
	for _, m := range s.members {
		kept := []int{0, 0, 30, 70, 100}[random.IntN(5)]
		m.logCopy = m.logDisk.Clone()
		m.logCopy.Crash(func(int) bool { return random.IntN(100) < kept })
		m.diskCopy = m.disk.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: []int{0, 0, 30, 70, 100}[random.IntN(5)], RNG: random})
	}
}

// cutAndStop cuts the power unless that has happened, and returns the phases at the cut.
func (s *site) cutAndStop() []phase {
	s.mu.Lock()
	if s.cut == nil {
		s.copyDisks([]phase{anyPhase})
	}
	s.mu.Unlock()
	s.stop()
	for _, m := range s.members {
		m.logDisk, m.disk = m.logCopy, m.diskCopy
	}
	phases := s.cut
	s.cut, s.aimed = nil, ""
	return phases
}

// enter begins a phase, and returns the function that ends it.
func (m *member) enter(p phase) func() {
	m.set(p, true)
	return func() { m.set(p, false) }
}

func (m *member) set(p phase, active bool) {
	m.site.mu.Lock()
	defer m.site.mu.Unlock()
	m.phases[p] = active
}

func (m *member) inject(op errorfs.Op) error {
	if p, found := m.files.Load(op.Path); found && changes(op) {
		m.operate(p.(phase))
	} else if op.Kind.ReadOrWrite() == errorfs.OpIsWrite {
		m.operate()
	}
	return nil
}

// lockingFS allows no cut during MemFS.Lock, which takes a read lock twice and so would deadlock with CrashClone.
type lockingFS struct {
	vfs.FS
	site *site
}

func (f lockingFS) Lock(name string) (io.Closer, error) {
	f.site.mu.Lock()
	defer f.site.mu.Unlock()
	return f.FS.Lock(name)
}

// A member is its own host.Network.

func (m *member) Send(ms []raft.Message) {
	if to := m.site.members[2-m.id].receiver.Load(); to != nil {
		(*to).Receive(ms)
	}
}
func (m *member) SetPeer(raft.NodeID, string) {}
func (m *member) RemovePeer(raft.NodeID)      {}
func (m *member) SetCluster(raft.ClusterID)   {}
func (m *member) Close() error                { m.receiver.Store(nil); return nil }

// The following types only tell a member its phases.

type memberFS struct {
	vfs.FS
	m *member
}

func (f memberFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if p := map[vfs.DiskWriteCategory]phase{"pebble-memtable-flush": inFlush, rewriteCategory: inRewrite}[category]; p != "" {
		f.m.files.Store(name, p)
	} else {
		f.m.files.Delete(name)
	}
	return f.FS.Create(name, category)
}

type spilling struct {
	*Engine
	m *member
}

func (e spilling) Put(id store.ValueID, value []byte) error {
	if !e.InUse() {
		defer e.m.enter(inFirstSpill)()
	}
	return e.Engine.Put(id, value)
}

type machine struct {
	*service.Machine
	m    *member
	disk *values.Disk // nil in a plain life
}

func (sm machine) Annex() replica.Annex {
	if sm.disk == nil {
		return sm.Machine.Annex()
	}
	return annex{sm.disk, sm.m}
}

// Restore begins a migration if it moves values to disk. The next checkpoint ends that.
func (sm machine) Restore(r io.Reader) error {
	state := must(io.ReadAll(r))
	if st, err := store.Restore(bytes.NewReader(state)); err == nil && sm.disk != nil && st.LargeSize() > budget {
		sm.m.set(inMigration, true)
	}
	return sm.Machine.Restore(bytes.NewReader(state))
}

type annex struct {
	*values.Disk
	m *member
}

func (a annex) Checkpoint(floor raft.Level) func(io.Writer) error {
	write := a.Disk.Checkpoint(floor)
	if floor < raft.LevelFloor || !a.InUse() {
		return write
	}
	return func(w io.Writer) error {
		defer a.m.enter(inCheckpoint)()
		defer a.m.set(inMigration, false)
		return write(w)
	}
}

func (a annex) Collect(ctx context.Context, state io.Reader) error {
	defer a.m.enter(inCollection)()
	return a.Disk.Collect(ctx, state)
}

func (a annex) Lacking(state io.Reader, own replica.Outgoing) (replica.Borrower, error) {
	b, err := a.Disk.Lacking(state, own)
	if b == nil || b.Size() == 0 {
		return b, err
	}
	return borrower{b, a.m.enter(inFetch)}, err
}

type borrower struct {
	replica.Borrower
	end func()
}

func (b borrower) Finish() error {
	defer b.end()
	return b.Borrower.Finish()
}
