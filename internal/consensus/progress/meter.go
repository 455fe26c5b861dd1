package progress

import "veche/raft"

// Work counts what a member was given and what it has done, in any unit.
type Work struct{ Given, Done uint64 }

// Step returns work that is done as soon as a count moves.
func Step(count uint64, waits bool) Work {
	if waits {
		return Work{count + 1, count}
	}
	return Work{count, count}
}

// A meter measures how long work waits. It follows the newest piece until that is done, and then the newest again.
type meter struct {
	follows    bool
	goal, done uint64
	age        raft.Duration // of that piece
	took       raft.Duration // the piece before, so that slow work does not look quick at each beginning
}

// measure records the state of the work, some time after the last call.
func (m *meter) measure(w Work, passed raft.Duration) {
	switch {
	case m.follows && w.Done >= m.done && w.Done < min(m.goal, w.Given):
		m.age, m.done = m.age+passed, w.Done
		return
	case m.follows || w.Done != m.done:
		m.took = m.age
	}
	m.follows, m.goal, m.done, m.age = w.Given > w.Done, w.Given, w.Done, 0
}

// latest returns how long work takes, or took when there last was some.
func (m *meter) latest() raft.Duration { return max(m.age, m.took) }

// waited is latest, but 0 while there is no work.
func (m *meter) waited() raft.Duration {
	if !m.follows {
		return 0
	}
	return m.latest()
}

// A peak remembers the longest wait for a while after it has ended.
type peak struct{ value, age raft.Duration }

func (p *peak) note(wait, passed, memory raft.Duration) {
	if p.age += passed; wait >= p.value || p.age > memory {
		*p = peak{value: wait}
	}
}
