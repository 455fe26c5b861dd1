package terms

import (
	"maps"
	"slices"
	"strconv"
	"testing"

	"veche/internal/dev/testenv"
	"veche/internal/rules/election"
)

// Goal: priorities and spreading break no guarantee, and a master gives way only as the rules allow.
// Method: simulate all faults with ranks that are drawn anew for each campaign, and with spreading of both kinds.
func TestRanks_NeverTwo(t *testing.T) {
	simulate(t, func(seed uint64) (Result, error) { return run(seed, false, true) }, "term", *terms,
		"yielded", "slow yield", "preempt", "overdue", "expiry", "repeated", "deleted", "lapsed")
}

func TestRanks_NeverTwoOnRaft(t *testing.T) {
	simulate(t, func(seed uint64) (Result, error) { return run(seed, true, true) }, "term", *raftTerms, "yielded",
		"preempt", "lapsed", "repeated")
}

// A story is a run without random faults.
type story struct {
	*world
	t *testing.T
}

// stories tells a story with several seeds, which vary the delays and the clocks.
func stories(t *testing.T, seeds uint64, elections int, tell func(s story)) {
	for i := range testenv.Size(seeds) {
		seed := testenv.Seed(t)<<20 + i
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) {
			w := newWorld(seed)
			w.cfg, w.names, w.calm = election.Config{TTL: 2000 * millisecond, Grace: 200 * millisecond}, numbered(elections), true
			w.service = w.newModel()
			tell(story{w, t})
		})
	}
}

func priority(n int64) election.Rank { return election.Rank{Ranked: true, Priority: n} }

// wait lets some TTLs pass.
func (s story) wait(ttls Time) {
	s.t.Helper()
	if s.runUntil(s.now + ttls*s.cfg.TTL); s.err != nil {
		s.t.Fatal(s.err)
	}
}

// add starts a machine, and lets it enter its queues.
func (s story) add(value string, rank election.Rank) []int {
	defer s.wait(1)
	return s.addMachine(profile{value: value, rank: rank})
}

// kill ends the applications of a machine. Their stewards notice, unless the machine is lost.
func (s story) kill(places []int, lost bool) {
	for _, m := range places {
		st := s.apps[m].link.steward
		if s.apps[m].dead = true; lost {
			st.end()
		} else {
			st.run(s.now, func() { st.rules.Died(); st.step() })
		}
	}
}

func (s story) revive(places []int) {
	for _, m := range places {
		s.apps[m] = s.startApp(m)
	}
}

// expectRest checks the numbers of terms of the machines, in ascending order, and that nothing is written any more.
func (s story) expectRest(want ...int) {
	s.t.Helper()
	revision, terms := s.service.(*model).revision, map[string]int{}
	s.wait(5)
	if err := s.progress(); err != nil {
		s.t.Fatal(err)
	}
	for _, a := range s.apps {
		if !a.dead {
			terms[a.value] += len(a.jobs)
		}
	}
	if got := slices.Sorted(maps.Values(terms)); !slices.Equal(got, want) || s.service.(*model).revision != revision {
		s.t.Fatalf("the terms are %v, and there were %d writes at rest", terms, s.service.(*model).revision-revision)
	}
}

func (s story) master() string { return s.service.queue(s.names[0])[0].Value }

// Goal: spread elections are shared evenly, also after a machine has returned, with hardly more moves than that needs.
func TestSpread_EvensOut(t *testing.T) {
	for name, c := range map[string]struct {
		onBoard bool
		seeds   uint64
		each    int
		spare   int // moves; a command cannot tell whether a busier machine has a term for its own
	}{"applications": {false, 4, 20, 0}, "commands": {true, 2, 6, 3}} {
		if testing.Short() {
			c.each = 2
		}
		t.Run(name, func(t *testing.T) {
			stories(t, c.seeds, 3*c.each, func(s story) {
				var places [][]int
				for _, value := range []string{"a", "b", "c"} {
					places = append(places, s.addMachine(profile{value: value, rank: spread, onBoard: c.onBoard}))
					s.runUntil(s.now + s.upTo(20))
				}
				s.wait(5)
				s.expectRest(c.each, c.each, c.each)
				for round := range 4 {
					victim := places[s.rand.IntN(len(places))]
					s.kill(victim, round%2 == 0)
					s.wait(5)
					s.expectRest(c.each*3/2, c.each*3/2)
					before := s.result["term"]
					s.revive(victim)
					s.wait(5)
					if s.expectRest(c.each, c.each, c.each); s.result["term"]-before > c.each+c.spare {
						s.t.Fatalf("%d terms have moved, and %d had to", s.result["term"]-before, c.each)
					}
				}
			})
		})
	}
}

// Goal: each set is spread by itself, also after a rolling deploy, although uneven sets could add up to even loads.
func TestSpread_EvensOutEachSet(t *testing.T) {
	stories(t, 4, 0, func(s story) {
		s.names = inSets(8, "s", "t")
		var places [][]int
		for _, value := range []string{"a", "b", "c"} {
			places = append(places, s.addMachine(profile{value: value, rank: spread}))
			s.wait(3)
		}
		for _, machine := range places {
			s.kill(machine, false)
			s.revive(machine)
			s.wait(5)
			shares := map[string]int{}
			for _, a := range s.apps {
				for _, j := range a.jobs {
					shares[a.value+setOf(j.Election)]++
				}
			}
			if got := slices.Sorted(maps.Values(shares)); !slices.Equal(got, []int{2, 2, 3, 3, 3, 3}) {
				s.t.Fatalf("the machines have the terms %v", shares)
			}
		}
	})
}

// Goal: jobs that take ten TTLs to end keep their terms meanwhile, and no more of them move than must.
func TestSpread_CountsSlowMoves(t *testing.T) {
	stories(t, 3, 12, func(s story) {
		for _, value := range []string{"a", "b", "c"} {
			s.addMachine(profile{value: value, rank: spread, yieldGrace: election.Never, slowYield: 10 * s.cfg.TTL})
			s.wait(20)
		}
		if s.expectRest(4, 4, 4); s.result["yielded"] != 6+4 || s.result["slow yield"] != 6+4 {
			s.t.Fatalf("got %v", s.result)
		}
	})
}

// Goal: a pause of half the TTL ends no term, whenever it begins. Method: pause the application, its steward or both.
func TestTerms_OutlastAPause(t *testing.T) {
	stories(t, 6, 1, func(s story) {
		a := s.apps[s.add("a", election.Rank{})[0]]
		s.add("b", election.Rank{})
		for i := range 150 {
			s.runUntil(s.now + s.upTo(20))
			for _, p := range [][]*process{{&a.process}, {&a.link.steward.process}, {&a.process, &a.link.steward.process}}[i%3] {
				p.until = s.now + s.cfg.TTL/2
			}
			s.wait(1)
		}
		if s.expectRest(0, 1); s.result["term"] != 1 {
			s.t.Fatalf("got %v", s.result)
		}
		a.until = election.Never
		if s.wait(1); s.master() != "b" {
			s.t.Fatal("a frozen application is still the master after a TTL")
		}
	})
}

func TestRanks_AnOddLoadRests(t *testing.T) {
	stories(t, 2, 5, func(s story) {
		s.add("a", spread)
		s.add("b", spread)
		if s.expectRest(2, 3); s.result["yielded"] != 2 {
			s.t.Fatalf("got %v", s.result)
		}
	})
}

// Goal: a deploy with a higher priority moves the master once, in whatever order the nodes are replaced.
// Method: each new node starts before an old one stops. Without priorities, the same deploy moves it through all old nodes.
func TestPriority_ADeployMovesTheMasterOnce(t *testing.T) {
	deploy := func(s story, old, next election.Rank, order []int) (moves int) {
		var places [][]int
		for i := range order {
			places = append(places, s.add("old"+strconv.Itoa(i), old))
		}
		for i, victim := range order {
			s.add("new"+strconv.Itoa(i), next)
			s.kill(places[victim], s.rand.IntN(2) == 0)
			s.wait(2)
		}
		s.expectRest(0, 0, 0, 0, 1)
		return s.result["term"] - 1
	}
	stories(t, 20, 1, func(s story) {
		if moves := deploy(s, priority(1), priority(2), s.rand.Perm(5)); moves != 1 {
			s.t.Errorf("the master has moved %d times", moves)
		}
	})
	stories(t, 1, 1, func(s story) {
		if moves := deploy(s, election.Rank{}, election.Rank{}, []int{0, 1, 2, 3, 4}); moves != 5 {
			s.t.Errorf("without priorities the master has moved %d times", moves)
		}
	})
}

// Goal: those who wait are sorted, so that the best of them follows a master that dies.
func TestPriority_SortsTheQueue(t *testing.T) {
	stories(t, 20, 1, func(s story) {
		places := map[string][]int{"9": s.add("9", priority(9))}
		for _, p := range s.rand.Perm(5) {
			places[strconv.Itoa(p)] = s.addMachine(profile{value: strconv.Itoa(p), rank: priority(int64(p))})
		}
		s.wait(10)
		for next := 4; next >= 0; next-- {
			s.kill(places[s.master()], false)
			if s.wait(1); s.master() != strconv.Itoa(next) || s.result["yielded"] != 0 {
				s.t.Fatalf("%s follows instead of %d, after %d yields", s.master(), next, s.result["yielded"])
			}
		}
	})
}

// Goal: a candidate without a rank, as of an earlier release or of etcdctl, neither gives way nor profits from a master that does.
func TestPriority_LeavesTheUnrankedAlone(t *testing.T) {
	stories(t, 3, 1, func(s story) {
		first, plain := s.add("first", priority(1)), s.add("plain", election.Rank{})
		s.add("best", priority(2))
		s.expectRest(0, 0, 1)
		s.kill(first, false)
		s.wait(1)
		if s.expectRest(0, 1); s.master() != "plain" || s.result["yielded"] != 0 || s.result["preempt"] != 0 {
			s.t.Fatalf("the master is %s after %v", s.master(), s.result)
		}
		s.kill(plain, false)
		s.wait(1)
		s.expectRest(1)
	})
}

// Goal: a master does not give way to a key whose machine is lost. Method: it is lost as soon as it is in the queue.
func TestPriority_YieldsOnlyToTheLiving(t *testing.T) {
	stories(t, 5, 1, func(s story) {
		s.add("old", priority(1))
		best := s.addMachine(profile{value: "best", rank: priority(2)})
		for len(s.service.queue(s.names[0])) < 2 {
			s.runUntil(s.events[0].at)
		}
		s.kill(best, true)
		if s.wait(3); s.result["term"] != 1 {
			s.t.Fatalf("got %v", s.result)
		}
	})
}

// Goal: the mended version of a crashing candidate takes over at once, but ever higher priorities do not end terms forever.
func TestPriority_AHigherOneGetsItsChance(t *testing.T) {
	stories(t, 2, 1, func(s story) {
		s.add("old", priority(1))
		for i := range int64(2 * election.YieldsMax) {
			next := s.add("new", priority(2+max(0, i-4)))
			if want := i < election.YieldsAlikeMax || 4 < i && i < election.YieldsMax+2; (s.master() == "new") != want {
				s.t.Fatalf("after %d crashes the master is %s", i, s.master())
			}
			s.kill(next, false)
		}
	})
}

// Goal: elections are spread again although one node keeps being left with all of them.
func TestSpread_SurvivesASeriesOfFailures(t *testing.T) {
	stories(t, 1, 12, func(s story) {
		s.add("a", spread)
		others := slices.Concat(s.add("b", spread), s.add("c", spread))
		for range 10 {
			s.kill(others, false)
			s.revive(others)
			s.wait(3)
		}
		s.expectRest(4, 4, 4)
	})
}

// Goal: a preferred candidate that keeps crashing ends only a few terms, and still takes over once it has settled.
func TestPriority_YieldsABoundedNumberOfTimes(t *testing.T) {
	stories(t, 2, 1, func(s story) {
		s.add("old", priority(1))
		best := s.add("best", priority(2))
		for range 20 {
			s.kill(best, false)
			s.revive(best)
			s.wait(1)
		}
		if s.result["yielded"] != election.YieldsAlikeMax || s.master() != "old" {
			s.t.Fatalf("the master is %s after %v", s.master(), s.result)
		}
		preemptRequests := s.result["preempt"]
		if s.wait(election.YieldsPeriod / s.cfg.TTL * 12 / 10); s.master() != "best" ||
			s.result["preempt"]-preemptRequests > 20 {
			s.t.Fatalf("the master is %s after %d more requests to preempt", s.master(), s.result["preempt"]-preemptRequests)
		}
	})
}
