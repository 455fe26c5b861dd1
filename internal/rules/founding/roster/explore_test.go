package roster

import (
	"flag"
	"hash/maphash"
	"strings"
	"testing"

	"veche/internal/dev/reach"
)

var larger = flag.Bool("larger", false, "explore scopes with millions of states")

const twoMasters = "two clusters may have a master"

// A scope bounds what happens.
type scope struct {
	// pods has a letter for each. At the start, v is a voter, l a learner, and c a Fresh candidate.
	// n may start later, and so may d, which uses DNS.
	pods      string
	events    budget
	lingering bool // pods may be unscheduled or finished
	rivals    bool // Surveys overlap, and begin before the founder's own pledge
	mistake   mistake
}

// intact reports whether the Roster records all clusters. Only then are terms outside of pods safe, and wrong dates.
func (s *scope) intact() bool { return s.events.resets == 0 && !strings.Contains(s.pods, "d") }

func newExplorer(s scope) *explorer {
	e := &explorer{scope: s, texts: []Roster{{}}, indexes: map[string]text{}, saw: map[string]bool{}, hopeful: map[uint64]bool{}, seed: maphash.MakeSeed()}
	c := &e.clusters[0]
	for p, kind := range s.pods {
		if kind == 'n' || kind == 'd' {
			continue
		}
		if e.start(p); kind == 'c' {
			continue
		}
		if p == 0 {
			e.turn(0)
		}
		if e.places[p].seat, e.places[p].used = c.epoch, true; kind == 'v' {
			c.now[p] = firstID(p)
		}
	}
	if e.founded > 0 {
		e.places[0].text = e.stored
		e.record(0, c, set{}, shortTTL)
		e.apply(0)
		e.hear(0)
	}
	e.settle()
	clear(e.saw)
	e.left = s.events
	return e
}

// explore returns the number of states, and the shortest way to a broken promise, or nil.
func (e *explorer) explore() (int, []step) {
	return reach.Search(e.world, e.steps, func(*world) bool {
		if e.broken == "" && e.mistake == "" {
			if e.must(e.recovers(), "no master follows"); e.broken != "" {
				e.broken += " once the faults stop"
			}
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

// Goal: no founder begins beside a cluster whose voters change.
func TestExplore_Changes(t *testing.T) {
	check(t, scope{pods: "vvl", events: budget{claims: 1, changes: 1, ends: 1}},
		scope{pods: "vvvl", events: budget{claims: 1, changes: 2}},
		"the voters change", "a founding beside a silent member")
}

// Goal: the writes of deposed leaders, and those that have timed out, hide no voter.
func TestExplore_LateWrites(t *testing.T) {
	check(t, scope{pods: "vl", events: budget{claims: 1, changes: 2, elections: 1, losses: 1}},
		scope{pods: "vvl", events: budget{claims: 1, changes: 2, elections: 1, losses: 1}},
		"a deposed leader writes", "a write is applied late")
}

// Goal: either of two voters can found alone by its own pledge, and only one succeeds if both do.
func TestExplore_TwoVoters(t *testing.T) {
	check(t, scope{pods: "vv", rivals: true, events: budget{claims: 2, losses: 1, restarts: 1}},
		scope{pods: "vv", rivals: true, events: budget{claims: 2, losses: 1, changes: 1, resets: 1}},
		"a founding beside a silent member", "a claim is refused", "a claim is read back", "a third cluster serves")
}

// Goal: a reset gives no second master, although the cluster moves to another pod meanwhile.
func TestExplore_Reset(t *testing.T) {
	check(t, scope{pods: "vnc", events: budget{claims: 1, resets: 1, joins: 1, changes: 1, ends: 1}},
		scope{pods: "vnc", events: budget{claims: 1, resets: 1, joins: 1, changes: 1, ends: 1, losses: 1, elections: 1}},
		"the voters change", "a founding after a reset", "a leader writes a blank Roster again", "a later founding does not wait")
}

// Goal: neither does a reset that erases a claim, whose founder may not know yet that it has succeeded.
func TestExplore_ResetClaims(t *testing.T) {
	check(t, scope{pods: "cn", rivals: true, events: budget{claims: 2, resets: 1, losses: 1, restarts: 1}},
		scope{pods: "ccn", events: budget{claims: 2, resets: 1, losses: 1, ends: 1}},
		"a claim is in the way", "a write is applied late", "a founding after a reset")
}

// Goal: a deployment can roll over to DNS and back.
func TestExplore_ToDNSAndBack(t *testing.T) {
	check(t, scope{pods: "vddn", events: budget{claims: 1, ends: 3, resets: 1}},
		scope{pods: "vddn", lingering: true, events: budget{claims: 2, ends: 3, resets: 1}},
		"a founding after DNS", "a third cluster serves")
}

// Goal: unscheduled and finished pods block nothing.
func TestExplore_LingeringPods(t *testing.T) {
	check(t, scope{pods: "vnn", lingering: true, events: budget{claims: 1, ends: 1, resets: 1}},
		scope{pods: "vvnn", lingering: true, events: budget{claims: 1, ends: 2, resets: 1, restarts: 1}},
		"a founding beside an unscheduled pod", "a founding beside a finished pod")
}

// Goal: a pod that was deleted by force counts while it answers.
func TestExplore_DeletedByForce(t *testing.T) {
	check(t, scope{pods: "vl", events: budget{claims: 2, forces: 1, ends: 1, changes: 1}},
		scope{pods: "vvl", events: budget{claims: 2, forces: 2, ends: 1, changes: 1}},
		"a deleted pod answers")
}

// Goal: a longer TTL is waited out, also after a reset, an election, or a cluster that has never served.
func TestExplore_LongerTTL(t *testing.T) {
	check(t, scope{pods: "v", events: budget{claims: 2, raises: 1, resets: 1, elections: 1, losses: 1}},
		scope{pods: "vv", events: budget{claims: 2, raises: 1, resets: 1, elections: 1, losses: 1}},
		"a long term is waited out", "a leader writes a blank Roster again", "a third cluster serves")
}

// Goal: a last voter spares its successor the wait only if no term is left.
func TestExplore_Close(t *testing.T) {
	check(t, scope{pods: "vll", events: budget{claims: 2, closes: 1, changes: 1}},
		scope{pods: "vvl", events: budget{claims: 2, closes: 2, changes: 1}},
		"a later founding does not wait", "a third cluster serves")
}

// Goal: tokens rise across foundings, although the clusters are busy and each founder has an earlier date.
func TestExplore_Tokens(t *testing.T) {
	check(t, scope{pods: "v", events: budget{claims: 2, loads: 3, closes: 1, elections: 1}},
		scope{pods: "vv", events: budget{claims: 2, loads: 3, closes: 1, elections: 1, losses: 1}},
		"a later revision is recorded", "a later founding does not wait", "a third cluster serves")
}

// Goal: each condition on the caller is needed. Method: its scope has two masters with the mistake, and none without.
func TestExplore_MistakesOfTheCaller(t *testing.T) {
	for m, s := range map[mistake]scope{
		listsFirst:         {pods: "cn", events: budget{claims: 2}},
		asksFirst:          {pods: "vc", events: budget{claims: 2}},
		asksBeforeList:     {pods: "vcc", events: budget{claims: 1, resets: 1, ends: 1}},
		writesBlindly:      {pods: "vv", events: budget{claims: 2}},
		confirmsFirst:      {pods: "vv", events: budget{claims: 1, elections: 1, changes: 1}},
		proposesFirst:      {pods: "vl", events: budget{claims: 1, changes: 1}},
		recordsEarly:       {pods: "v", events: budget{claims: 2, raises: 1}},
		promotesUnseated:   {pods: "vcc", events: budget{claims: 1, resets: 1, joins: 1, changes: 1}},
		grantsForSuccessor: {pods: "v", events: budget{claims: 1, raises: 1, losses: 1, resets: 1}},
	} {
		t.Run(string(m), func(t *testing.T) {
			check(t, s, s)
			s.mistake = m
			_, way := newExplorer(s).explore()
			if t.Logf("%q", way); way == nil {
				t.Error("the mistake does no harm")
			}
		})
	}
}
