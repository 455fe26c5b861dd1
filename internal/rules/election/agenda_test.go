package election

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"veche/internal/dev/testenv"
)

// A world answers the requests of one steward in any order, and adds a rival and an application.
type world struct {
	*rand.Rand
	now      Time
	revision int64
	requests []Request
	queues   map[string][]Candidate
	terms    []Notice
	names    []string
}

func takeAny[T any](r *rand.Rand, all *[]T) T {
	at := r.IntN(len(*all))
	one := (*all)[at]
	*all = slices.Delete(*all, at, at+1)
	return one
}

// input returns something that can happen to the steward next.
func (w *world) input() func(*Steward) {
	name, now := w.names[w.IntN(len(w.names))], w.now
	queue := w.queues[name]
	switch n := w.IntN(100); {
	case n < 35 && len(w.requests) > 0:
		a := w.answer(takeAny(w.Rand, &w.requests))
		return func(s *Steward) { s.Answered(now, a) }
	case n < 45:
		rank := Rank{Ranked: w.IntN(4) > 0, Priority: w.Int64N(2), Spread: w.IntN(2) == 0}
		return func(s *Steward) { _ = s.Compete(name, "", rank) } // it may be in the queue
	case n < 47:
		return func(s *Steward) { s.Withdraw(name) }
	case n < 52 && len(w.terms) > 0:
		t := takeAny(w.Rand, &w.terms)
		end := []func(*Steward){
			func(s *Steward) { s.Done(t.Election, t.Token) }, func(s *Steward) { s.Stopping(t.Election, t.Token) },
			func(s *Steward) { s.Guard(t.Election, t.Token, now%2 == 0) },
		}
		if n%3 > 0 {
			w.terms = append(w.terms, t)
		}
		return end[n%3]
	case n < 55:
		w.revision++
		key := Key(name, 99) + Rank{Ranked: true, Priority: w.Int64N(5), Spread: true}.suffix()
		w.queues[name] = append(slices.Clone(queue), Candidate{Key: key, Lease: 99, Token: w.revision, Version: 1})
	case n < 62 && len(queue) > 0: // a key is deleted, or asks to preempt
		queue, w.revision = slices.Clone(queue), w.revision+1
		if queue[min(1+w.IntN(4)/3, len(queue)-1)].Version++; n < 58 {
			takeAny(w.Rand, &queue)
		}
		w.queues[name] = queue
	case n < 70:
		return func(s *Steward) { s.Ask(now) }
	case n < 71:
		fit := w.IntN(8) > 0
		return func(s *Steward) { s.SetFit(fit) }
	}
	queue, revision := w.queues[name], w.revision
	return func(s *Steward) { s.Seen(name, revision, queue) }
}

func (w *world) answer(r Request) Answer {
	a, queue := Answer{Request: r, Sent: w.now}, slices.Clone(w.queues[r.Election])
	switch w.revision++; r.Kind {
	case Grant:
		a.Lease, a.Successor = 100+w.revision, w.IntN(8) == 0
	case Enter:
		a.Token, a.Rank = w.revision, RankOf(r.Key())
		w.queues[r.Election] = append(queue, Candidate{Key: r.Key(), Lease: r.Lease, Token: a.Token, Version: 1})
	case Remove:
		w.queues[r.Election] = slices.DeleteFunc(queue, func(c Candidate) bool { return c.Token == r.Token })
	}
	return a
}

// Goal: a step decides the same as one that looks at every entry. Method: twins get the same random inputs.
func TestAgenda_MissesNothing(t *testing.T) {
	seed, occurred := testenv.Seed(t), map[NoticeKind]bool{}
	for run := range testenv.Size(uint64(200)) {
		w := &world{
			Rand: rand.New(rand.NewPCG(seed, run)), queues: map[string][]Candidate{}, names: []string{"a", "b", "c", "d"},
		}
		cfg := Config{TTL: 2000 * ms, Grace: 200 * ms, YieldGrace: Time(run%2) * 1500 * ms}
		clever, naive := NewSteward(0, cfg), NewSteward(0, cfg)
		for step := range 1000 {
			w.now += Time(w.Int64N(int64(20 * ms)))
			if w.IntN(200) == 0 {
				w.now += Time(w.Int64N(int64(cfg.TTL)))
			}
			input := w.input()
			if step == 950 {
				input = (*Steward).Close
			}
			input(clever)
			input(naive)
			naive.entries.touchAll()
			got, want := clever.Step(w.now), naive.Step(w.now)
			if got.Wake < want.Wake { // an ask has moved the end of a promise
				got.Wake = want.Wake
			}
			if !reflect.DeepEqual(got, want) || clever.Queued() != naive.Queued() {
				t.Fatalf("run %d, step %d: got %+v, want %+v", run, step, got, want)
			}
			w.requests = append(w.requests, got.Requests...)
			for _, n := range got.Notices {
				if occurred[n.Kind] = true; n.Kind == Elected {
					w.terms = append(w.terms, n)
				}
			}
		}
	}
	for _, kind := range []NoticeKind{Stopped, Overdue, Released, Unwatch, LeaseLost, Postponed, Clear, Yielding} {
		if !occurred[kind] {
			t.Errorf("there was no notice of the kind %d", kind)
		}
	}
}

// win is like elected, but adds a term to an existing steward.
func win(t *testing.T, s *Steward, now Time, name string, token int64) (looks int) {
	t.Helper()
	testenv.Check(t, s.Campaign(name, ""))
	enter := s.Step(now).Requests[0]
	looks, enter.Token = len(s.entries.stepped), token
	s.Answered(now, Answer{Request: enter})
	s.Seen(name, token, []Candidate{{Key: Key(name, 1), Token: token, Lease: 1}})
	expect(t, s.Step(now), []NoticeKind{Elected})
	return looks + len(s.entries.stepped)
}

// Goal: the work for one election does not depend on the number of the others, also while their jobs are ending.
func TestAgenda_LooksOnlyAtWhatHasChanged(t *testing.T) {
	const elections = 1000
	s, looks := elected(t, false), 0
	for n := range int64(elections) {
		looks += win(t, s, 2*ms, fmt.Sprint(n), 10+n)
	}
	s.Ask(2 * ms)
	for _, end := range []func(string, int64){func(name string, _ int64) { s.Withdraw(name) }, s.Done} {
		for n := range int64(elections) {
			end(fmt.Sprint(n), 10+n)
			s.Step(3 * ms)
			looks += len(s.entries.stepped)
		}
	}
	if looks > 10*elections || s.Queued() != 1 {
		t.Errorf("%d elections have taken %d looks, and %d keys are left", elections, looks, s.Queued())
	}
}

// Goal: each promise binds all terms, although most of those after an election look only at the new one.
func TestAsk_BindsManyTerms(t *testing.T) {
	s, repeated := elected(t, false), 0
	for n := range int64(4 * few) {
		now := Time(n+1) * 2 * ms
		if win(t, s, now, fmt.Sprint(n), 10+n); n == 3*few {
			renewed(s, now)
		}
		valid := Time(s.Ask(now)) * ms
		if s.promised.at < now {
			repeated++
		}
		if valid < s.promise(now)/10*9-3*ms {
			t.Fatalf("at %d ms, the promise is only %d ms", now/ms, valid/ms)
		}
		for _, e := range s.entries.all() {
			if e.term.bound < now+valid/9*10 {
				t.Fatalf("at %d ms, a promise of %d ms does not bind %s", now/ms, valid/ms, e.name)
			}
		}
	}
	if repeated < 2*few {
		t.Errorf("only %d promises were repeated", repeated)
	}
}
