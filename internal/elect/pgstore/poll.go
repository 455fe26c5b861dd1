package pgstore

import (
	"slices"
	"sync"
	"time"

	"veche/internal/elect/backend"
	"veche/internal/rules/election"
	"veche/internal/rules/table"
)

// The poller is the goroutine that keeps the watches of a client up to date, and ends overdue leases.
// A poll asks which names have changed, and reads those that were known to have changed.
type poller struct {
	c      *Client
	wake   chan struct{} // asks for a poll
	resume chan struct{} // says that there are watches, which need polls at the usual pace
	swept  time.Time     // when a poll last had sqlOrphans

	delivery sync.Mutex // is held while views are passed on, so that they arrive in their order

	mu       sync.Mutex // guards: the rest, and the fields of the watches
	revision int64      // up to which all changes are marked; only the poller changes it
	origin   origin
	polled   time.Time                  // when the latest poll that has been answered was sent
	watches  map[string]map[*watch]bool // by name
	due      []*watch                   // are to be read, in this order
	waiters  []chan struct{}            // see CatchUp
	entries  map[string]int             // how many are under way
	groups   map[string]bool            // see isGroup
	waiter   table.Waiter
}

// A watch is a call of Watch or Observe.
type watch struct {
	subject backend.Subject
	name    string // in the table
	seen    func(backend.View)
	ofRules bool // an entry into its queue is likely to follow

	due, ended bool
	expects    bool // see expect
	position   table.Position
	view       backend.View
	current    bool      // the view had all changes when the latest poll was sent
	confirmed  time.Time // otherwise it had those up to then; zero before the first read
}

func newPoller(c *Client) *poller {
	return &poller{
		c: c, wake: make(chan struct{}, 1), resume: make(chan struct{}, 1), watches: map[string]map[*watch]bool{},
		groups: map[string]bool{}, entries: map[string]int{},
		waiter: table.Waiter{Pace: table.Pace{TTL: table.Time(c.cfg.TTL)}},
	}
}

func (p *poller) run() {
	var next <-chan time.Time // nil without watches
	var waiters []chan struct{}
	for {
		select {
		case <-p.resume:
			if next == nil {
				next = p.next()
			}
			continue
		case <-p.wake:
		case <-next:
		case <-p.c.ctx.Done():
			return
		}
		p.mu.Lock()
		watching := len(p.watches) > 0
		waiters, p.waiters, next = p.waiters, nil, nil
		p.mu.Unlock()
		if watching {
			if p.poll() && len(waiters) > 0 {
				p.poll()
			}
			next = p.next()
		}
		for _, w := range waiters {
			close(w)
		}
	}
}

func (p *poller) next() <-chan time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	return time.After(time.Duration(p.waiter.Next(p.c.now())))
}

// poll polls once, and reports whether watches are still due. It shows no queue with a lease that it can end, so a
// candidate that does not wait finds the lock of a killed one free.
func (p *poller) poll() (more bool) {
	batch := p.take()
	a, sent, err := p.read(batch)
	if err == nil && p.endLeases(a) {
		a, sent, err = p.read(batch)
	}
	if err != nil { // the client is closed
		return false
	}
	more = p.apply(batch, a, sent)
	p.deliver(batch)
	return more
}

// deliver passes the latest views of some watches on.
func (p *poller) deliver(watches []*watch) {
	p.delivery.Lock()
	defer p.delivery.Unlock()
	for _, w := range watches {
		p.mu.Lock()
		v := w.view
		p.mu.Unlock()
		w.seen(v)
	}
}

// take returns the watches to read next.
func (p *poller) take() (batch []*watch) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for ; len(p.due) > 0 && len(batch) < subjectsMax; p.due = p.due[1:] {
		if w := p.due[0]; !w.ended {
			w.due, w.expects, batch = false, false, append(batch, w)
		}
	}
	return batch
}

// read returns the rows of sqlOddLeases and sqlChanges, and for a batch those of sqlRead.
func (p *poller) read(batch []*watch) (a answer, sent time.Time, err error) {
	names := map[bool][]string{}
	for _, w := range batch {
		names[w.subject.Queue] = append(names[w.subject.Queue], w.name)
	}
	statements := []statement{bind(sqlOddLeases), bind(sqlChanges, p.revision)}
	if time.Since(p.swept) > p.c.cfg.TTL/2 {
		statements[0], p.swept = bind(sqlOddLeases+sqlOrphans), time.Now()
	}
	if len(batch) > 0 {
		statements = append(statements, bind(sqlRead, names[true], names[false]))
	}
	r := request{kind: read, urgent: true, vital: true, bulky: len(batch) > 0, statements: func() []statement {
		sent = time.Now()
		return statements
	}}
	a, err = p.c.call(p.c.ctx, r)
	// A key is visible once its wait for a synchronous standby is cancelled, and yet a fail-over may undo it.
	// So after an entry with an unknown outcome, a view counts only once a later write is confirmed.
	if err == nil && p.c.doubtsEntry.Load() {
		_, err = p.c.call(p.c.ctx, request{kind: write, vital: true, statements: fixed()})
	}
	return a, sent, err
}

// endLeases does what the calendar decides on the leases in an answer, and reports whether it has written.
func (p *poller) endLeases(a answer) bool {
	var statements []statement
	p.c.mu.Lock()
	for _, fields := range a.rows[0] {
		r := row(fields)
		l := table.Lease{
			ID: r.number(0), Renewed: table.Micros(r.number(1)), TTL: table.Micros(r.number(2)), Place: string(r[3]),
		}
		switch p.c.calendar.Judge(p.c.now(), l) {
		case table.Overdue:
			statements = append(statements, bind(sqlExpire, l.ID, l.Renewed, text(a.Place)), dropLost(l, a.Place))
		case table.Inherited, table.Postdated:
			statements = append(statements, bind(sqlRedate, l.ID, l.Renewed))
		}
		if len(statements) >= subjectsMax {
			break
		}
	}
	p.c.mu.Unlock()
	if len(statements) == 0 {
		return false
	}
	_, err := p.c.call(p.c.ctx, request{kind: write, urgent: true, vital: true, statements: fixed(statements...)})
	return err == nil
}

// apply updates the watches, and reports whether some are due.
func (p *poller) apply(batch []*watch, a answer, sent time.Time) bool {
	keys, hinting := map[backend.Subject][]election.Candidate{}, map[string]bool{}
	for _, r := range slices.Concat(a.rows[2:]...) {
		e := parseEntry(r)
		keys[e.Subject], hinting[e.Key] = append(keys[e.Subject], e.Candidate), row(r).isTrue(8)
	}
	now, lease := p.c.now(), p.c.ownLease()

	p.mu.Lock()
	defer p.mu.Unlock()
	p.waiter.Hears = p.c.hinting.Load()
	for _, w := range batch {
		if w.view.Revision > a.Revision && a.origin == p.origin {
			continue // an entry has overtaken this poll
		}
		queue := keys[w.subject]
		if w.ended || p.groups[w.name] {
			p.waiter.Forget(&w.position)
		} else {
			p.waiter.Saw(now, &w.position, queueOf(lease, w.view.Keys, queue, hinting))
		}
		w.view, w.confirmed = backend.View{Revision: a.Revision, Keys: queue}, sent
	}
	p.markChanged(a, batch)
	for _, w := range batch {
		w.current = !w.due
	}
	p.revision, p.origin, p.polled = a.Revision, a.origin, sent
	if until := p.waiter.ListensUntil(now); table.Time(p.c.listensUntil.Swap(int64(until))) <= now && now < until {
		signal(p.c.listens)
	}
	if len(p.due) > 0 {
		signal(p.wake)
	}
	return len(p.due) > 0
}

// queueOf returns what a read shows to the candidate with a lease. hinting has the keys whose stewards send hints.
func queueOf(lease int64, before, queue []election.Candidate, hinting map[string]bool) table.Queue {
	place := slices.IndexFunc(queue, func(c election.Candidate) bool { return c.Lease == lease })
	return table.Queue{
		Place: place, Moved: len(queue) > 1 && !slices.Equal(queue, before),
		Hinted: !slices.ContainsFunc(queue[:max(place, 0)], func(c election.Candidate) bool { return !hinting[c.Key] }),
	}
}

// markChanged marks the watches whose views lack a change that a poll reports. The caller holds mu.
func (p *poller) markChanged(a answer, read []*watch) {
	markBefore := func(revision int64, watches map[*watch]bool) {
		for w := range watches {
			if w.view.Revision < revision {
				p.mark(w)
			}
		}
	}
	var all int64 // the revision of a change that may concern any name
	for _, r := range a.rows[1] {
		if name, revision := row(r).bytes(0), row(r).number(1); name == "" {
			all = revision
		} else {
			markBefore(revision, p.watches[name])
		}
	}
	if all == 0 && a.origin == p.origin {
		return
	}
	for _, watches := range p.watches {
		markBefore(all, watches)
		for w := range watches {
			if a.origin != p.origin && !slices.Contains(read, w) {
				p.mark(w)
			}
		}
	}
}

// mark has a watch read at once. The caller holds mu.
func (p *poller) mark(w *watch) {
	if !w.due {
		w.confirmed, w.current = p.confirmed(w), false
		w.due, p.due = true, append(p.due, w)
		signal(p.wake)
	}
}

// confirmed returns up to when the view of a watch had all changes. The caller holds mu.
func (p *poller) confirmed(w *watch) time.Time {
	if w.current {
		return p.polled
	}
	return w.confirmed
}

// wrote marks the watches of a name that has changed.
func (p *poller) wrote(name string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for w := range p.watches[name] {
		p.mark(w)
	}
}

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
