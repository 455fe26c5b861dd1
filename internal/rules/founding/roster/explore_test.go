package roster

import (
	"flag"
	"strings"
	"testing"

	"veche/internal/dev/reach"
)

var larger = flag.Bool("larger", false, "explore scopes with millions of states")

const (
	twoMasters = "two clusters may have a master"
	tokenFalls = "a token falls"
	entryLost  = "a secession loses a committed entry"
)

// A scope bounds what happens.
type scope struct {
	seats      string // for each pod: v is a voter, l a learner, c a Fresh candidate, and n may start later
	timeouts   string // for each pod: s is short and l long; all are short by default
	events     budget
	foreigners bool // only pods that begin without a seat may found a cluster
	leftBehind bool // the first Roster has no timeout, and its members need no cover
	mistake    mistake
}

func (s *scope) uniform() bool {
	return strings.Count(s.timeouts, s.timeouts[:1]) == len(s.timeouts)
}

func newExplorer(s scope) *explorer {
	s.timeouts = (s.timeouts + "sss")[:podsMax]
	e := &explorer{
		scope: s, texts: []Roster{{}}, indexes: map[string]text{}, saw: map[string]bool{},
		hopeful: map[outlook]bool{}, alone: -1,
	}
	wrote := func(bool) { e.apply(0); e.hear(0) }
	for p, kind := range s.seats {
		if kind != 'n' {
			e.start(p, firstID(p))
		}
	}
	if c := &e.leaderships[0]; s.seats[0] == 'v' {
		wrote(e.claim(0, view{answers: 0xff, listed: true}))
		for p, kind := range s.seats {
			if at := &e.pods[p]; kind == 'v' || kind == 'l' {
				e.read(p)
				at.seat, c.members[p] = c.epoch, at.id
			}
			if kind == 'v' {
				c.now[p] = c.members[p]
			}
		}
		wrote(e.record(0, c, change{}, false))
		if r := e.texts[e.stored]; s.leftBehind {
			r.Timeout = 0
			e.store(e.text(r))
		}
		for p := range s.seats {
			at := &e.pods[p]
			at.known, at.old = min(at.known, 1)*e.stored, s.leftBehind && at.seat != 0
		}
	}
	e.settle()
	clear(e.saw)
	e.left = s.events
	return e
}

// explore returns the number of states, and the shortest way to a broken promise, or nil.
func (e *explorer) explore() (int, []step) {
	return reach.Search(e.world, e.steps, func(w *world) bool {
		for p := 0; p < len(e.seats) && e.broken == "" && e.mistake == ""; p++ {
			e.must(e.recovers(p), "no master follows once the faults stop")
		}
		return e.broken != ""
	})
}

// check explores the usual scope, or the large one. The situations must occur in it.
func check(t *testing.T, s, large scope, situations ...string) {
	if *larger {
		s = large
	}
	e := newExplorer(s)
	states, way := e.explore()
	if t.Logf("%d states", states); way != nil {
		t.Fatalf("%s, after %q", e.broken, way)
	}
	for _, situation := range append(situations, "a second cluster serves") {
		if !e.saw[situation] {
			t.Errorf("this never occurs: %s", situation)
		}
	}
}

// Goal: a founder waits out a cluster that runs on, however late writes and answers are.
func TestClocks_LateWrites(t *testing.T) {
	check(t, scope{seats: "vc", events: budget{claims: 2, delays: 1, failures: 1}},
		scope{seats: "vcc", events: budget{claims: 2, delays: 2, failures: 1}},
		"a member is outwaited", "a write is applied late", "an answer comes after the cover has ended",
		"a claim is read back", "a founder renews", "a third cluster serves")
}

// Goal: cover that passes between members ends in time, also if an answer was held.
func TestClocks_InheritedCover(t *testing.T) {
	check(t, scope{seats: "vlc", foreigners: true, events: budget{claims: 1, holds: 1}},
		scope{seats: "vvc", events: budget{claims: 1, holds: 2, delays: 1, changes: 1}},
		"a member is outwaited", "a held answer gives cover")
}

// Goal: a pod that was deleted by force is waited out, and only one that answers with another id is evidence.
func TestClocks_DeletedByForce(t *testing.T) {
	check(t, scope{seats: "vc", events: budget{claims: 2, forces: 1, restarts: 1}},
		scope{seats: "vvv", events: budget{claims: 2, forces: 2, restarts: 1}},
		"a member is outwaited", "a founding on evidence")
}

// Goal: an erased Roster gives no second master if all have the same timeout and TTL, even if it was a successor's.
func TestClocks_Erased(t *testing.T) {
	check(t, scope{seats: "vn", events: budget{claims: 1, resets: 1, delays: 1, ends: 1}},
		scope{seats: "vcn", events: budget{claims: 2, resets: 2, delays: 1, ends: 1}},
		"a blank Roster is outwaited", "a leader writes a blank Roster again", "a founding without a Wait")
}

// Goal: neither does it beside a pod that was deleted by force, for founders that have no list of pods.
func TestClocks_ErasedWithoutAList(t *testing.T) {
	check(t, scope{seats: "cc", events: budget{claims: 2, resets: 1, forces: 1}},
		scope{seats: "vvc", events: budget{claims: 2, resets: 1, forces: 1, delays: 1}},
		"a blank Roster is outwaited", "a leader writes a blank Roster again")
}

// Goal: a founder waits out the longest timeout of the members, while that rises and falls.
func TestClocks_DifferentTimeouts(t *testing.T) {
	check(t,
		scope{seats: "vlc", timeouts: "sls", foreigners: true, events: budget{claims: 1, changes: 2}},
		scope{seats: "vvc", timeouts: "sls", events: budget{claims: 1, changes: 2, delays: 1}},
		"a long timeout is outwaited", "the timeout falls")
}

// Goal: a Roster without a timeout is never waited out, and is replaced once a majority of its voters is gone.
func TestClocks_LeftBehind(t *testing.T) {
	check(t, scope{seats: "vvv", leftBehind: true, events: budget{claims: 1, ends: 1, restarts: 2}},
		scope{seats: "vvv", leftBehind: true, events: budget{claims: 2, ends: 2, restarts: 3, delays: 1}},
		"a founding on evidence", "a founding beside a silent member")
}

// Goal: no founder begins on evidence beside a cluster whose voters change, or whose last voter closes the Roster.
func TestClocks_Changes(t *testing.T) {
	check(t, scope{seats: "vll", events: budget{claims: 1, changes: 1, closes: 1}},
		scope{seats: "vvl", events: budget{claims: 1, changes: 2, closes: 1, restarts: 1}},
		"the voters change", "a founding on evidence", "a founding beside a silent member")
}

// Goal: a last voter spares its successor the timeout, and the Wait only if no term is left.
func TestClocks_Release(t *testing.T) {
	check(t, scope{seats: "vv", events: budget{claims: 2, closes: 1, secessions: 1}},
		scope{seats: "vv", events: budget{claims: 2, closes: 2, secessions: 1, changes: 1, delays: 1}},
		"a founding without a Wait", "a secession", "a third cluster serves")
}

// Goal: at most one of a pair goes on, although the Roster is erased and the outcome of a swap is unknown.
func TestClocks_Pair(t *testing.T) {
	check(t, scope{seats: "vv", events: budget{secessions: 2, delays: 1, resets: 1, claims: 1}},
		scope{seats: "vvc", events: budget{secessions: 2, delays: 2, resets: 1, claims: 1}},
		"a secession", "a secession is read back", "a fence is lifted", "a third cluster serves")
}

// Goal: the winner of a secession has each committed entry, although the voters change.
func TestClocks_PairInAChange(t *testing.T) {
	check(t, scope{seats: "vvl", events: budget{secessions: 1, changes: 2}},
		scope{seats: "vvl", events: budget{secessions: 2, changes: 3, delays: 1}},
		"a secession during a change", "the voters change", "a renewal during a change")
}

// Goal: that also holds if the Roster is erased during a change, and a founder waits out the pair.
func TestClocks_PairErasedInAChange(t *testing.T) {
	events := budget{secessions: 1, changes: 1, resets: 1, delays: 1, claims: 1}
	check(t, scope{seats: "vl", events: events}, scope{seats: "vvl", events: events},
		"a secession during a change", "a leader writes a blank Roster again", "a blank Roster is outwaited")
}

// Goal: the timeout falls safely after a secession from a partner that has a longer one.
func TestClocks_PairWithDifferentTimeouts(t *testing.T) {
	small, large := budget{secessions: 1, claims: 1}, budget{secessions: 2, claims: 1, changes: 1, delays: 1}
	check(t, scope{seats: "vvc", timeouts: "sls", foreigners: true, events: small},
		scope{seats: "vvc", timeouts: "sls", foreigners: true, events: large},
		"a secession", "the timeout falls", "a long timeout is outwaited")
}

// Goal: each condition on the caller is needed. Method: its scope breaks a promise with the mistake, and none without.
func TestClocks_MistakesOfTheCaller(t *testing.T) {
	for m, s := range map[mistake]scope{
		coversFromAnswer:   {seats: "vc", events: budget{claims: 1, delays: 1}},
		watchesFromSending: {seats: "vc", events: budget{claims: 1}},
		servesAtOnce:       {seats: "v", events: budget{claims: 1}},
		skipsFence:         {seats: "vv", events: budget{secessions: 1, delays: 1, resets: 1, changes: 1}},
		votesUnrecorded:    {seats: "vv", events: budget{secessions: 1, changes: 1}},
		addsUnrecorded:     {seats: "vcc", timeouts: "sls", events: budget{claims: 1, changes: 1}},
		addsUnwritten:      {seats: "vlc", timeouts: "sls", events: budget{claims: 1, changes: 2, delays: 1}},
		forgetsSilent:      {seats: "vlc", timeouts: "sls", events: budget{claims: 1}},
		servesRemoved:      {seats: "vlc", timeouts: "sls", events: budget{claims: 1, changes: 1}},
	} {
		t.Run(string(m), func(t *testing.T) {
			s.foreigners = len(s.seats) == podsMax
			check(t, s, s)
			s.mistake = m
			e := newExplorer(s)
			_, way := e.explore()
			if t.Logf("%s, after %q", e.broken, way); e.broken != twoMasters && e.broken != entryLost {
				t.Error("the mistake does no harm")
			}
		})
	}
}
