package steward

import (
	"errors"
	"fmt"
	"math"
	"time"

	"veche/internal/election"
	"veche/internal/pgroup"
	"veche/internal/process"
)

// programs ends the programs that an application has started for its terms. The loop owns it.
//
// They are killed before their term is released, or when the lease is about to run out. If the steward
// dies, its watchdog kills them. If it is paused, the kernel kills it before the lease runs out.
type programs struct {
	*loop
	born  time.Duration
	terms map[string]*termPrograms // by election; only terms that have started a program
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
	token int64
	due   bool // a review is scheduled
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
	if _, held := p.rules.KeyOf(m.election, m.token); !held { // the line has crossed the term's end
		late := process.Programs{Mark: process.NewMark(), Since: p.born}
		defer late.Kill(p.cfg.Grace)
		return late.Add(program)
	}
	t := p.terms[m.election]
	if t == nil {
		t = &termPrograms{Programs: process.Programs{Mark: p.takeMark(), Since: p.born}, token: m.token}
		p.terms[m.election] = t
	}
	err := errors.Join(t.Add(program), p.guard(t.Mark))
	p.reviewLater(t)
	if err != nil {
		p.cfg.Log.Warn("a program may outlive its term", "election", m.election, "pid", m.pid, "err", err)
	}
	return nil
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
func (p *programs) guard(mark process.Mark) (err error) {
	if p.family == nil {
		p.family, err = process.NewFamily()
	}
	if err == nil && p.watchdog == nil && process.Guarded {
		if p.watchdog, err = p.family.NewWatchdog(process.Enclosure{Mark: mark.First()}); err == nil {
			p.addSweeper(p.watchdog)
		}
	}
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
	over := n.Kind == election.Released || (n.Kind == election.Stopped && n.Why == election.Deleted)
	if t := p.terms[n.Election]; over && t != nil && t.token == n.Token {
		p.kill(n.Election)
	}
}

// kill waits on the loop, so that no request is sent meanwhile. A process that is stuck in the kernel
// is not awaited for longer than the grace, since it will not run again either.
func (p *programs) kill(name string) {
	t := p.terms[name]
	delete(p.terms, name)
	if !t.Kill(p.cfg.Grace) {
		p.cfg.Log.Warn("programs of the term were killed, but have not ended yet", "election", name)
	}
	p.free = append(p.free, t.Mark)
}

// stepped keeps the programs from outliving the lease.
func (p *programs) stepped() {
	if len(p.terms) > 0 && now() >= p.rules.KillAt() {
		for name, t := range p.terms {
			p.rules.Stopping(name, t.token)
			p.kill(name)
		}
		p.again = true
	}
	at := p.rules.Sure()
	if len(p.terms) == 0 {
		at = 0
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
		p.alarm = time.AfterFunc(time.Duration(p.rules.KillAt()-now()), func() { p.post(func() {}) })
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
