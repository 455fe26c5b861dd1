package sim

import (
	"slices"
	"strings"
	"testing"

	"veche/internal/dev/testenv"
	"veche/raft"
	"veche/wal"
)

// TestHeap_GivesEventsInOrderOfTimeAndCreation pushes random events and compares
// with a sorted list.
func TestHeap_GivesEventsInOrderOfTimeAndCreation(t *testing.T) {
	r := NewRand(1, 1)
	var h heap
	var want []event
	for k := range 5000 {
		e := event{at: raft.Time(r.Intn(200)), seq: uint64(k)}
		h.push(e)
		want = append(want, e)
		if r.Chance(1, 3) { // remove some early
			slices.SortFunc(want, compareEvents)
			if got := h.pop(); compareEvents(got, want[0]) != 0 {
				t.Fatalf("popped %v/%d, want %v/%d", got.at, got.seq, want[0].at, want[0].seq)
			}
			want = want[1:]
		}
	}
	slices.SortFunc(want, compareEvents)
	for _, e := range want {
		if h.next() != e.at {
			t.Fatalf("next is %v, want %v", h.next(), e.at)
		}
		if got := h.pop(); got.seq != e.seq {
			t.Fatalf("popped %d, want %d", got.seq, e.seq)
		}
	}
	if h.next() != raft.Never || h.len() != 0 {
		t.Fatal("the heap is not empty")
	}
}

func compareEvents(a, b event) int {
	switch {
	case a.before(&b):
		return -1
	case b.before(&a):
		return 1
	}
	return 0
}

// TestRand_IsTheSameForEver compares the first numbers of a seed with those of the first
// version, and checks that bounds are kept and streams differ.
func TestRand_IsTheSameForEver(t *testing.T) {
	r := NewRand(7, 1)
	first := [3]uint64{r.Uint64(), r.Uint64(), r.Uint64()}
	if first != [3]uint64{0x4373abbc3f5e291a, 0x5b35020e5a35d26d, 0x7e7d17c86dced47e} {
		t.Errorf("seed 7 began with other numbers once: %#x; all seeds of old reports now mean something else", first)
	}
	again := NewRand(7, 1)
	other := NewRand(7, 2)
	if first != [3]uint64{again.Uint64(), again.Uint64(), again.Uint64()} {
		t.Error("the same seed gives other numbers")
	}
	if other.Uint64() == first[0] {
		t.Error("two streams of a seed are the same")
	}
	for range 10_000 {
		if v := r.Between(-3, 4); v < -3 || v > 4 {
			t.Fatal(v)
		}
		if v := r.LogBetween(5, 700); v < 5 || v > 700 {
			t.Fatal(v)
		}
		if v := r.Intn(7); v < 0 || v > 6 {
			t.Fatal(v)
		}
	}
}

// TestNetwork_KeepsOrderUnlessToldOtherwise sends many messages over one link.
func TestNetwork_KeepsOrderUnlessToldOtherwise(t *testing.T) {
	n := network{latencyMin: raft.Millisecond, latencyMax: 9 * raft.Millisecond}
	n.begin(1, 3)
	overtakes := func() (late int) {
		last := raft.Time(0)
		for k := range 1000 {
			f := n.send(raft.Time(k)*1000, 0, 1)
			if f.lost != "" || f.at < raft.Time(k)*1000+raft.Time(raft.Millisecond) {
				t.Fatalf("message %d: %+v", k, f)
			}
			if f.at < last {
				late++
			}
			last = max(last, f.at)
		}
		return late
	}
	if n := overtakes(); n != 0 {
		t.Errorf("%d messages overtook others", n)
	}
	n.free = [nodesMax][nodesMax]raft.Time{}
	if n.reorder = 2048; overtakes() == 0 {
		t.Error("none overtook another, though reordering is on")
	}
}

// TestNetwork_CutsOneWayAndHeals cuts a link, a partition and heals them.
func TestNetwork_CutsOneWayAndHeals(t *testing.T) {
	n := network{latencyMax: 1}
	n.begin(1, 4)
	lost := func(from, to int) bool { return n.send(0, from, to).lost != "" }
	n.cut[0] = 1 << 1
	if !lost(0, 1) || lost(1, 0) || lost(0, 2) {
		t.Error("a one-way cut does not cut one way")
	}
	n.heal()
	n.partition(1<<0 | 1<<1)
	for from := range 4 {
		for to := range 4 {
			if from != to && lost(from, to) != (from/2 != to/2) {
				t.Errorf("partition: S%d to S%d", from+1, to+1)
			}
		}
	}
	n.heal()
	if lost(0, 3) {
		t.Error("it is not healed")
	}
}

// TestNetwork_LosesAndDoublesAboutAsOftenAsAsked counts the fates of many messages.
func TestNetwork_LosesAndDoublesAboutAsOftenAsAsked(t *testing.T) {
	n := network{latencyMax: 1, drop: 1024, dup: 1024, replay: 4096}
	n.begin(1, 2)
	lost, doubled := 0, 0
	for range 40_000 {
		f := n.send(0, 0, 1)
		if f.lost != "" {
			lost++
		} else if f.again != 0 {
			doubled++
			if !f.replay || f.again < raft.Time(50*raft.Millisecond) {
				t.Fatal("a replay comes too early")
			}
		}
	}
	if lost < 9_000 || lost > 11_000 || doubled < 6_500 || doubled > 8_500 {
		t.Errorf("%d lost of 40000, %d doubled of the rest", lost, doubled)
	}
	if n.hits[FaultDrop] != uint64(lost) || n.hits[FaultDuplicate] != uint64(doubled) {
		t.Error("the network miscounts")
	}
}

// TestWorld_SameSeedSameHash runs some seeds twice, and expects the same hash, and other
// hashes for other seeds.
func TestWorld_SameSeedSameHash(t *testing.T) {
	seen := map[uint64]bool{}
	for seed := range testenv.Size(uint64(6)) {
		var hash [2]uint64
		for k := range hash {
			w := New(Options{Seed: seed, Run: 20 * raft.Second})
			if b := w.Run(); b != nil {
				t.Fatalf("seed %d: %v", seed, b)
			}
			hash[k] = w.Hash()
		}
		if hash[0] != hash[1] {
			t.Errorf("seed %d: %016x and then %016x", seed, hash[0], hash[1])
		}
		if seen[hash[0]] {
			t.Errorf("seed %d has the hash of another", seed)
		}
		seen[hash[0]] = true
	}
}

// Goal: in some seeds the clients keep several operations under way, at one server or at
// several; without the class they never do. Method: look for intervals that overlap.
func TestClients_SeveralAtOnce(t *testing.T) {
	overlaps := func(o Options) (same, other int) {
		w := New(o)
		if b := w.Run(); b != nil {
			t.Fatalf("seed %d: %v", o.Seed, b)
		}
		all := w.History()
		for k := range all {
			for j := k + 1; j < len(all) && all[j].Call < all[k].Return; j++ {
				switch {
				case all[j].Client != all[k].Client:
				case all[j].Node == all[k].Node:
					same++
				default:
					other++
				}
			}
		}
		return same, other
	}
	same, other := 0, 0
	for seed := range uint64(6) {
		s, o := overlaps(Options{Seed: seed, Run: 20 * raft.Second})
		same, other = same+s, other+o
		if s, o = overlaps(Options{Seed: seed, Run: 20 * raft.Second, Without: []Class{FaultSeveral}}); s+o > 0 {
			t.Errorf("seed %d: %d operations at once without the class", seed, s+o)
		}
	}
	if same < 100 || other < 100 {
		t.Errorf("%d pairs at once at one server, %d at two", same, other)
	}
}

// TestWorld_ClocksDriftAndAreInverted draws clocks and computes when they show a time.
func TestWorld_ClocksDriftAndAreInverted(t *testing.T) {
	r := NewRand(3, 1)
	for range 10_000 {
		n := clocks{origin: raft.Time(r.Intn(1e9)), start: raft.Time(r.Intn(1e9)), rate: r.Between(-30_000, 30_000)}
		now := n.origin + raft.Time(r.Between(0, int64(100*raft.Second)))
		shown := n.clock(now)
		when := n.when(shown)
		if n.clock(when) < shown || n.clock(when) > shown+3 {
			t.Fatalf("the clock shows %d at %d, and %d at %d", shown, now, n.clock(when), when)
		}
	}
}

// TestParseStory_SaysWhatIsWrong parses stories that are wrong in one way each.
func TestParseStory_SaysWhatIsWrong(t *testing.T) {
	for _, c := range []struct{ name, text, want string }{
		{"no dashes", "# A\n\n    start\n", "three dashes"},
		{"no title", "hello\n\n---\n", "line 1: the story must begin with a title"},
		{"no command", "# A\n\nwords\n\n---\n", "no command"},
		{"half indented", "# A\n\n  start\n\n---\n", "line 3: a command is indented by four"},
	} {
		if _, err := ParseStory(c.text); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}

// TestPlayer_SaysWhichCommandIsWrong plays one wrong command each.
func TestPlayer_SaysWhichCommandIsWrong(t *testing.T) {
	for _, c := range []struct{ command, want string }{
		{"dance", "no command dance"},
		{"crash S1", "S1 does not run"},
		{"crash S9", "S9 is not a server"},
		{"start S1 S1", "S1 is named twice"},
		{"run fast", "is not a time"},
		{"run", "run takes a time"},
		{"nodes 5", "must stand before the first start"},
		{"split {S1 S2}", "split takes sides"},
		{"split {S1 S2}|{S2}", "on two sides"},
		{"cut S1-S2", "is not a link"},
		{"hold letters S1>S2", "not a kind of message"},
		{"hold append S1>S2 term x", "x is not a term"},
		{"put x @S1", "write put x 1 @S1"},
		{"draw S1", "draw takes servers"},
		{"pause S1", "pause takes"},
		{"elect S1 S2", "elect takes"},
		{"expect sunshine", "no condition sunshine"},
		{"expect leader S1", "it was expected: leader S1"},
		{"join S1", "S1 was there before"},
		{"change promote S2", "change takes changes"},
		{"change marry S2 @S1", "S1 does not run"},
		{"transfer S2", "transfer takes the new leader"},
		{"rot S1", "file does not exist"},
		{"end S1 at noon", "there is no place noon"},
		{"end S1", "end takes a server and a place"},
		{"expect damaged", "damaged takes a server"},
		{"run until leader S1 within 1ms", "does not come about within 1.0 ms"},
	} {
		s, err := ParseStory("# A\n\n    heal\n    " + c.command + "\n\n---\n")
		if err != nil {
			t.Fatal(err)
		}
		if _, err := Play(s); err == nil || !strings.Contains(err.Error(), c.want) || !strings.Contains(err.Error(), "line 4") {
			t.Errorf("%s: %v", c.command, err)
		}
	}
}

// TestOverlap_AsMajoritiesDo checks for pairs of configurations whether any two of their
// majorities share a server.
func TestOverlap_AsMajoritiesDo(t *testing.T) {
	c := func(voters, outgoing []raft.NodeID) *raft.Configuration {
		return &raft.Configuration{Voters: voters, Outgoing: outgoing}
	}
	ids := func(ids ...raft.NodeID) []raft.NodeID { return ids }
	for _, x := range []struct {
		name string
		a, b *raft.Configuration
		want bool
	}{
		{"the same", c(ids(1, 2, 3), nil), c(ids(1, 2, 3), nil), true},
		{"one more", c(ids(1, 2, 3), nil), c(ids(1, 2, 3, 4), nil), true},
		{"two to one", c(ids(1, 2), nil), c(ids(1), nil), true},
		{"two more", c(ids(1, 2, 3), nil), c(ids(1, 2, 3, 4, 5), nil), false},
		{"others", c(ids(1), nil), c(ids(2), nil), false},
		{"into a joint one", c(ids(1, 2, 3), nil), c(ids(4, 5, 6), ids(1, 2, 3)), true},
		{"out of a joint one", c(ids(4, 5, 6), ids(1, 2, 3)), c(ids(4, 5, 6), nil), true},
		{"past a joint one", c(ids(4, 5, 6), ids(1, 2, 3)), c(ids(7, 8), nil), false},
	} {
		if overlap(x.a, x.b) != x.want || overlap(x.b, x.a) != x.want {
			t.Errorf("%s: want %v", x.name, x.want)
		}
	}
}

// TestBatch_KnowsWhatIsCovered follows the writes and syncs of a segment.
func TestBatch_KnowsWhatIsCovered(t *testing.T) {
	var b batch
	for k, step := range []struct {
		op   wal.Op
		off  int64
		last int64
	}{{wal.OpWrite, 0, 0}, {wal.OpSync, 0, 0}, {wal.OpWrite, 100, 0}, {wal.OpWrite, 150, 0}, {wal.OpSync, 0, 100}, {wal.OpWrite, 200, 100}, {wal.OpSync, 0, 200}} {
		if b = b.note(step.op, step.off); b.last != step.last {
			t.Fatalf("step %d: covered up to %d, want %d", k, b.last, step.last)
		}
	}
}
