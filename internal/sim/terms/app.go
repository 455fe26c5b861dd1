package terms

import (
	"slices"

	"veche/internal/rules/election"
)

// app is an application that does its duties of docs/reference/protocol.md, but whose jobs may be slow to end.
type app struct {
	process
	profile
	machine int              // its place in world.apps
	known   election.Known   // from its latest known line
	tokens  map[string]int64 // of its latest terms
	wants   map[string]bool
	link    *link // to the current steward
	jobs    []*job
}

// job is a term that is not done.
type job struct {
	*election.Held
	link    *link
	ending  bool
	invalid bool // it was invalid after it had started
	final   Time // the deadline when it had to end; 0 before
}

// link is an application's side of its pipes to one steward.
type link struct {
	app        *app
	steward    *steward
	deadlines  election.Deadlines
	output     pipe // of the steward
	closed     bool
	unanswered int
}

func (w *world) startApp(machine int) *app {
	a := &app{process: process{w: w, clock: w.newClock()}, machine: machine, tokens: map[string]int64{}, profile: w.profiles[machine], wants: map[string]bool{}}
	for _, name := range a.names {
		a.wants[name] = true
	}
	a.connect()
	a.tick()
	return a
}

// connect starts a steward.
func (a *app) connect() {
	l := &link{app: a, deadlines: election.Deadlines{Grace: a.w.cfg.Grace}, output: pipe{to: &a.process}}
	a.link, l.steward = l, a.w.startSteward(l)
	for _, name := range a.names {
		a.campaign(name)
	}
}

// campaign enters a queue if that is wanted, unless a job from an earlier steward still runs.
func (a *app) campaign(name string) {
	if a.wants[name] && !slices.ContainsFunc(a.jobs, func(j *job) bool { return j.Election == name && j.link != a.link }) {
		rank := a.nextRank()
		a.link.send(func(s *election.Steward) {
			_ = s.Compete(name, a.value, rank) // a repeat is refused
			s.Group(name, setOf(name))
		})
	}
}

// toggle withdraws from a queue or enters it again.
func (a *app) toggle(name string) {
	if a.wants[name] = !a.wants[name]; a.wants[name] {
		a.campaign(name)
	} else {
		a.link.send(func(s *election.Steward) { s.Withdraw(name) })
	}
}

func (a *app) tick() {
	if a.link.unanswered++; a.link.unanswered > 20 {
		a.link.steward.end()
		a.link.lose()
	}
	a.link.ask()
	a.run(a.clock.when(a.now()+a.w.cfg.AskEvery()), a.tick)
}

// end tells a job to end, which takes a while.
func (a *app) end(t *election.Held) {
	at := slices.IndexFunc(a.jobs, func(j *job) bool { return j.Held == t })
	if at < 0 || a.jobs[at].ending {
		return
	}
	j, takes := a.jobs[at], a.w.upTo(8)
	if a.w.chance(4) {
		takes = a.w.upTo(150)
	}
	j.ending = true
	a.run(a.w.now+takes, func() {
		j.link.deadlines.Done(t)
		a.jobs = slices.DeleteFunc(a.jobs, func(other *job) bool { return other == j })
		done := func() { j.link.send(func(s *election.Steward) { s.Done(t.Election, t.Token) }) }
		done()
		if a.w.chance(3) {
			a.run(a.w.now+a.w.upTo(500), done) // a careless package says it twice
		}
		if j.link != a.link {
			a.campaign(t.Election)
		}
	})
}

// send writes a line to the steward.
func (l *link) send(line func(*election.Steward)) {
	if !l.closed {
		l.steward.read(line)
	}
}

// write has the application receive a line of the steward.
func (l *link) write(line func()) {
	l.output.send(l.app.w.delay(), func() {
		if !l.closed {
			l.app.w.checkTerms()
			line()
			l.app.w.checkTerms()
			l.expire()
		}
	})
}

func (l *link) ask() {
	n := l.deadlines.Ask(l.app.now())
	l.send(func(s *election.Steward) {
		ms := s.Ask(l.steward.now())
		l.write(func() {
			l.unanswered = 0
			for _, t := range l.deadlines.Promised(l.app.now(), n, ms) {
				l.app.w.checkStart(&job{Held: t, link: l})
			}
		})
	})
}

func (l *link) notice(n election.Notice) {
	switch n.Kind {
	case election.Elected:
		l.app.jobs = append(l.app.jobs, &job{Held: l.deadlines.Elected(n.Election, n.Token), link: l})
		l.ask()
	case election.Yielding:
		l.yield(n)
	default:
		l.app.end(l.deadlines.Stop(l.app.now(), n.Election, n.Token, n.Why))
	}
}

// yield lets a job take its time to end.
func (l *link) yield(n election.Notice) {
	a := l.app
	for _, j := range a.jobs {
		if j.link != l || j.Election != n.Election || j.Token != n.Token {
			continue
		}
		promised := j.Deadline
		a.run(a.w.now+a.slowYield, func() {
			if a.now() > promised && j.Valid(a.now()) {
				a.w.result["slow yield"]++
			}
			a.end(j.Held)
		})
	}
}

func (l *link) expire() {
	ending, wake := l.deadlines.Expire(l.app.now())
	for _, t := range ending {
		l.send(func(s *election.Steward) { s.Stopping(t.Election, t.Token) })
		l.app.end(t)
	}
	l.app.wake(wake, func() { l.app.link.expire() })
}

// lose closes the pipes, while the jobs still run, and starts another steward.
func (l *link) lose() {
	l.send((*election.Steward).Close)
	l.closed = true
	for _, t := range l.deadlines.Lost() {
		l.app.end(t)
	}
	l.app.connect()
}
