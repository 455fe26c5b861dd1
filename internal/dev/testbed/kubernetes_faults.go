package testbed

import (
	"fmt"
	"net/http"
	"net/netip"
	"sync/atomic"
	"time"

	"veche/internal/dev/memnet"
)

// apiFaults are those of an API server. A request keeps the ones that it has met on arrival.
type apiFaults struct {
	delay, writeDelay time.Duration
	losesAnswers      bool
	forbidden         []string // kinds of requests
	intercept         func(http.ResponseWriter, *http.Request) bool
}

// Lost is a delay that outlasts any test.
const Lost = 1000 * time.Hour

// A lag is how late the reads or the writes of one member are served, and how late their answers then are.
type lag struct{ request, answer time.Duration }

type lagKey struct {
	from   netip.Addr
	writes bool
}

// Down closes the server's port and its connections.
func (k *Kubernetes) Down() {
	k.c.Notef("Kubernetes is down")
	k.stop()
}

// Cut drops all packets between the server and some members. Cluster.Heal ends that too.
func (k *Kubernetes) Cut(members ...*Member) {
	k.c.Helper()
	k.c.needOthers(members)
	k.c.Notef("cut between Kubernetes and %v", members)
	k.changeLinks(members, cut)
}

// Delay sets how late the answers are. Each shows the moment at which its request came.
func (k *Kubernetes) Delay(d time.Duration) {
	k.change(fmt.Sprint("answers after ", d), func() { k.faults.delay = d })
}

// DelayWrites sets how late writes are compared and applied, even if their clients have given up.
func (k *Kubernetes) DelayWrites(d time.Duration) {
	k.change(fmt.Sprint("applies writes after ", d), func() { k.faults.writeDelay = d })
}

// DelayFor is DelayWrites for one member, and also sets how late the answers to its writes are.
func (k *Kubernetes) DelayFor(m *Member, request, answer time.Duration) {
	action := fmt.Sprintf("applies the writes of %s after %v, and answers them after a further %v", m, request, answer)
	k.change(action, func() { k.lags[lagKey{m.IP, true}] = lag{request, answer} })
}

// DelayReadsFor sets how late the reads of one member are served. Each answer shows that later moment.
func (k *Kubernetes) DelayReadsFor(m *Member, request time.Duration) {
	k.change(fmt.Sprintf("serves the reads of %s after %v", m, request), func() {
		key := lagKey{m.IP, false}
		k.lags[key] = lag{request, k.lags[key].answer}
	})
}

// DelayReadAnswersFor is Delay for the reads of one member.
func (k *Kubernetes) DelayReadAnswersFor(m *Member, answer time.Duration) {
	k.change(fmt.Sprintf("answers the reads of %s after %v", m, answer), func() {
		key := lagKey{m.IP, false}
		k.lags[key] = lag{k.lags[key].request, answer}
	})
}

// LastLate returns when a late request was last served, answered or given up.
func (k *Kubernetes) LastLate() time.Time {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.lastLate
}

func (k *Kubernetes) noteLate() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.lastLate = time.Now()
}

// LoseAnswers has the server apply writes, but never answer them.
func (k *Kubernetes) LoseAnswers() {
	k.change("loses the answers to writes", func() { k.faults.losesAnswers = true })
}

// Forbid takes a right away, such as that to "update" "leases" or to "list" "pods".
func (k *Kubernetes) Forbid(verb, resource string) {
	kind := verb + " " + resource
	k.change("forbids to "+kind, func() { k.faults.forbidden = append(k.faults.forbidden, kind) })
}

// Intercept shows each request to a function first, which reports whether it has answered, as a proxy might.
func (k *Kubernetes) Intercept(f func(http.ResponseWriter, *http.Request) bool) {
	k.change("is behind a proxy", func() { k.faults.intercept = f })
}

// Heal ends all the faults above, for later requests. It neither creates a Lease nor releases a Hold.
func (k *Kubernetes) Heal() {
	k.change("is healthy", func() { k.faults, k.lags = apiFaults{}, map[lagKey]lag{} })
	k.changeLinks(k.c.Members, func(l *memnet.Link) { *l = memnet.Link{} })
	if k.server == nil {
		k.start()
	}
}

func (k *Kubernetes) changeLinks(members []*Member, change func(*memnet.Link)) {
	for _, m := range members {
		k.c.net.Change(m.IP, k.addr.Addr(), change)
		k.c.net.Change(k.addr.Addr(), m.IP, change)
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

// HoldRead holds the answer to the member's next read of the Lease.
func (k *Kubernetes) HoldRead(m *Member) *Hold { return k.hold(m, "get leases") }

// HoldWrite holds the member's next write before it is compared and applied, even if the member gives up.
func (k *Kubernetes) HoldWrite(m *Member) *Hold { return k.hold(m, "update leases") }

func (k *Kubernetes) hold(m *Member, kind string) *Hold {
	h := &Hold{c: k.c, from: m.IP, kind: kind, released: make(chan struct{})}
	k.change(fmt.Sprintf("holds the next request of %s to %s", m, kind), func() { k.holds = append(k.holds, h) })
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
