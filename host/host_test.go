package host

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cespare/xxhash/v2"
	"go.uber.org/goleak"

	"veche/raft"
	"veche/wal"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// tally is a state machine that lists the applied commands in order.
type tally struct {
	list   []string
	sum    uint64 // of list
	faulty string // a command that is applied as another one
}

func (t *tally) Apply(e Entry) any {
	command := string(e.Data)
	if command == t.faulty && t.faulty != "" {
		command = "other"
	}
	t.list = append(t.list, command)
	t.sum = xxhash.Sum64String(fmt.Sprint(t.sum, command))
	return len(t.list)
}

func (t *tally) Digest() uint64 { return t.sum }

func (t *tally) Snapshot() func(io.Writer) error {
	list := slices.Clone(t.list)
	return func(w io.Writer) error { return json.NewEncoder(w).Encode(list) }
}

func (t *tally) Restore(r io.Reader) error {
	*t = tally{}
	var list []string
	err := json.NewDecoder(r).Decode(&list)
	for _, command := range list {
		t.Apply(Entry{Data: []byte(command)})
	}
	return err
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

// times returns how often a Host has applied a command.
func times(h *Host, command string) int {
	n := 0
	h.View(func(sm StateMachine) { n = sm.(*tally).times(command) })
	return n
}

// Goal: Hosts elect a leader, replicate, and read on any member. Method: three of them with
// logs in memory.
func TestHost_ProposesAndReadsThroughAnyMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := timeLimit(t)
		v := newTown(t, 3, nil)
		v.startAll()
		for k, s := range v.seats {
			command := fmt.Sprint("x", k)
			r, err := s.h.Propose(ctx, []byte(command))
			if err != nil || r.Value != k+1 || r.Index == 0 || r.Term == 0 {
				t.Fatalf("member %d: %+v, %v", s.id, r, err)
			}
			for _, o := range v.seats {
				n := 0
				if err := o.h.Read(ctx, func(sm StateMachine) { n = sm.(*tally).times(command) }); err != nil || n != 1 {
					t.Fatalf("member %d reads %d of %q, %v", o.id, n, command, err)
				}
			}
		}
		s := v.seats[0].h.Status()
		if s.Applied == 0 || s.Boot != 1 || s.Incarnation == 0 || s.Syncs == 0 || s.Err != nil {
			t.Fatalf("%+v", s)
		}
	})
}

// Goal: requests that arrive together share a turn, and so messages and syncs. Method: on one
// processor, many goroutines propose at once, and the turns are counted.
func TestHost_RequestsShareATurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
		ctx := timeLimit(t)
		v := newTown(t, 1, nil)
		v.startAll()
		h := v.leader(ctx).h
		const requests = 200
		before := h.counters.turns.Load()
		var all sync.WaitGroup
		for k := range requests {
			all.Go(func() {
				if _, err := h.Propose(ctx, fmt.Append(nil, k)); err != nil {
					t.Error(err)
				}
			})
		}
		all.Wait()
		if turns := h.counters.turns.Load() - before; turns > requests/4 {
			t.Errorf("%d requests took %d turns", requests, turns)
		}
	})
}

// Goal: commands in flight when the leader crashes are applied exactly once. Method: many
// callers at all members, the leader stopped meanwhile.
func TestHost_LeaderDiesUnderLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := timeLimit(t)
		v := newTown(t, 3, nil)
		v.startAll()
		l := v.leader(ctx)
		const callers, each = 8, 40
		var wg sync.WaitGroup
		var acked atomic.Int64
		for c := range callers {
			for _, s := range v.seats {
				if s == l || c == 0 {
					continue
				}
				h := s.h
				wg.Go(func() {
					for k := range each {
						if _, err := h.Propose(ctx, fmt.Appendf(nil, "%d.%d.%d", s.id, c, k)); err != nil {
							t.Errorf("member %d: %v", s.id, err)
						}
						acked.Add(1)
					}
				})
			}
		}
		for acked.Load() < callers*each/2 {
			if _, err := l.h.Propose(ctx, []byte("from the leader")); err != nil {
				t.Error(err)
			}
		}
		v.stop(l)
		wg.Wait()
		n := v.leader(ctx)
		if err := n.h.Read(ctx, func(StateMachine) {}); err != nil {
			t.Fatal(err)
		}
		for c := 1; c < callers; c++ {
			for _, s := range v.seats {
				for k := range each {
					if command := fmt.Sprintf("%d.%d.%d", s.id, c, k); s != l && times(n.h, command) != 1 {
						t.Errorf("%s was applied %d times", command, times(n.h, command))
					}
				}
			}
		}
	})
}

// Goal: a Host that stops first transfers leadership, and the next leader accepts commands
// at once. Method: stop the leader, and look at the terms.
func TestHost_StopHandsOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := timeLimit(t)
		v := newTown(t, 3, func(c *Config) { c.Raft.NoFastDetection = true }) // only a transfer can be fast
		v.startAll()
		l := v.leader(ctx)
		if _, err := l.h.Propose(ctx, []byte("x")); err != nil {
			t.Fatal(err)
		}
		term := l.h.Status().Term
		if err := l.h.Stop(ctx); err != nil {
			t.Fatal(err)
		}
		if s := l.h.Status(); s.Role == raft.Leader || s.Leader == l.id || s.Leader == 0 || s.Term != term+1 {
			t.Fatalf("role %d, leader %d, term %d after %d", s.Role, s.Leader, s.Term, term)
		}
		_ = l.log.Close()
		l.h = nil
		if _, err := v.leader(ctx).h.Propose(ctx, []byte("y")); err != nil {
			t.Fatal(err)
		}
	})
}

// Goal: Transfer makes the named member lead, and fails at one that does not lead.
func TestHost_TransferNamesTheNextLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := timeLimit(t)
		v := newTown(t, 3, nil)
		v.startAll()
		f := v.follower(ctx)
		if err := f.h.Transfer(ctx, 0); err == nil {
			t.Fatal("a follower handed over")
		}
		if err := v.leader(ctx).h.Transfer(ctx, f.id); err != nil {
			t.Fatal(err)
		}
		if l := v.leader(ctx); l != f {
			t.Fatalf("member %d leads, want %d", l.id, f.id)
		}
		if err := f.h.Transfer(ctx, 99); err == nil {
			t.Fatal("a stranger took over")
		}
		other := v.seats[f.id%3]
		v.w.setCut(other.id, true)
		if err := f.h.Transfer(ctx, other.id); err == nil || ctx.Err() != nil {
			t.Fatalf("a member that hears nothing took over, or was waited for without end: %v", err)
		}
	})
}

// Goal: without a majority a request ends within its deadline, with ErrNoLeader.
func TestHost_WithoutAMajorityRequestsEndInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newTown(t, 3, nil)
		v.startAll()
		f := v.follower(timeLimit(t))
		for _, s := range v.seats {
			if s != f {
				v.stop(s)
			}
		}
		for f.h.Status().Leader != 0 {
			changed := f.h.Changed()
			if f.h.Status().Leader == 0 {
				break
			}
			<-changed
		}
		ctx, cancel := context.WithTimeout(context.Background(), 50*time.Millisecond)
		defer cancel()
		start := time.Now()
		if _, err := f.h.Propose(ctx, []byte("x")); !errors.Is(err, ErrNoLeader) || !errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("propose: %v", err)
		}
		if took := time.Since(start); took > 2*time.Second {
			t.Errorf("it took %v", took)
		}
		ctx2, cancel2 := context.WithTimeout(context.Background(), 50*time.Millisecond)
		defer cancel2()
		if err := f.h.Read(ctx2, func(StateMachine) {}); !errors.Is(err, ErrNoLeader) {
			t.Fatalf("read: %v", err)
		}
		f.h.View(func(StateMachine) {})
	})
}

// Goal: a failed sync stops the Host with the error, and no request is acknowledged after
// it. Method: a single voter whose disk fails on demand.
func TestHost_FailedSyncIsFinal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := timeLimit(t)
		var broken atomic.Bool
		v := newTown(t, 1, nil)
		fs := wal.NewMemFS()
		fs.Fail = func(op wal.Op, _ string, _ int64) error {
			if broken.Load() && op == wal.OpSync {
				return wal.ErrIO
			}
			return nil
		}
		v.seats[0].fs = fs
		v.startAll()
		h := v.seats[0].h
		if _, err := h.Propose(ctx, []byte("x")); err != nil {
			t.Fatal(err)
		}
		broken.Store(true)
		if _, err := h.Propose(ctx, []byte("y")); !errors.Is(err, ErrUnknown) && !errors.Is(err, ErrStopped) {
			t.Fatalf("propose: %v", err) // stopped: a write of the core's own came first
		}
		<-h.Done()
		if err := h.Err(); !errors.Is(err, wal.ErrIO) || !errors.Is(h.Status().Err, wal.ErrIO) {
			t.Fatalf("err: %v", err)
		}
		if _, err := h.Propose(ctx, []byte("z")); !errors.Is(err, ErrStopped) {
			t.Fatalf("propose afterwards: %v", err)
		}
		if n := times(h, "y"); n != 0 {
			t.Fatal("a command was applied that is not durable")
		}
	})
}

// Goal: the log does not try to allocate a segment on a full disk after every write. What
// fits into the current segment is acknowledged, and the next segment is tried now and
// then. Method: a disk without room for a second segment, many commands, and the attempts
// counted.
func TestHost_FullDiskIsLeftInPeace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := timeLimit(t)
		var attempts atomic.Int64
		v := newTown(t, 1, nil)
		fs := wal.NewMemFS()
		fs.Fail = func(op wal.Op, name string, _ int64) error {
			if op == wal.OpWrite && strings.HasSuffix(name, "2.wal.tmp") {
				attempts.Add(1)
				return wal.ErrNoSpace
			}
			return nil
		}
		v.seats[0].fs = fs
		began := time.Now()
		v.startAll()
		for k := range 200 {
			if _, err := v.seats[0].h.Propose(ctx, fmt.Append(nil, "x", k)); err != nil {
				t.Fatal(err)
			}
		}
		synctest.Wait()
		v.stop(v.seats[0])
		if n, allowed := attempts.Load(), 1+int64(time.Since(began)/time.Duration(prepareRest)); n == 0 || n > allowed {
			t.Fatalf("the next segment was tried for %d times, allowed are 1 to %d", n, allowed)
		}
	})
}

// Goal: a restart keeps what was acknowledged, in the snapshot and in the log. Method:
// small snapshots, many commands, all Hosts stopped and started.
func TestHost_RestartKeepsWhatWasAcknowledged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := timeLimit(t)
		v := newTown(t, 3, func(c *Config) { c.SnapshotBytes = 4000 })
		v.startAll()
		const n = 300
		for k := range n {
			if _, err := v.seats[k%3].h.Propose(ctx, fmt.Append(nil, "x", k)); err != nil {
				t.Fatal(err)
			}
		}
		for _, s := range v.seats {
			v.stop(s)
		}
		for _, s := range v.seats {
			v.start(s)
			if st := s.h.Status(); st.Snapshot == 0 || st.Applied < st.Snapshot || st.Boot != 2 {
				t.Fatalf("member %d: snapshot %d, applied %d, boot %d", s.id, st.Snapshot, st.Applied, st.Boot)
			}
		}
		for _, s := range v.seats {
			if err := s.h.Read(ctx, func(sm StateMachine) {
				for k := range n {
					if c := sm.(*tally).times(fmt.Sprint("x", k)); c != 1 {
						t.Errorf("member %d has x%d %d times", s.id, k, c)
					}
				}
			}); err != nil {
				t.Fatal(err)
			}
		}
	})
}

// Goal: a member catches up after a network partition, and its own clients' commands
// succeed.
func TestHost_CutMemberCatchesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := timeLimit(t)
		v := newTown(t, 3, nil)
		v.startAll()
		f := v.follower(ctx)
		v.w.setCut(f.id, true)
		if _, err := v.leader(ctx).h.Propose(ctx, []byte("x")); err != nil {
			t.Fatal(err)
		}
		done := make(chan error, 1)
		go func() {
			_, err := f.h.Propose(ctx, []byte("y"))
			done <- err
		}()
		<-v.w.lost
		v.w.setCut(f.id, false)
		if err := <-done; err != nil {
			t.Fatal(err)
		}
		if times(f.h, "x") != 1 || times(f.h, "y") != 1 {
			t.Fatal("the cut member lacks a command, or has it twice")
		}
	})
}

// Goal: Start refuses a configuration that cannot work, and leaves nothing running.
func TestHost_StartRefusesWhatCannotWork(t *testing.T) {
	log, err := wal.Open(wal.NewMemFS(), "data", wal.Identity{Member: 1}, wal.Options{Random: func() uint64 { return 7 }})
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	network := func(Receiver) (Network, error) { return nil, errors.New("the port is taken") }
	one := raft.Configuration{Members: []raft.Member{{ID: 1, Name: "n1"}}, Voters: []raft.NodeID{1}}
	others := raft.Configuration{Members: []raft.Member{{ID: 2, Name: "n2"}}, Voters: []raft.NodeID{2}}
	for says, cfg := range map[string]Config{
		"Config.Log is missing":          {Network: network, StateMachine: &tally{}},
		"Config.Network is missing":      {Log: log, StateMachine: &tally{}},
		"Config.StateMachine is missing": {Log: log, Network: network},
		"the log belongs to member":      {Log: log, Network: network, StateMachine: &tally{}, Raft: raft.Config{Self: 2, Initial: others}},
		"not among the first members":    {Log: log, Network: network, StateMachine: &tally{}, Raft: raft.Config{Self: 1, Initial: others}},
		"the port is taken":              {Log: log, Network: network, StateMachine: &tally{}, Raft: raft.Config{Self: 1, Initial: one}},
	} {
		if h, err := Start(cfg); err == nil || h != nil || !strings.Contains(err.Error(), says) {
			t.Errorf("it starts with %v, not: %s", err, says)
		}
	}
}

// BenchmarkPropose measures the whole path of a command of 64 bytes, with the log in
// memory, so that it shows the cost of this package and the core.
func BenchmarkPropose(b *testing.B) {
	for _, n := range []int{1, 3} {
		for _, callers := range []int{1, 64} {
			b.Run(fmt.Sprintf("voters=%d/callers=%d", n, callers), func(b *testing.B) { benchPropose(b, n, callers) })
		}
	}
}

// nothing is a state machine without state.
type nothing struct{}

func (nothing) Apply(Entry) any                 { return nil }
func (nothing) Digest() uint64                  { return 0 }
func (nothing) Snapshot() func(io.Writer) error { return func(io.Writer) error { return nil } }
func (nothing) Restore(io.Reader) error         { return nil }

func benchPropose(b *testing.B, n, callers int) {
	ctx := context.Background()
	v := newTown(b, n, func(c *Config) { c.StateMachine = nothing{} })
	v.startAll()
	h := v.leader(ctx).h
	command := make([]byte, 64)
	b.ReportAllocs()
	b.ResetTimer()
	var wg sync.WaitGroup
	var left atomic.Int64
	left.Store(int64(b.N))
	for range callers {
		wg.Go(func() {
			for left.Add(-1) >= 0 {
				if _, err := h.Propose(ctx, command); err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	wg.Wait()
}

// Goal: a Host whose process the peers refuse stops with their reason. Method: call Refused
// on one of three.
func TestHost_StopsWhenItIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := timeLimit(t)
		v := newTown(t, 3, nil)
		v.startAll()
		f := v.follower(ctx)
		why := errors.New("stop this one")
		f.h.Refused(why)
		f.h.Refused(errors.New("a second member says so too"))
		select {
		case <-f.h.Done():
		case <-ctx.Done():
			t.Fatal("it runs on")
		}
		if err := f.h.Err(); err != why {
			t.Fatalf("it stopped for %v", err)
		}
	})
}

// Goal: forged commands in the name of a member do not end that member's writes. Method:
// the leader gets one of another process of a follower, with boots up to the greatest there
// is; then the follower writes, restarts, and writes again.
func TestHost_StampsOfTheFutureEndNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := timeLimit(t)
		v := newTown(t, 3, nil)
		v.startAll()
		f := v.follower(ctx)
		write := func(command string) {
			t.Helper()
			if _, err := f.h.Propose(ctx, []byte(command)); err != nil {
				t.Fatalf("%q: %v", command, err)
			}
			if n := times(f.h, command); n != 1 {
				t.Fatalf("%q was applied %d times", command, n)
			}
		}
		write("first")
		for k, boot := range []raft.Boot{f.log.Boot() + 1, 1 << 41, 1 << 62, 1 << 63, 1<<63 + 1000, ^raft.Boot(0)} {
			l := v.leader(ctx)
			forged := FirstCommand(f.id, boot, nil)
			l.h.Receive([]raft.Message{{Group: 1, Cluster: l.h.Status().Cluster, Kind: raft.KindPropose, From: f.id, To: l.id, Boot: boot,
				Term: l.h.Status().Term, Propose: raft.Propose{Batch: 1 << 62, Entries: []raft.Entry{{Kind: raft.EntryCommand, Data: forged}}}}})
			write(fmt.Sprint("behind it ", k))
			v.stop(f)
			v.start(f)
			write(fmt.Sprint("after a restart ", k))
		}
	})
}

// Goal: a Host whose data differ stops with an error that says what to do, and the others
// continue and report it. Method: three Hosts; one applies a command as another one.
func TestHost_OutvotedStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := timeLimit(t)
		v := newTown(t, 3, func(c *Config) {
			if c.Raft.Self == 3 {
				c.StateMachine.(*tally).faulty = "x"
			}
		})
		v.startAll()
		v.leader(ctx)
		if _, err := v.seats[0].h.Propose(ctx, []byte("x")); err != nil {
			t.Fatal(err)
		}
		odd := v.seats[2]
		select {
		case <-odd.h.Done():
		case <-ctx.Done():
			t.Fatal("it serves on")
		}
		if err := odd.h.Err(); !errors.Is(err, ErrOutvoted) || !strings.Contains(err.Error(), "replace this member: its data differ from the majority's at entry ") {
			t.Errorf("it stopped: %v", err)
		}
		for _, s := range v.seats[:2] {
			for len(s.h.Status().Differences) == 0 && ctx.Err() == nil {
				if _, err := s.h.Propose(ctx, []byte("more")); err != nil {
					t.Fatal(err)
				}
				<-time.After(10 * time.Millisecond)
			}
			if d := s.h.Status().Differences; len(d) != 1 || d[0].Member != 3 || d[0].From != 0 || d[0].Log {
				t.Errorf("member %d knows %+v", s.id, d)
			}
		}
	})
}
