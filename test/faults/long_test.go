//go:build faults && linux

package faults

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"text/tabwriter"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"golang.org/x/sys/unix"

	"veche/internal/dev/testenv"
)

var longFor = flag.Duration("for", 3*time.Minute, "how long TestFaults_LongRun lasts")

const (
	turnLasts    = time.Minute      // then all is repaired and reckoned
	tellEvery    = 10 * time.Second // a line of progress
	troubleMax   = 3 * time.Second  // several elections, and enough to fall behind
	betweenMax   = time.Second      // so that several faults last at a time
	keptWrites   = 100              // of each writer and turn, which must stand until the end
	stepsTold    = 30               // by a failure
	longFounders = 5
	longDisk     = 256 << 20 // the log, two snapshots of what load writes, and room for more
)

// Goal: nothing is lost, no read is stale and a majority goes on, also after many
// faults that overlap. Method: draw faults from the seed, on servers with short logs and
// disks of their own; after each, a write must be acknowledged; every minute repair all
// and compare what clients saw with what stands. The seed gives the same draws again;
// what they meet is the machine's.
func TestFaults_LongRun(t *testing.T) {
	testenv.Long(t)
	seed := mayRun(t)
	binary := testenv.Veche(t)
	l := &long{rng: rand.New(rand.NewPCG(seed, 1)), silences: map[string][]time.Duration{}}
	r := perform(t, scenario{name: "long run", nodes: longFounders + 1, founders: longFounders, args: smallLog,
		disk: longDisk, gapMax: settleMax, play: l.play}, binary, seed)
	if !r.ok {
		t.Logf("the last steps were\n%s", strings.Join(l.steps, "\n"))
	}
	l.print(r.ok)
}

// long is a long run.
type long struct {
	*stage
	rng   *rand.Rand
	began time.Time
	under []*trouble // those that last
	steps []string   // the last ones, for a failure

	silences      map[string][]time.Duration // by fault: the longest time without a write until writes went on
	writes, reads int                        // of the turns that are reckoned
	gap           time.Duration
	first, last   usage // after the first turn and the last
	peak          int   // the most memory that a server had, in bytes
}

// trouble is a fault that has begun.
type trouble struct {
	name  string
	out   []int        // members that a majority has to do without
	links func()       // what it does to the wire, if anything
	end   func() error // undoes it; nil: there is nothing to undo
	from  time.Time    // since then writes could go on; zero: all the time
	until time.Time
}

// play has faults happen turn by turn.
func (l *long) play(s *stage) error {
	l.stage, l.began = s, time.Now()
	l.initial = "" // it is founded: whoever begins anew joins
	for over := l.began.Add(*longFor); time.Now().Before(over); {
		err := l.faults(time.Now().Add(min(turnLasts, time.Until(over))))
		if err = errors.Join(err, l.endTroubles(true)); err != nil { // in any case: a frozen disk holds up everything
			return err
		}
		if err := l.reckonTurn(); err != nil {
			return err
		}
	}
	return nil
}

// faults begins faults, and ends them, until a moment.
func (l *long) faults(over time.Time) error {
	tell := time.Now().Add(tellEvery)
	for time.Now().Before(over) {
		if err := l.endTroubles(false); err != nil {
			return err
		}
		f := longFaults[l.rng.IntN(len(longFaults))]
		lasts := slices.ContainsFunc(l.under, func(t *trouble) bool { return t.name == f.name && t.out == nil })
		if lasts || f.rare && l.rng.IntN(4) > 0 {
			continue
		}
		from := time.Now()
		t, err := f.begin(l)
		if err == nil && t == nil {
			continue // it would leave no majority
		}
		if err == nil {
			t.name, t.until = f.name, time.Now().Add(l.some(troubleMax))
			l.under = append(l.under, t)
			l.rewire()
			_, err = l.clients.awaitAck(time.Now(), l.well()...)
		}
		if err != nil {
			return fmt.Errorf("%s, while members %v are out: %w", f.name, l.out(), err)
		}
		if !t.from.IsZero() {
			from = t.from
		}
		silence := l.clients.gap(from, time.Now())
		l.silences[f.name] = append(l.silences[f.name], silence)
		l.step("%s, which leaves %v; %d ms without a write", f.name, l.well(), silence.Milliseconds())
		for _, i := range l.everyone() {
			l.peak = max(l.peak, l.nodes[i].peak())
		}
		if time.Now().After(tell) {
			tell = time.Now().Add(tellEvery)
			l.tell()
		}
		if err := l.hold(l.some(betweenMax)); err != nil {
			return err
		}
	}
	return nil
}

// some is a part of d.
func (l *long) some(d time.Duration) time.Duration { return time.Duration(l.rng.Int64N(int64(d))) }

// step keeps what happened, for a failure.
func (l *long) step(format string, args ...any) {
	if len(l.steps) == stepsTold {
		l.steps = l.steps[1:]
	}
	l.steps = append(l.steps, time.Now().Format("15:04:05.000 ")+fmt.Sprintf(format, args...))
}

// endTroubles ends those whose time is over, or all of them, and waits until the members
// serve again.
func (l *long) endTroubles(all bool) (err error) {
	for _, t := range slices.Clone(l.under) {
		if !all && time.Now().Before(t.until) {
			continue
		}
		l.under = slices.DeleteFunc(l.under, func(x *trouble) bool {
			// A lossy network ends as well: its throughput, 200 kB/s, would decide how long the
			// members take to catch up.
			return x == t || len(t.out) > 0 && len(x.out) == 0 && x.links != nil
		})
		l.rewire()
		if t.end != nil {
			err = errors.Join(err, t.end())
		}
		at := time.Now()
		for _, i := range t.out {
			if err == nil {
				_, err = l.clients.awaitAck(at, i)
				l.step("%s is back after %d ms", l.nodes[i].name, time.Since(at).Milliseconds())
			}
		}
	}
	return err
}

// rewire makes the wire as the troubles have it: what cuts members off goes over what
// all links suffer.
func (l *long) rewire() {
	l.wire.clear()
	for _, cuts := range []bool{false, true} {
		for _, t := range l.under {
			if t.links != nil && (t.out != nil) == cuts {
				t.links()
			}
		}
	}
}

// out are the members that a majority has to do without, well are the others.
func (l *long) out() (all []int) {
	for _, t := range l.under {
		all = append(all, t.out...)
	}
	return all
}

func (l *long) well() []int { return l.everyone(l.out()...) }

// room is how many members more may fail.
func (l *long) room() int { return (l.size()-1)/2 - len(l.out()) }

// draw returns some of the members that are well, often with the leader; nobody if they are
// needed.
func (l *long) draw(n int) []int {
	if l.room() < n {
		return nil
	}
	well := l.well()
	l.rng.Shuffle(len(well), func(i, j int) { well[i], well[j] = well[j], well[i] })
	if l.rng.IntN(3) == 0 {
		leader, _ := l.leader(l.out()...)
		if at := slices.Index(well, leader); at >= 0 {
			well[0], well[at] = well[at], well[0]
		}
	}
	return well[:n]
}

// reckonTurn ends the work of the clients, holds the cluster to what they were promised,
// removes most of their keys, and has others go on: so nothing grows with the time.
func (l *long) reckonTurn() error {
	if err := l.repair(); err != nil {
		return fmt.Errorf("after everything was repaired: %w", err)
	}
	u, err := l.usage()
	if err != nil {
		return err
	}
	if l.last = u; l.first.files == 0 {
		l.first = u
	}
	c := l.clients
	l.gap = max(l.gap, c.gap(l.from, time.Now()))
	c.stop()
	if _, err := l.reckon(); err != nil {
		return err
	}
	l.writes += len(c.acks)
	for _, o := range c.ops {
		if o.write {
			l.writes++
		} else {
			l.reads++
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), settleMax)
	defer cancel()
	kv := c.kv[l.everyone()[0]]
	var now int64
	for i := range l.nodes {
		r, err := kv.DeleteRange(ctx, &pb.DeleteRangeRequest{Key: []byte(c.own(i, keptWrites)), RangeEnd: []byte(c.own(i+1, 0))})
		if err != nil {
			return fmt.Errorf("delete what was reckoned: %w", err)
		}
		now = r.Header.Revision
	}
	if _, err := kv.Compact(ctx, &pb.CompactionRequest{Revision: now}); err != nil {
		return fmt.Errorf("compact what was reckoned: %w", err)
	}
	kept := c.before
	for _, a := range c.acks {
		if a.key < c.own(a.member, keptWrites) {
			kept = append(kept, a)
		}
	}
	c.close()
	next, err := newClients(l.fleet, c.turn+1, kept)
	if err != nil {
		return err
	}
	l.clients, l.from = next, time.Now()
	return l.allServe()
}

// usage is the most that any server uses.
type usage struct{ memory, files, goroutines, disk int }

// usage looks at all servers when all serve.
func (l *long) usage() (u usage, err error) {
	for _, i := range l.everyone() {
		x := l.nodes[i]
		files, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", x.proc.Cmd.Process.Pid))
		if err != nil {
			return u, err
		}
		var disk unix.Statfs_t
		if err := x.do(func() error { return unix.Statfs(x.dir, &disk) }); err != nil {
			return u, err
		}
		u.memory = max(u.memory, int(l.metric(i, "process_resident_memory_bytes ", "")))
		u.files = max(u.files, len(files))
		u.goroutines = max(u.goroutines, int(l.metric(i, "go_goroutines ", "")))
		u.disk = max(u.disk, int(disk.Blocks-disk.Bfree)*int(disk.Bsize))
	}
	return u, nil
}

// tell says how far the run is.
func (l *long) tell() {
	n := 0
	for _, s := range l.silences {
		n += len(s)
	}
	fmt.Printf("%6s  %d faults, %d writes acknowledged, longest time without one %d ms; last: %s\n", time.Since(l.began).Round(time.Second), n,
		l.writes+l.clients.acked(l.all()...), max(l.gap, l.clients.gap(l.from, time.Now())).Milliseconds(), l.steps[len(l.steps)-1][13:])
}

// print shows the run in one table.
func (l *long) print(ok bool) {
	w := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "\nfault\ttimes\tms until writes went on: median\tp99\tworst")
	for _, f := range longFaults {
		if s := l.silences[f.name]; len(s) > 0 {
			slices.Sort(s)
			fmt.Fprintf(w, "%s\t%d\t%d\t%d\t%d\n", f.name, len(s), s[len(s)/2].Milliseconds(), s[len(s)*99/100].Milliseconds(), s[len(s)-1].Milliseconds())
		}
	}
	runs := 0
	for _, x := range l.nodes {
		runs += x.runs
	}
	verdict := "none lost, none stale"
	if !ok {
		verdict = "FAILED, see above; these are from before"
	}
	fmt.Fprintf(w, "\nwrites acknowledged, reads\t%d, %d: %s\n", l.writes, l.reads, verdict)
	fmt.Fprintf(w, "longest time without a write\t%d ms\n", l.gap.Milliseconds())
	fmt.Fprintf(w, "servers started\t%d times\n", runs)
	fmt.Fprintf(w, "most memory of a server\t%d MiB\n", l.peak>>20)
	fmt.Fprintf(w, "\nof any server, at most\tafter the first minute\tafter the last\n")
	for _, u := range []struct {
		what        string
		first, last int
	}{
		{"memory, MiB", l.first.memory >> 20, l.last.memory >> 20},
		{"file descriptors", l.first.files, l.last.files},
		{"goroutines", l.first.goroutines, l.last.goroutines},
		{"disk, MiB", l.first.disk >> 20, l.last.disk >> 20},
	} {
		fmt.Fprintf(w, "%s\t%d\t%d\n", u.what, u.first, u.last)
	}
	w.Flush()
}
