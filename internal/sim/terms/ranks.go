package terms

import (
	"slices"
	"strconv"
	"strings"

	"veche/internal/rules/election"
)

// board is the group by which the stewards of commands spread.
const board = "board"

// profile is what the application of a place in world.apps asks for.
type profile struct {
	value      string
	names      []string
	rank       election.Rank
	fickle     bool // it draws a new rank for each campaign
	onBoard    bool // it has one election, like a command
	yieldGrace Time // 0 if it does not know the line yield
	slowYield  Time // how much longer its jobs take to end when they give way
}

var spread = election.Rank{Ranked: true, Spread: true}

// numbered returns the names of some elections.
func numbered(n int) (names []string) {
	for i := range n {
		names = append(names, "e"+strconv.Itoa(i))
	}
	return names
}

// inSets returns the names of the elections of some sets, in turn.
func inSets(each int, sets ...string) (names []string) {
	for _, name := range numbered(each) {
		for _, set := range sets {
			names = append(names, set+"."+name)
		}
	}
	return names
}

// setOf returns the set of an election, or "".
func setOf(name string) string { return name[:max(0, strings.IndexByte(name, '.'))] }

// addMachine adds the applications of a machine: one for all elections, or on a board one for each. It returns their places.
func (w *world) addMachine(p profile) (places []int) {
	sets := [][]string{w.names}
	if p.onBoard {
		sets = slices.Collect(slices.Chunk(w.names, 1))
	}
	for _, p.names = range sets {
		places, w.profiles = append(places, len(w.profiles)), append(w.profiles, p)
		w.apps = append(w.apps, w.startApp(len(w.apps)))
	}
	return places
}

// drawRanks gives a run more elections, and returns a profile that spreads them or has priorities.
func (w *world) drawRanks(onRaft bool) profile {
	w.names = numbered(6)
	switch kind := w.rand.IntN(3); {
	case kind == 0:
		return profile{fickle: true}
	case kind == 1 && !onRaft:
		w.names = numbered(4)
		return profile{rank: spread, onBoard: true}
	case !onRaft:
		w.names = inSets(3, "s", "t")
	}
	return profile{rank: spread}
}

// nextRank returns the rank of a campaign.
func (a *app) nextRank() election.Rank {
	switch {
	case !a.fickle:
		return a.rank
	case a.w.rand.IntN(5) == 0:
		return election.Rank{}
	}
	return election.Rank{Ranked: true, Priority: a.w.rand.Int64N(3), Spread: a.w.rand.IntN(2) == 0}
}

// checkYield checks a master that gives way: the next candidate is preferred and has asked to preempt, and it does not
// happen too often.
func (s *steward) checkYield(name string) {
	queue := s.views[name].queues[name]
	own, next := election.RankOf(queue[0].Key), election.RankOf(queue[1].Key)
	if preferred := next.Priority > own.Priority || (next == own && own.Spread); !own.Ranked || !preferred || queue[1].Version < 2 {
		s.w.failf("%v gives way to %v", queue[0], queue[1])
	}
	s.yields[name] = append(slices.DeleteFunc(s.yields[name], func(at Time) bool { return s.now() >= at+election.YieldsPeriod }), s.now())
	if len(s.yields[name]) > election.YieldsMax {
		s.w.failf("a steward has given way %d times in %s", len(s.yields[name]), name)
	}
}
