package testbed

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"veche/internal/dev/memnet"
	"veche/internal/dev/testenv"
)

// A Store is the machine of the API server, whose requests can be late.
type Store struct {
	c      *Cluster
	name   string // on the time line
	addr   netip.AddrPort
	listen func(addr string) (net.Listener, error)

	mu       sync.Mutex // guards: the rest, and the state of the server
	delays   delays
	lags     map[lagKey]lag
	lastLate time.Time
	holds    []*Hold // those that have no request yet
	requests map[string]int
}

// delays apply to the requests of all members.
type delays struct {
	answer, write time.Duration
	losesAnswers  bool
}

// Lost is a delay that outlasts any test.
const Lost = 1000 * time.Hour

// A lag is how late the reads or the writes of one member are served, and how late their answers then are.
type lag struct{ request, answer time.Duration }

type lagKey struct {
	from   netip.Addr
	writes bool
}

// A passage has the faults that a request has met on arrival.
type passage struct {
	lag
	writes, loses bool
	hold          *Hold // may be nil
}

func (c *Cluster) newStore(name string, port uint16) *Store {
	c.Helper()
	s := &Store{c: c, name: name, lags: map[lagKey]lag{}, requests: map[string]int{}}
	if !c.isVirtual() {
		s.addr = netip.MustParseAddrPort(testenv.FreeAddr(c))
		s.listen = func(addr string) (net.Listener, error) { return net.Listen("tcp", addr) }
		return s
	}
	s.addr = netip.AddrPortFrom(c.newIP(), port)
	sockets := c.net.Start(s.addr.Addr())
	c.Cleanup(sockets.End)
	s.listen = sockets.Listen
	return s
}

// Requests returns how many requests of some kinds have arrived, or else of all.
func (s *Store) Requests(kinds ...string) (n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(kinds) == 0 {
		return s.requests[""]
	}
	for _, kind := range kinds {
		n += s.requests[kind]
	}
	return n
}

// Cut drops all packets between the server and some members. Cluster.Heal ends that too.
func (s *Store) Cut(members ...*Member) {
	s.c.Helper()
	s.c.needOthers(members)
	s.c.Notef("cut between %s and %v", s.name, members)
	s.changeLinks(members, cut)
}

// Delay sets how late the answers are. Each shows the moment at which its request came.
func (s *Store) Delay(d time.Duration) {
	s.change(fmt.Sprint("answers after ", d), func() { s.delays.answer = d })
}

// DelayWrites sets how late writes are compared and applied, even if their clients have given up.
func (s *Store) DelayWrites(d time.Duration) {
	s.change(fmt.Sprint("applies writes after ", d), func() { s.delays.write = d })
}

// DelayFor is DelayWrites for one member, and also sets how late the answers to its writes are.
func (s *Store) DelayFor(m *Member, request, answer time.Duration) {
	action := fmt.Sprintf("applies the writes of %s after %v, and answers them after a further %v", m, request, answer)
	s.change(action, func() { s.lags[lagKey{m.IP, true}] = lag{request, answer} })
}

// DelayReadsFor sets how late the reads of one member are served. Each answer shows that later moment.
func (s *Store) DelayReadsFor(m *Member, request time.Duration) {
	s.change(fmt.Sprintf("serves the reads of %s after %v", m, request), func() {
		key := lagKey{m.IP, false}
		s.lags[key] = lag{request, s.lags[key].answer}
	})
}

// DelayReadAnswersFor is Delay for the reads of one member.
func (s *Store) DelayReadAnswersFor(m *Member, answer time.Duration) {
	s.change(fmt.Sprintf("answers the reads of %s after %v", m, answer), func() {
		key := lagKey{m.IP, false}
		s.lags[key] = lag{s.lags[key].request, answer}
	})
}

// LoseAnswers has the server apply writes, but never answer them.
func (s *Store) LoseAnswers() {
	s.change("loses the answers to writes", func() { s.delays.losesAnswers = true })
}

// LastLate returns when a late request was last served, answered or given up.
func (s *Store) LastLate() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.lastLate
}

// heal ends the faults above, for later requests, and calls rest with the lock held.
func (s *Store) heal(rest func()) {
	s.change("is healthy", func() {
		s.delays, s.lags = delays{}, map[lagKey]lag{}
		rest()
	})
	if s.c.isVirtual() {
		s.changeLinks(s.c.Members, func(l *memnet.Link) { *l = memnet.Link{} })
	}
}

// arrive counts a request. The caller holds mu.
func (s *Store) arrive(from netip.Addr, kind string, writes bool) passage {
	s.requests[""]++
	s.requests[kind]++
	p := passage{lag: s.lags[lagKey{from, writes}], writes: writes, loses: writes && s.delays.losesAnswers}
	if p.answer += s.delays.answer; writes {
		p.request += s.delays.write
	}
	if at := slices.IndexFunc(s.holds, func(h *Hold) bool { return h.from == from && h.kind == kind }); at >= 0 {
		p.hold = s.holds[at]
		s.holds = slices.Delete(s.holds, at, at+1)
	}
	return p
}

// pass calls serve when a request is due, returns when its answer is, and reports whether that is to be sent.
// ctx must end when the request is answered or given up.
func (s *Store) pass(ctx context.Context, p passage, serve func()) bool {
	late := p.lag != lag{} || p.loses
	if late {
		context.AfterFunc(ctx, s.noteLate)
	}
	if p.writes {
		p.hold.wait()
	}
	s.sleep(p.request)
	if serve(); late {
		s.noteLate()
	}
	p.hold.wait()
	if s.sleep(p.answer); p.loses {
		<-ctx.Done()
	}
	return !p.loses
}

func (s *Store) noteLate() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lastLate = time.Now()
}

func (s *Store) sleep(d time.Duration) {
	if d > 0 {
		select {
		case <-time.After(d):
		case <-s.c.TB.Context().Done():
		}
	}
}

func (s *Store) change(action string, f func()) {
	s.c.Notef("%s %s", s.name, action)
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

func (s *Store) changeLinks(members []*Member, change func(*memnet.Link)) {
	for _, m := range members {
		s.c.net.Change(m.IP, s.addr.Addr(), change)
		s.c.net.Change(s.addr.Addr(), m.IP, change)
	}
}

// A Hold stops one request until Release.
type Hold struct {
	c        *Cluster
	from     netip.Addr
	kind     string
	reached  atomic.Bool
	released chan struct{}
}

func (s *Store) hold(m *Member, kind string) *Hold {
	h := &Hold{c: s.c, from: m.IP, kind: kind, released: make(chan struct{})}
	s.change(fmt.Sprintf("holds the next request of %s to %s", m, kind), func() { s.holds = append(s.holds, h) })
	return h
}

// Await waits until the request has arrived.
func (h *Hold) Await() {
	h.c.Helper()
	h.c.Until("a request to "+h.kind+" is held", h.reached.Load)
}

// Release lets the request go on. A write has been compared when it returns.
func (h *Hold) Release() {
	h.c.Notef("release the request to %s", h.kind)
	close(h.released)
	h.c.rest()
}

// wait returns at once if h is nil.
func (h *Hold) wait() {
	if h == nil {
		return
	}
	h.reached.Store(true)
	select {
	case <-h.released:
	case <-h.c.TB.Context().Done():
	}
}
