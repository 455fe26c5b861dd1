package whole

import (
	"sync"
	"sync/atomic"
	"time"

	"veche/internal/dev/testbed"
)

// masters checks the terms of one election: they never overlap, and their tokens rise.
type masters struct {
	*run
	name   string
	tenure atomic.Int64 // the time.Duration after which a master gives way; 0 for never

	stores     bool        // each put has a key of its own, which later masters read; see stored_test.go
	onlyElects bool        // there are no puts
	readiness  chan string // the answer to a line ready: why not, or ""

	mu     sync.Mutex // guards: last, stored
	last   term
	stored write // the latest that was acknowledged
}

// A term is what an application has been promised.
type term struct {
	holder *application
	token  int64
	until  time.Duration
}

func (r *run) newMasters(name string) *masters {
	return &masters{run: r, name: name, readiness: make(chan string, 1)}
}

// begin records that a job starts.
func (m *masters) begin(t term) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.now() < m.last.until {
		m.violated("two masters: %s begins at %v, and the term of %s lasts until %v", t.holder.machine, m.now(), m.last.holder.machine, m.last.until)
	}
	if t.token <= m.last.token {
		m.violated("the token %d of %s follows %d", t.token, t.holder.machine, m.last.token)
	}
	m.last = t
	m.saw("a term in " + m.name)
}

// update records a new deadline. An application extends no term that has run out, so only the last one matters.
func (m *masters) update(t term) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.last.holder == t.holder && m.last.token == t.token {
		m.last = t
	}
}

// endApplications records that the jobs on a machine have ended. Its steward must have ended before.
func (m *masters) endApplications(machine *testbed.Member) {
	m.Pass(time.Millisecond) // for the steward's last lines
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.last.holder != nil && m.last.holder.machine == machine.Name {
		m.last.until = 0
	}
}

func (m *masters) lastToken() int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.last.token
}

// present returns the name of the machine whose term is valid, or "".
func (m *masters) present() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.now() >= m.last.until {
		return ""
	}
	return m.last.holder.machine
}

func (m *masters) awaitTerm() { m.Helper(); m.awaitMore("a term in " + m.name) }

func (m *masters) awaitWrite() { m.Helper(); m.awaitMore("a master's put in " + m.name) }
