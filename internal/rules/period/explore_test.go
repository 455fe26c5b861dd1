package period

import (
	"hash/maphash"
	"slices"
	"strings"
	"testing"

	"veche/internal/dev/testenv"
)

// The explorer takes the steps of three starts in every order, so each may pause anywhere for any time. At each step
// a start may also be killed, or lose its answer, and a copy of its request may arrive at any later time.

type stage int

const (
	bidding stage = iota
	queued
	recording // it has its term
	working
	settling
	ended
)

// An actor is a start, as the steward drives it.
type actor struct {
	stage    stage
	bidder   Bidder
	step     Step      // while it bids
	admitted bool      // the record of its start has succeeded
	claim    Claim     // once it has won
	aside    Amendment // the answer that it writes beside its other steps
	outcome  Amendment
	orphan   string // the open claim that it has found first, if the claimant had ended by then
}

type world struct {
	key    string
	actors [3]actor
	runs   [8]int    // by day
	copy   Amendment // that is still on its way
	faults int       // how many more answers may be lost
	exact  bool      // no copy has arrived
}

type explorer struct {
	*testing.T
	seed    maphash.Seed
	seen    map[uint64]bool // the hashes of worlds
	path    []string
	reached map[string]int
}

func (e *explorer) visit(w world, who int, what string, change func(*world, *actor)) {
	e.path = append(e.path, "abc"[who:who+1], what)
	change(&w, &w.actors[who])
	if a := &w.actors[who]; a.stage == ended {
		*a = actor{stage: ended}
	}
	if slices.Max(w.runs[:]) > 1 {
		e.fail("a period runs twice")
	}
	if hash := maphash.Comparable(e.seed, w); !e.seen[hash] {
		e.seen[hash] = true
		e.reached[what]++
		e.expand(w)
	}
	e.path = e.path[:len(e.path)-2]
}

func (e *explorer) fail(what string) { e.Fatalf("%s: %s", what, strings.Join(e.path, " ")) }

func (e *explorer) expand(w world) {
	if w.copy.Value != "" {
		e.visit(w, 0, "sees a copy arrive", func(w *world, _ *actor) {
			w.key, w.copy, w.exact = applied(w.key, w.copy), Amendment{}, false
		})
	}
	for k, a := range w.actors {
		if a.stage == ended {
			continue
		}
		e.visit(w, k, "is killed", func(_ *world, a *actor) { a.stage = ended })
		if a.stage == bidding {
			e.bid(w, k)
		} else {
			e.hold(w, k)
		}
	}
}

// write applies an amendment. If its answer is lost, the start sends it again, and the first may arrive at any time.
func (e *explorer) write(w world, k int, what string, amendment Amendment, then func(*world, *actor)) {
	e.visit(w, k, what, func(w *world, a *actor) { w.key = applied(w.key, amendment); then(w, a) })
	if w.faults > 0 && w.copy.Value == "" {
		e.visit(w, k, "gets no answer", func(w *world, _ *actor) { w.copy, w.faults = amendment, w.faults-1 })
	}
}

func (e *explorer) bid(w world, k int) {
	switch a := w.actors[k]; a.step.Action {
	case Amend:
		e.write(w, k, "amends", a.step.Amendment, e.saw)
	case Read:
		e.visit(w, k, "reads", e.saw)
	default: // a term is over once its start has ended, and may be so before
		e.visit(w, k, "finds a term over", func(w *world, a *actor) { e.follow(a, a.bidder.Inspected(true)) })
		e.visit(w, k, "finds a term", func(w *world, a *actor) { e.follow(a, a.bidder.Inspected(false)) })
	}
}

func (e *explorer) saw(w *world, a *actor) {
	r, first := read(w.key), a.bidder.last == reading{}
	if first && r.isOpen() && w.actors[r.text[len(r.text)-2]-'A'].stage == ended {
		a.orphan = r.text
	}
	step := a.bidder.Saw(w.key)
	if step.Action == Yield && r.text == a.orphan && r.isOpen() && w.exact {
		e.fail("a start exits with 0 for a claimant that had ended")
	}
	e.follow(a, step)
}

func (e *explorer) follow(a *actor, step Step) {
	switch a.step = step; {
	case step.Action == Won:
		*a = actor{stage: queued, claim: step.Claim}
	case step.Action > Won:
		a.stage = ended
	case step.Action == Amend && step.Amendment.From != Prefix && strings.HasSuffix(step.Amendment.Value, waits+open):
		e.reached["takes a claim"]++
	}
}

// hold takes the steps of a start that has won.
func (e *explorer) hold(w world, k int) {
	a := w.actors[k]
	if answer, asked := a.claim.Answer(w.key); asked && a.aside.Value == "" {
		e.visit(w, k, "is asked", func(_ *world, a *actor) { a.aside = answer })
	} else if a.aside.Value != "" {
		e.write(w, k, "writes aside", a.aside, func(_ *world, a *actor) { a.aside = Amendment{} })
	}
	running := a.claim.Running(Runner{int64(k), 1})
	switch {
	case a.stage == settling:
		e.write(w, k, "settles", a.outcome, func(_ *world, a *actor) { a.stage = ended })
		return
	case a.stage == queued:
		e.write(w, k, "records its start", running, func(w *world, a *actor) {
			a.stage, a.admitted = recording, a.claim.MayBegin(w.key)
		})
	case a.stage == recording && a.admitted:
		e.visit(w, k, "runs", (*world).begin)
	case a.stage == working:
		e.visit(w, k, "succeeds", func(_ *world, a *actor) { a.stage, a.outcome = settling, a.claim.Done() })
	}
	e.visit(w, k, "fails", func(_ *world, a *actor) { a.stage, a.outcome = settling, a.claim.Failed("1") })
}

func (w *world) begin(a *actor) {
	a.stage, a.claim.Begun = working, true
	w.runs[a.claim.bid.At[len(Prefix)]-'0']++
}

// Goal: no period runs twice, and no start takes a claimant that had ended for a living one.
// Method: visit all states of three starts. The letters are t for an ordinary one, p for a patient one, n for one of
// the next period, and e for one that may claim that early.
func TestExplore_NoPeriodRunsTwice(t *testing.T) {
	for _, kinds := range testenv.Rows([]string{"ttt", "ttn", "ptn", "ten"}) {
		if t.Failed() {
			return
		}
		t.Run(kinds, func(t *testing.T) {
			w := world{key: "at 4.00 by z (Z), done", faults: 1, exact: true}
			for k, kind := range kinds {
				s := startAt(string(rune('a'+k)), 5, 0)
				switch s.Reads, s.Patient = 1, kind == 'p'; kind {
				case 'n':
					s.Bids[0] = bidAt(6, 0)
				case 'e':
					s.Bids = []Bid{bidAt(5, 23), {date(6, 0), date(6, 0), date(7, 0), date(5, 1), date(5, 0)}}
				}
				w.actors[k] = actor{bidder: Bidder{Start: s}}
				w.actors[k].step = w.actors[k].bidder.Begin()
			}
			e := explorer{T: t, seed: maphash.MakeSeed(), seen: map[uint64]bool{}, reached: map[string]int{}}
			e.expand(w)
			t.Log(len(e.seen), "states")
			if kinds == "ttt" {
				for _, event := range []string{"takes a claim", "runs", "sees a copy arrive", "is asked"} {
					if e.reached[event] == 0 {
						t.Errorf("no start %s", event)
					}
				}
			}
		})
	}
}
