//go:build faults && linux

package volumes

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"veche/internal/daemon/server"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/sys/sleep"
)

var runFor = flag.Duration("for", 20*time.Minute, "length of TestVolumes_LongRun")

// The situations that a run must reach, besides a success of each kind of request.
const (
	sawRefusal    = "put refused for space"
	sawNoRoom     = "member without room"
	sawValues     = "values on disk"
	sawManyKeys   = "50,000 keys"
	sawEmptied    = "store emptied"
	sawFilled     = "volume filled"
	sawRestart    = "restart"
	sawTransfer   = "transfer"
	sawStall      = "stalled stream"
	sawWatchStall = "stalled watcher"
	sawWatchEnd   = "watcher cut off"
	sawFragment   = "watch fragment"
	sawPrevKV     = "watched previous value"
)

var situations = []string{sawRefusal, sawNoRoom, sawValues, sawManyKeys, sawEmptied, sawFilled, sawRestart, sawTransfer,
	sawStall, sawWatchStall, sawWatchEnd, sawFragment, sawPrevKV}

// A run is the state of the long test. Any goroutine may call its methods, but only the test's may crash a member.
type run struct {
	*world
	seed     uint64
	fail     context.CancelCauseFunc // ends the run with its first failure
	phase    atomic.Pointer[phase]
	revision atomic.Int64 // the highest that a client has seen
	watched  [watchers]atomic.Int64
	killing  sync.Mutex // held while a member is down on purpose

	mu     sync.Mutex // guards: counts, events
	counts map[string]int
	events map[int64]int64 // the number in each revision
}

// Goal: no request, client or disk takes a member down. Method: send random requests to three servers with little
// memory and disk, fill and empty their store, stall clients, and disturb one member at a time.
func TestVolumes_LongRun(t *testing.T) {
	testenv.Long(t)
	w := newWorld(t, testbed.Options{Memory: 256 << 20}, disk{"ext4", 160}, disk{"ext4", 320}, disk{"ext4", 640})
	if w.MemoryGroup().Limiter() != "cgroup" {
		t.Fatal("this process may not make control groups")
	}
	ctx, fail := context.WithCancelCause(t.Context())
	r := &run{world: w, seed: testenv.Seed(t), fail: fail, counts: map[string]int{}, events: map[int64]int64{}}
	t.Logf("seed %d, for %v", r.seed, *runFor)
	r.phase.Store(&resting)
	w.Found(w.Members...)
	w.check(r.putsResume(ctx))
	var observers, load sync.WaitGroup
	observers.Go(func() { r.supervise(ctx) })
	for n := range watchers {
		observers.Go(func() { r.watch(ctx, n, r.random(n)) })
	}
	loading, stop := context.WithTimeout(ctx, *runFor)
	defer stop()
	for n, job := range []func(context.Context, *rand.Rand){r.write, r.write, r.write, r.mix, r.mix, r.mix, r.stall, r.stall} {
		load.Go(func() { job(loading, r.random(watchers+n)) })
	}
	load.Go(func() { r.report(r.cycle(ctx, loading, r.random(100))) })
	r.report(r.disturb(ctx, loading, r.random(101)))
	load.Wait()
	r.report(r.conclude(ctx))
	failure := context.Cause(ctx)
	fail(nil)
	observers.Wait()
	t.Log(r.tally(func(string) bool { return true }, "\n"))
	w.check(failure)
	for _, name := range slices.Concat(situations, slices.Sorted(maps.Keys(requests))) {
		if r.count(name) == 0 {
			t.Errorf("the run has not reached: %s", name)
		}
	}
}

func (r *run) random(n int) *rand.Rand { return rand.New(rand.NewPCG(r.seed, uint64(n))) }

func (r *run) draw(rng *rand.Rand) *testbed.Member { return r.Members[rng.IntN(len(r.Members))] }

// report ends the run unless err is nil.
func (r *run) report(err error) {
	if err != nil {
		r.fail(err)
	}
}

func (r *run) note(what string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.counts[what]++
}

func (r *run) count(what string) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.counts[what]
}

// tally returns some of the counts as text.
func (r *run) tally(shown func(string) bool, between string) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(r.counts)) {
		if shown(name) {
			parts = append(parts, fmt.Sprintf("%s: %d", name, r.counts[name]))
		}
	}
	return strings.Join(parts, between)
}

// supervise fails the run if a member ends by itself, and logs the progress.
func (r *run) supervise(ctx context.Context) {
	for began, n := time.Now(), 1; ctx.Err() == nil; n++ {
		r.killing.Lock()
		for _, m := range r.Members {
			if !m.Runs() {
				r.fail(fmt.Errorf("%s has ended; if its log gives no reason, it was killed for its memory", m.Name))
			}
			if blobs, _ := r.files(m, "values/*.blob"); len(blobs) > 0 && r.count(sawValues) == 0 {
				r.note(sawValues)
			}
		}
		r.killing.Unlock()
		if sleep.For(ctx, 100*time.Millisecond); n%300 == 0 {
			r.Logf("%v, %s, revision %d; %s", time.Since(began).Round(time.Second), r.phase.Load().name, r.revision.Load(),
				r.tally(func(name string) bool { return slices.Contains(situations, name) }, ", "))
		}
	}
}

// cycle fills and empties the store until loading ends.
func (r *run) cycle(ctx, loading context.Context, rng *rand.Rand) error {
	for n := 0; loading.Err() == nil; n++ {
		r.phase.Store(&fillings[n%len(fillings)])
		sleep.For(loading, fillMin)
		refused, end := r.count(sawRefusal), time.Now().Add(fillMax)
		for r.count(sawRefusal) < refused+fullRefusals && time.Now().Before(end) && loading.Err() == nil {
			sleep.For(loading, 100*time.Millisecond)
		}
		r.countKeys(ctx)
		r.phase.Store(&churning)
		sleep.For(loading, time.Duration(5+rng.IntN(20))*time.Second)
		r.phase.Store(&resting)
		if err := r.empty(ctx, rng); err != nil {
			return err
		}
		if err := insist(ctx, "put after the store was emptied", r.anyMember(rng, r.probe)); err != nil {
			return err
		}
	}
	return nil
}

func (r *run) countKeys(ctx context.Context) {
	for _, m := range r.Members {
		once, cancel := context.WithTimeout(ctx, requestMax)
		res, _ := r.kv(m).Range(once, &pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}, CountOnly: true, Serializable: true})
		if cancel(); res.GetCount() >= 50_000 {
			r.note(sawManyKeys)
			return
		}
	}
}

// anyMember returns a call that goes to another member each time.
func (r *run) anyMember(rng *rand.Rand, call func(context.Context, *testbed.Member) error) func(context.Context) error {
	return func(ctx context.Context) error { return call(ctx, r.draw(rng)) }
}

// empty deletes all keys, at once or by prefix, and compacts. That must succeed in the end, since no volume stays
// filled, and must never be refused for space while a majority has room.
func (r *run) empty(ctx context.Context, rng *rand.Rand) error {
	ends := []string{"\x00"}
	if rng.IntN(2) == 0 {
		ends = []string{"2", "4", "8", "\x00"}
	}
	for _, end := range ends {
		err := insist(ctx, "delete and compact", r.anyMember(rng, func(ctx context.Context, m *testbed.Member) error {
			res, err := r.kv(m).DeleteRange(ctx, &pb.DeleteRangeRequest{Key: []byte{0}, RangeEnd: []byte(end)})
			if err == nil {
				r.changed(res.Header.Revision, res.Deleted)
				err = r.compact(ctx, m, res.Header.Revision)
			}
			if errors.Is(err, rpctypes.ErrGRPCNoSpace) && r.roomAround(ctx, m) {
				r.fail(fmt.Errorf("%s and a majority have room, and it refuses to delete or compact: %w", m.Name, err))
			}
			return err
		}))
		if err != nil {
			return err
		}
	}
	r.note(sawEmptied)
	return nil
}

// probe puts a value that goes to disk.
func (r *run) probe(ctx context.Context, m *testbed.Member) error {
	res, err := r.kv(m).Put(ctx, &pb.PutRequest{Key: fmt.Appendf(nil, "probe/%s", m), Value: make([]byte, 500_000)})
	if err == nil {
		r.changed(res.Header.Revision, 1)
	}
	return err
}

func (r *run) putsResume(ctx context.Context) error {
	for _, m := range r.Members {
		if err := insist(ctx, "put through "+m.Name, func(ctx context.Context) error { return r.probe(ctx, m) }); err != nil {
			return err
		}
	}
	return nil
}

// disturb troubles one member after another until loading ends.
func (r *run) disturb(ctx, loading context.Context, rng *rand.Rand) (err error) {
	for n := 0; err == nil; n++ {
		if sleep.For(loading, time.Duration(3+rng.IntN(15))*time.Second); loading.Err() != nil {
			return nil
		}
		m := r.draw(rng)
		switch n % 3 {
		case 0:
			r.transfer(ctx, m)
		case 1:
			err = r.crash(ctx, m, rng)
		default:
			err = r.crowdOut(ctx, loading, m, rng)
		}
	}
	return err
}

// transfer asks all members to hand over to one.
func (r *run) transfer(ctx context.Context, to *testbed.Member) {
	ctx, cancel := context.WithTimeout(ctx, requestMax)
	defer cancel()
	for _, m := range r.Others(to) {
		if _, err := pb.NewMaintenanceClient(r.conns[m]).MoveLeader(ctx, &pb.MoveLeaderRequest{TargetID: uint64(server.FounderID(to.Name))}); err == nil {
			r.note(sawTransfer)
			return
		}
	}
}

// crash kills a member, and starts it again after a while.
func (r *run) crash(ctx context.Context, m *testbed.Member, rng *rand.Rand) error {
	r.killing.Lock()
	ran := m.Runs()
	m.Process().Kill()
	r.Logf("%s is killed", m.Name)
	sleep.For(ctx, time.Duration(rng.IntN(8000))*time.Millisecond)
	m.Start()
	r.killing.Unlock()
	if !ran {
		return fmt.Errorf("%s had ended", m.Name)
	}
	r.note(sawRestart)
	return insist(ctx, "restart "+m.Name, func(ctx context.Context) error {
		_, err := pb.NewMaintenanceClient(r.conns[m]).Status(ctx, &pb.StatusRequest{})
		return err
	})
}

// crowdOut keeps a member's volume full for a while, and sometimes restarts the member meanwhile. Then it waits
// until the member follows again.
func (r *run) crowdOut(ctx, loading context.Context, m *testbed.Member, rng *rand.Rand) error {
	r.note(sawFilled)
	r.Logf("the volume of %s is filled", m.Name)
	alarmed := false
	for left, crashAt := 10+rng.IntN(20), rng.IntN(30); left > 0 && loading.Err() == nil; left-- {
		err := r.fillVolume(m)
		if err == nil && left == crashAt {
			err = r.crash(ctx, m, rng)
		}
		if err != nil {
			return err
		}
		if sleep.For(loading, time.Second); !alarmed && r.hasAlarm(ctx, m) {
			alarmed = true
			r.note(sawNoRoom)
		}
	}
	if err := os.RemoveAll(r.otherFile(m)); err != nil {
		return err
	}
	r.Logf("the volume of %s is freed", m.Name)
	emptied := r.count(sawEmptied) // the smallest volume may have no room before the store is emptied again
	for loading.Err() == nil && r.count(sawEmptied) < emptied+2 && r.follows(ctx, m) != nil {
		sleep.For(loading, time.Second)
	}
	if loading.Err() != nil {
		return nil // conclude checks it
	}
	return insist(ctx, m.Name+" comes back", func(ctx context.Context) error { return r.follows(ctx, m) })
}

// follows returns nil if a member has applied all that is committed.
func (r *run) follows(ctx context.Context, m *testbed.Member) error {
	ctx, cancel := context.WithTimeout(ctx, requestMax)
	defer cancel()
	_, err := r.kv(m).Range(ctx, &pb.RangeRequest{Key: []byte{0}})
	return err
}

// roomAround reports whether a member has room, and another one too.
func (r *run) roomAround(ctx context.Context, m *testbed.Member) bool {
	return !r.hasAlarm(ctx, m) && slices.ContainsFunc(r.Others(m), func(other *testbed.Member) bool { return !r.hasAlarm(ctx, other) })
}

// hasAlarm reports whether any member says that one has no space.
func (r *run) hasAlarm(ctx context.Context, m *testbed.Member) bool {
	return slices.ContainsFunc(r.Members, func(asked *testbed.Member) bool {
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		res, _ := pb.NewMaintenanceClient(r.conns[asked]).Alarm(ctx, &pb.AlarmRequest{})
		return slices.ContainsFunc(res.GetAlarms(), func(a *pb.AlarmMember) bool {
			return a.Alarm == pb.AlarmType_NOSPACE && a.MemberID == uint64(server.FounderID(m.Name))
		})
	})
}

// conclude checks that all members take puts, have the same keys, and have served the watchers to the end.
func (r *run) conclude(ctx context.Context) error {
	if err := r.putsResume(ctx); err != nil {
		return err
	}
	last := r.revision.Load()
	err := insist(ctx, "compare the members", func(ctx context.Context) error {
		hashes := map[[2]int64]bool{}
		for _, conn := range r.conns {
			res, err := pb.NewMaintenanceClient(conn).HashKV(ctx, &pb.HashKVRequest{Revision: last})
			if err != nil {
				return err
			}
			hashes[[2]int64{res.CompactRevision, int64(res.Hash)}] = true
		}
		if len(hashes) > 1 {
			return fmt.Errorf("their compacted revisions and hashes at %d are %v", last, hashes)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return insist(ctx, "serve the watchers", func(context.Context) error {
		for n := range r.watched {
			if at := r.watched[n].Load(); at < last {
				return fmt.Errorf("watcher %d is at revision %d of %d", n, at, last)
			}
		}
		return nil
	})
}
