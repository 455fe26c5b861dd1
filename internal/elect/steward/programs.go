package steward

import (
	"errors"
	"fmt"
	"log/slog"
	"math"
	"time"

	"veche/internal/rules/election"
	"veche/internal/sys/pgroup"
	"veche/internal/sys/process"
)

// programs ends the programs that an application has started for its terms. The loop owns it.
//
// They are killed before their term is released, or when the lease is about to run out. If the steward
// dies, its watchdog kills them. If it is paused, the kernel kills it before the lease runs out.
type programs struct {
	*loop
	born  time.Duration
	terms map[string]*termPrograms // by election; only terms whose programs may run
	next  process.Mark             // for the next term
	free  []process.Mark           // of terms that have ended

	family   *process.Family // nil until it is needed
	watchdog *process.Watchdog
	deadline *process.Deadline // nil until the first program
	armed    election.Time     // what deadline is set to
	alarm    *time.Timer       // wakes the loop before that
}

type termPrograms struct {
	process.Programs
	token  int64
	roots  process.Roots
	due    bool // a review is scheduled
	killed bool // some were not seen to end
}

func newPrograms(l *loop, family *process.Family) *programs {
	return &programs{loop: l, family: family, born: process.Now(), terms: map[string]*termPrograms{}, next: process.NewMark()}
}

// bind carries out the line program. app may be nil.
func (p *programs) bind(app *process.Ancestor, m message) error {
	if m.pid < 2 || m.pid > math.MaxInt32 || !app.MayHaveStarted(int(m.pid)) {
		return errors.New("PID must be a program of the process that hello has named")
	}
	program := pgroup.Program{PID: int(m.pid), Tag: m.value}
	t := p.of(m)
	if t == nil { // the line has crossed the term's end
		late := process.Programs{Mark: process.NewMark(), Since: p.born}
		err := late.Add(program)
		if !late.Kill(p.cfg.Grace) {
			p.warn(m, errors.New("it was named after the term, and has not ended at SIGKILL"))
		}
		return err
	}
	if err := errors.Join(t.Add(program), p.guard(m.election, t)); err != nil {
		p.warn(m, err)
	}
	t.roots.Add(program.PID)
	p.reviewLater(t)
	return nil
}

// of returns the programs of the term that a line names, or nil if that term can take no more.
func (p *programs) of(m message) *termPrograms {
	t := p.terms[m.election]
	if _, held := p.rules.KeyOf(m.election, m.token); !held || (t != nil && t.killed) {
		return nil
	}
	if t == nil {
		t = &termPrograms{Programs: process.Programs{Mark: p.takeMark(), Since: p.born}, token: m.token}
		p.terms[m.election] = t
	}
	return t
}

func (p *programs) warn(m message, why error) {
	p.cfg.Log.Warn("a program may outlive its term, since Veche cannot track it; have the job end it", "election",
		m.election, "pid", m.pid, "err", why)
}

func (p *programs) takeMark() (mark process.Mark) {
	if n := len(p.free); n > 0 {
		mark, p.free = p.free[n-1], p.free[:n-1]
		return mark
	}
	p.next++
	return p.next - 1
}

// guard prepares for the steward's own failure, unless it has.
func (p *programs) guard(name string, t *termPrograms) (err error) {
	if p.family == nil {
		p.family, err = process.NewFamily()
	}
	if err == nil && p.watchdog == nil && process.Guarded {
		if p.watchdog, err = p.family.NewWatchdog(process.Enclosure{Mark: t.Mark.First()}, p.cfg.StderrFile); err == nil {
			p.addSweeper(p.watchdog)
		}
	}
	noteTerm(p.watchdog, t.Mark, name, t.token)
	if err == nil && p.deadline == nil {
		p.deadline, err = process.NewDeadline()
	}
	if err != nil {
		return fmt.Errorf("guard against the steward's failure: %w", err)
	}
	return nil
}

func (p *programs) reviewLater(t *termPrograms) {
	if t.due {
		return
	}
	t.due = true
	p.after(process.ReviewEvery, func() {
		if t.due = false; t.Review() {
			p.reviewLater(t)
		}
	})
}

// notice kills the programs of a term before its key is deleted, or when a successor may be running.
func (p *programs) notice(n election.Notice) {
	over := n.Kind == election.Clear || (n.Kind == election.Stopped && n.Why == election.Deleted)
	if t := p.terms[n.Election]; over && t != nil && t.token == n.Token {
		p.kill(n.Election)
	}
	if t := p.terms[n.Election]; n.Kind == election.Released && t != nil {
		p.cfg.Log.Error("programs of the term have not ended within a TTL, and may run beside the next master; find "+
			"and kill them", "election", n.Election, "other_users", t.roots.Foreign())
		delete(p.terms, n.Election) // their mark is not used again
	}
}

// kill kills the programs of a term, unless it has. It waits on the loop for up to the grace.
func (p *programs) kill(name string) {
	if t := p.terms[name]; !t.killed {
		t.killed = true
		if p.pursue(name, t, p.cfg.Grace); p.terms[name] == t {
			p.cfg.Log.Warn("programs of the job have not ended yet, so its release waits for up to a TTL, and the "+
				"next master with it", "election", name)
		}
		if t.Struck {
			advice := slog.String("to_prevent", pgroup.KilledRemedy)
			if p.rules.Works(name, t.token) || p.history.death.Reason != "" {
				advice = slog.String("why", "the term has run out before its job has returned, or the application has died")
			}
			p.cfg.Log.Warn(pgroup.KilledText, "election", name, "token", t.token, advice)
		}
	}
}

// pursue kills the programs of a term again and again, and forgets them once all have ended.
func (p *programs) pursue(name string, t *termPrograms, wait time.Duration) {
	if p.terms[name] != t {
		return // the term is released
	}
	foreign := t.roots.Foreign() // while their parents live
	if !t.Kill(wait) || len(foreign) > 0 {
		p.after(process.ReviewEvery, func() { p.pursue(name, t, 0) })
		return
	}
	noteTerm(p.watchdog, t.Mark, name, 0)
	delete(p.terms, name)
	p.free = append(p.free, t.Mark)
}

// stepped keeps the programs from outliving the lease.
func (p *programs) stepped() {
	var at election.Time
	for name, t := range p.terms {
		switch {
		case t.killed:
		case p.now() >= p.rules.KillAt():
			p.rules.Stopping(name, t.token)
			p.kill(name)
			p.again = true
		default:
			at = p.rules.Sure()
		}
	}
	if at == p.armed || p.deadline == nil {
		return
	}
	p.armed = at
	if err := p.deadline.Set(time.Duration(at)); err != nil {
		p.fail(err)
	}
	if p.alarm != nil {
		p.alarm.Stop()
	}
	if at != 0 {
		p.alarm = time.AfterFunc(time.Duration(p.rules.KillAt()-p.now()), func() { p.post(func() {}) })
	}
}

// dismantle is called after the loop has ended.
func (p *programs) dismantle() {
	for name := range p.terms {
		p.kill(name)
	}
	if p.watchdog != nil {
		p.watchdog.Dismiss()
	}
}
