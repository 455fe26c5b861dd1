package restored

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"veche/internal/dev/testenv"
	"veche/internal/rules/founding/successor"
	"veche/internal/state/store"
	"veche/raft"
)

const (
	tick   = 100 * raft.Millisecond
	origin = 0x1111111122222222
	epoch  = successor.Date(1_800_000_000_000_000)
)

// A machine has a disk, and a process unless it is down.
type machine struct {
	disk    State
	member  *Member
	votes   bool      // in the cluster of disk.Plan
	answers []*answer // one question to each machine at a time
}

// An answer is on its way. Its report is nil if the question fails.
type answer struct {
	report *Report
	at     raft.Time
}

// A cluster stands for Raft. It has a leader while a majority of the disks that it has admitted runs.
type cluster struct {
	plan   *Plan
	seats  []Seat
	served bool
}

type world struct {
	t        *testing.T
	seed     uint64
	rng      *rand.Rand
	now      raft.Time
	config   raft.Configuration
	machines []*machine
	clusters []*cluster
	offers   map[Seat]Offer
	side     []int   // machines reach those on the same side
	loss     float64 // of answers, and of steps before they are durable
	token    int64   // the highest that was given out
}

func newWorld(t *testing.T, seed uint64, revisions ...store.Revision) *world {
	w := &world{t: t, seed: seed, rng: rand.New(rand.NewPCG(seed, 1)), offers: map[Seat]Offer{}, side: make([]int, len(revisions))}
	for k := range revisions {
		id := raft.NodeID(k + 1)
		w.config.Members, w.config.Voters = append(w.config.Members, raft.Member{ID: id}), append(w.config.Voters, id)
		w.machines = append(w.machines, nil)
	}
	for k, revision := range revisions {
		w.restore(k, revision)
	}
	return w
}

func (w *world) must(ok bool, format string, args ...any) {
	if !ok {
		w.t.Helper()
		w.t.Fatalf("seed %d, tick %d: %s", w.seed, w.now/raft.Time(tick), fmt.Sprintf(format, args...))
	}
}

func (w *world) date() successor.Date {
	return epoch + successor.Date(w.now/raft.Time(raft.Millisecond))*1000
}

// restore gives a machine a new disk with the file of a revision.
func (w *world) restore(k int, revision store.Revision) {
	o := Offer{Seat: Seat{raft.NodeID(k + 1), raft.Incarnation(w.rng.Uint64() | 1)}, Boot: 1, Term: 9, Saved: epoch, Sum: fmt.Sprint(revision),
		File: File{Origin: origin, Revision: revision, Digest: uint64(revision)}, Base: raft.Base{Index: 1, Term: 1, Config: w.config}}
	w.machines[k], w.offers[o.Seat] = &machine{disk: State{Offer: o}}, o
}

func (w *world) start(k int) {
	if m := w.machines[k]; m.member == nil {
		m.member, m.answers = &Member{State: m.disk}, make([]*answer, len(w.machines))
	}
}

func (w *world) clusterOf(m *machine) *cluster {
	for _, c := range w.clusters {
		if m.disk.Begun && c.plan.Cluster == m.disk.Plan.Cluster {
			return c
		}
	}
	return nil
}

// led reports whether the cluster of a machine has a leader on its side.
func (w *world) led(k int) bool {
	c, votes := w.clusterOf(w.machines[k]), 0
	for i, m := range w.machines {
		if m.member != nil && m.votes && w.side[i] == w.side[k] && w.clusterOf(m) == c {
			votes++
		}
	}
	return c != nil && w.machines[k].member != nil && votes > len(w.machines)/2
}

func (w *world) ask(from, to int) *answer {
	a, m := &answer{at: w.now}, w.machines[to]
	if w.rng.Float64() < w.loss {
		a.at += raft.Time(w.rng.IntN(40)) * raft.Time(tick)
	}
	if m.member == nil || w.side[from] != w.side[to] || w.rng.Float64() < w.loss {
		return a
	}
	a.report = &Report{Seat: m.disk.Offer.Seat, State: new(m.disk)}
	if c := w.clusterOf(m); c != nil {
		a.report.Cluster, a.report.Led, a.report.Seats = c.plan.Cluster, w.led(to), slices.Clone(c.seats)
	}
	return a
}

// run lets some ticks pass.
func (w *world) run(ticks int) {
	for range ticks {
		w.now += raft.Time(tick)
		for _, k := range w.rng.Perm(len(w.machines)) {
			if m := w.machines[k]; m.member != nil && !m.disk.Begun {
				w.step(k, m)
			}
		}
		w.serve()
	}
}

func (w *world) step(k int, m *machine) {
	for to, a := range m.answers {
		if a == nil {
			m.answers[to] = w.ask(k, to)
		} else if a.at <= w.now {
			m.member.Hear(raft.NodeID(to+1), a.report)
			m.answers[to] = nil
		}
	}
	var fresh raft.ClusterID
	for i := range fresh {
		fresh[i] = byte(w.rng.Uint32())
	}
	switch {
	case !m.member.Step(w.now, w.date(), fresh):
	case w.rng.Float64() < w.loss/4:
		m.member = nil // before the write is durable
	default:
		if m.disk = m.member.State; m.disk.Begun {
			w.begin(m)
		}
	}
}

// begin checks what a machine writes to its log.
func (w *world) begin(m *machine) {
	p, o := m.disk.Plan, &m.disk.Offer
	c := w.clusterOf(m)
	if c == nil {
		c = &cluster{plan: p}
		w.clusters = append(w.clusters, c)
		var config raft.Configuration
		w.must(raft.DecodeConfiguration(p.Write(&p.Source).Entries[0].Data, &config) == nil, "the first entry is no configuration")
		w.must(slices.Equal(config.Voters, w.config.Voters), "the cluster begins with the voters %v", config.Voters)
		for _, x := range config.Members {
			c.seats = append(c.seats, Seat{x.ID, x.Incarnation})
		}
		w.must(len(p.Founders()) > len(w.machines)/2, "the founders are no majority")
		w.must(len(p.Receivers) <= len(w.machines)/2, "empty logs can elect a leader")
		w.must(uint32(successor.Number(p.Cluster)) == origin&0xffffffff, "stewards would not follow the cluster")
		for _, s := range p.Founders() {
			w.must(w.offers[s].File.Revision <= p.Source.File.Revision, "a founder has a newer file")
		}
	}
	w.must(reflect.DeepEqual(c.plan, p), "two plans have one id")
	write := p.Write(o)
	m.votes = write.Hard.Standing == raft.Admitted
	w.must(!m.votes || slices.Contains(c.seats, o.Seat), "a disk votes that the cluster has not recorded")
	w.must((write.Cut == nil) == (o.File == p.Source.File), "the log of %v does not fit its file", o.Seat)
	w.must(write.Cut != nil || reflect.DeepEqual(write.Entries, p.Write(&p.Source).Entries), "two logs differ")
	w.must(p.Lacks(o) == (o.File.Revision > p.Source.File.Revision), "a newer file is dropped, or another one is kept")
}

// serve lets the clusters with a leader admit members and give out a token.
func (w *world) serve() {
	var serving *cluster
	for k, m := range w.machines {
		if !w.led(k) {
			continue
		}
		c := w.clusterOf(m)
		w.must(serving == nil || serving == c, "two clusters serve")
		first := int64(c.plan.Source.File.Revision) + c.plan.Raise
		w.must(c.served || first > w.token, "tokens fall from %d to %d", w.token, first)
		w.must(first <= int64(w.date()), "the revision is ahead of the date")
		serving, c.served, w.token = c, true, max(w.token, first)
		if c.seats[k].Disk == 0 {
			c.seats[k], m.votes = m.disk.Offer.Seat, true
		}
	}
}

// storm starts, kills and separates machines at random. With again, it also restores them anew.
func (w *world) storm(again bool) {
	w.loss = w.rng.Float64() / 2
	for range 60 {
		switch k := w.rng.IntN(len(w.machines)); w.rng.IntN(8) {
		case 0:
			w.machines[k].member = nil
		case 1, 2:
			w.side[k] = w.rng.IntN(2)
		case 3:
			if again {
				w.restore(k, store.Revision(1+w.rng.IntN(3)))
			}
		default:
			w.start(k)
		}
		w.run(w.rng.IntN(20))
	}
	w.loss = 0
	clear(w.side)
	for k := range w.machines {
		w.start(k)
	}
	w.run(600)
}

func (w *world) voting() (n int) {
	for k, m := range w.machines {
		if m.votes && w.led(k) {
			n++
		}
	}
	return n
}

func randomWorld(t *testing.T, seed uint64) *world {
	rng := rand.New(rand.NewPCG(seed, 0))
	revisions := make([]store.Revision, 2+seed%4)
	for k := range revisions {
		revisions[k] = store.Revision(1 + rng.IntN(3))
	}
	return newWorld(t, seed, revisions...)
}

// Goal: whatever fails in between, the members end in one cluster. Method: two to five machines with
// unequal files, under lost and late answers, crashes and partitions. The world checks every step.
func TestSim_OneCluster(t *testing.T) {
	contested := 0
	for seed := range testenv.Size(uint64(1200)) {
		w := randomWorld(t, seed)
		w.storm(false)
		w.must(len(w.clusters) == 1, "%d plans were begun", len(w.clusters))
		w.must(w.voting() == len(w.machines), "%d members vote", w.voting())
		if slices.ContainsFunc(w.machines, func(m *machine) bool { return m.disk.Accepted.Round > 1 }) {
			contested++
		}
	}
	if contested < testenv.Size(100) {
		t.Errorf("only %d runs needed a second ballot", contested)
	}
}

// Goal: members that are restored again never give two clusters that serve, or lower tokens, and a
// majority that is restored again serves. Method: the same storm with such restores, and then a calm one.
func TestSim_RestoredAgain(t *testing.T) {
	succeeded := 0
	for seed := range testenv.Size(uint64(800)) {
		w := randomWorld(t, seed)
		w.storm(true)
		if len(slices.DeleteFunc(slices.Clone(w.clusters), func(c *cluster) bool { return !c.served })) > 1 {
			succeeded++
		}
		majority := w.rng.Perm(len(w.machines))[:len(w.machines)/2+1]
		for _, k := range majority {
			w.restore(k, store.Revision(1+w.rng.IntN(3)))
			w.start(k)
		}
		w.run(600)
		w.must(w.voting() >= len(majority), "%d members vote", w.voting())
	}
	if succeeded < testenv.Size(40) {
		t.Errorf("in only %d runs one cluster served after another", succeeded)
	}
}

// Goal: any majority serves its newest file, and latecomers join. Method: every order of starts, for
// every assignment of three files to three machines.
func TestSim_EveryOrderOfStarts(t *testing.T) {
	for files := range store.Revision(27) {
		for _, order := range [][3]int{{0, 1, 2}, {0, 2, 1}, {1, 0, 2}, {1, 2, 0}, {2, 0, 1}, {2, 1, 0}} {
			revisions := []store.Revision{1 + files%3, 1 + files/3%3, 1 + files/9}
			w := newWorld(t, uint64(files), revisions...)
			for started, want := range []int{0, 2, 3} {
				w.start(order[started])
				w.run(50)
				w.must(w.voting() == want, "after the starts %v, %d members vote", order[:started+1], w.voting())
			}
			w.must(w.clusters[0].plan.Source.File.Revision == max(revisions[order[0]], revisions[order[1]]), "the older file was taken")
		}
	}
}

// Goal: the file of a member that starts within the grace counts.
func TestSim_WaitsBrieflyForTheRest(t *testing.T) {
	w := newWorld(t, 0, 1, 1, 2)
	w.start(0)
	w.start(1)
	w.run(int(Grace / tick / 2))
	w.start(2)
	w.run(50)
	w.must(w.voting() == 3 && w.clusters[0].plan.Source.File.Revision == 2, "the newest file was not taken")
}

// Goal: nothing is begun with unrelated files, with different lists, or beside a cluster that serves.
// Method: two of three machines run, with one such obstacle.
func TestSim_Refuses(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*world)
		says   func(Obstacle) bool
	}{
		"a file of another cluster": {func(w *world) { w.machines[1].disk.Offer.File.Origin++ }, func(o Obstacle) bool { return len(o.Unrelated) == 2 }},
		"another list": {func(w *world) { w.machines[1].disk.Offer.Base.Config.Voters = []raft.NodeID{1, 2, 4} },
			func(o Obstacle) bool { return slices.Equal(o.Absent, []raft.NodeID{2, 3}) }},
		"a cluster that has gone on without them": {func(w *world) {
			for k := range 2 {
				w.start(k)
				w.machines[k].answers[2] = &answer{at: 1 << 60}
				w.machines[k].member.Hear(3, &Report{Seat: Seat{33, 7}, Cluster: raft.ClusterID{1}, Led: true})
			}
		}, func(o Obstacle) bool { return o.Serving != nil }},
	} {
		w := newWorld(t, 0, 1, 2, 2)
		c.change(w)
		w.start(0)
		w.start(1)
		w.run(600)
		if o := w.machines[0].member.Obstacle(); len(w.clusters) > 0 || !c.says(o) {
			t.Errorf("%s: %d clusters, and the obstacle %+v", name, len(w.clusters), o)
		}
	}
}

// Goal: two imports of one lagging ZooKeeper are no majority, and begin with the data of the third once that runs.
// Method: two of three machines start first. Imports of different members, or compared ones, do not wait.
// An import of an unknown member waits for all voters.
func TestSim_CountsAZooKeeperOnce(t *testing.T) {
	for ids, waits := range map[[3]string]bool{{"1", "1", "3"}: true, {"1", "2", "3"}: false, {"1", "", "1"}: false, {"", "", ""}: false,
		{"1", UnknownID, "3"}: true, {UnknownID, UnknownID, UnknownID}: true} {
		w := newWorld(t, 0, 1, 1, 2)
		for k, id := range ids {
			w.machines[k].disk.Offer.MyID = id
		}
		w.start(0)
		w.start(1)
		w.run(600)
		w.must((len(w.clusters) == 0) == waits, "%q have begun %d clusters", ids, len(w.clusters))
		w.must(!waits || len(w.machines[0].member.Obstacle().Repeated) == 2, "%q wait without a reason", ids)
		w.start(2)
		w.run(600)
		w.must(w.voting() == 3 && (w.clusters[0].plan.Source.File.Revision == 2) == waits, "%q serve the wrong file, or none", ids)
	}
}

// Goal: the offer of a backup is encoded as earlier releases encode it.
func TestOffer_OmitsWhatOnlyImportsHave(t *testing.T) {
	if b, err := json.Marshal(Offer{}); err != nil || bytes.Contains(b, []byte("MyID")) || bytes.Contains(b, []byte("Tree")) {
		t.Errorf("got %s, %v", b, err)
	}
}

// Goal: a file counts as older only if the other one has all its writes.
func TestFile_Compare(t *testing.T) {
	f := File{Origin: 1, Revision: 10, Index: 20, Digest: 5}
	for name, c := range map[string]struct {
		other File
		want  Order
	}{
		"the same data of an unknown cluster": {File{0, 10, 0, 5}, Same},
		"a later revision":                    {File{1, 11, 0, 6}, Older},
		"an earlier revision":                 {File{1, 9, 19, 6}, Newer},
		"a later lease or user":               {File{1, 10, 21, 6}, Older},
		"other data at an unknown index":      {File{1, 10, 0, 6}, Unrelated},
		"other data at the same index":        {File{1, 10, 20, 6}, Unrelated},
		"another revision at the same index":  {File{1, 11, 20, 6}, Unrelated},
		"a later revision, an earlier index":  {File{1, 11, 19, 6}, Unrelated},
		"another cluster":                     {File{2, 11, 21, 6}, Unrelated},
	} {
		if got := f.Compare(c.other); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}
