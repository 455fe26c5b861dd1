package monitor

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"sync"
	"time"

	"veche/internal/service/api"
	"veche/internal/service/listen"
	"veche/internal/sys/network"
	"veche/internal/sys/secure"
)

// DashboardConfig configures a Dashboard. Members is required.
type DashboardConfig struct {
	// Viewer is the name of the server that shows the page.
	Viewer string
	// Members returns the members. The first dashboardMembersMax of them are polled.
	Members func() []DashboardMember
	// Self is the member that is asked through Local and not over the network; 0 if
	// there is none.
	Self  api.ID
	Local func(after string) *api.LookReport
	// Keys are those with which members are asked over TLS; nil if they speak none.
	Keys *secure.Keys
	// DialPeer connects to the peer ports of members; nil if they are asked at their client ports.
	DialPeer api.PeerDialer
	// Faults is the URL of the fault-injection endpoint; empty disables it.
	Faults string
	// Stopping ends all readers when it is closed.
	Stopping <-chan struct{}
}

// DashboardMember is a member that the dashboard polls.
type DashboardMember struct {
	ID      api.ID
	Name    string
	Client  string // host:port for clients; empty if not known
	Cluster string // 128 bits in hex; empty if not known

	asked string // where it is polled; empty means Client
}

// Dashboard polls all members a few times a second while it has readers, once for all
// of them. It keeps the last state of a member that does not answer.
type Dashboard struct {
	refusals *listen.Refusals // nil unless it is of a server

	cfg       DashboardConfig
	started   time.Time
	transport *http.Transport
	dial      network.DialFunc // nil for the kernel's network
	protected func() bool      // reports whether authentication is enabled on this member; may be nil

	mu        sync.Mutex // guards: all below
	readers   int
	stop      context.CancelFunc // ends run
	done      chan struct{}      // closed when run has ended
	views     map[api.ID]*memberView
	shown     []*memberView // the members of the newest frame, in its order
	lastEvent uint64        // number of the newest event
	frame     []byte        // the newest FrameReport, as JSON
	frames    uint64        // number of frames so far
	complete  bool          // since the first reader came, every member in frame has answered or failed
	rounds    uint64        // frames since the first reader came
	next      chan struct{}
}

// memberView is what the dashboard knows of a member.
type memberView struct {
	member      DashboardMember
	polling     bool // a request is in progress
	polled      bool // answered or failed since the first reader came
	look        *api.LookReport
	at          time.Time // when look was taken; zero if the member never answered
	roundTrip   time.Duration
	clockOffset time.Duration // its clock minus ours
	trouble     string        // why look is not newer; see FrameMember
	last        string        // id of the newest of events
	events      []feedEvent   // the newest dashboardEventsMax
}

// feedEvent is an event of a member, or a gap in its events.
type feedEvent struct {
	number uint64
	json   []byte
	repeat bool
}

// gap represents events that the member no longer keeps.
type gap struct {
	ID     string    `json:"id"`
	At     time.Time `json:"at"`
	Kind   string    `json:"kind"` // "gap"
	Node   api.Named `json:"node"`
	Missed int64     `json:"missed"`
}

// NewDashboard returns a Dashboard, which does nothing until it has a reader. Close it
// after use.
func NewDashboard(cfg DashboardConfig) *Dashboard {
	tr := api.MemberTransport(cfg.Keys)
	tr.MaxConnsPerHost, tr.IdleConnTimeout = 1, listen.PeerIdleMax
	return &Dashboard{cfg: cfg, started: time.Now(), views: map[api.ID]*memberView{}, next: make(chan struct{}), transport: tr}
}

// newDashboard returns a dashboard of the members in the configuration.
func (s *Monitor) newDashboard() *Dashboard {
	d := NewDashboard(DashboardConfig{
		Viewer: s.cfg.Member.Name, Self: api.ID(s.cfg.Member.Self), Local: s.look, Keys: s.cfg.Keys, DialPeer: s.cfg.DialPeer, Stopping: s.cfg.Running.Done(),
		Members: func() (all []DashboardMember) {
			st := s.cfg.Service.State()
			for _, m := range st.Config.Members {
				all = append(all, DashboardMember{ID: api.ID(m.ID), Name: m.Name, Client: m.ClientAddr, Cluster: st.ClusterHex(), asked: api.AddressOf(&m, s.cfg.DialPeer)})
			}
			return all
		},
	})
	d.protected = s.protected
	d.dial = s.cfg.Dial
	return d
}

// now returns the time for frames. It never goes back, even if the machine's clock is
// set.
func (d *Dashboard) now() time.Time { return d.started.Add(time.Since(d.started)) }

// Close closes idle connections. It must be called after the last reader has left.
func (d *Dashboard) Close() { d.transport.CloseIdleConnections() }

// join adds a reader; the first one starts polling. It returns false if there are too
// many.
func (d *Dashboard) join() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.readers >= DashboardReadersMax {
		return false
	}
	if d.readers++; d.readers > 1 {
		return true
	}
	ctx, cancel := context.WithCancel(context.Background())
	d.stop, d.done = cancel, make(chan struct{})
	d.rounds = 0
	for _, s := range d.views {
		s.polled = false
	}
	go d.run(ctx, d.done)
	return true
}

// leave removes a reader; the last one stops polling and waits for its end.
func (d *Dashboard) leave() {
	d.mu.Lock()
	d.readers--
	last, done := d.readers == 0, d.done
	if last {
		d.stop()
	}
	d.mu.Unlock()
	if last {
		<-done
	}
}

// polling reports whether there are readers, or run has not ended yet.
func (d *Dashboard) polling() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	select {
	case <-d.done:
		return d.readers > 0
	default:
		return d.done != nil
	}
}

// run polls all members and publishes a frame at each interval, until ctx ends.
func (d *Dashboard) run(ctx context.Context, done chan<- struct{}) {
	defer close(done)
	var asking sync.WaitGroup
	defer asking.Wait()
	t := time.NewTicker(DashboardInterval)
	defer t.Stop()
	for {
		for _, m := range d.startRound() {
			asking.Go(func() { d.poll(ctx, m) })
		}
		select {
		case <-t.C:
		case <-ctx.Done():
			return
		}
		d.publish(d.now())
	}
}

// pollRequest asks a member for its state, and for the events after an id.
type pollRequest struct {
	member DashboardMember
	after  string
}

// startRound updates the list of members and returns requests for those that are not
// being polled already.
func (d *Dashboard) startRound() (asks []pollRequest) {
	members := d.cfg.Members()
	members = members[:min(len(members), dashboardMembersMax)]
	d.mu.Lock()
	defer d.mu.Unlock()
	d.shown = d.shown[:0]
	for _, m := range members {
		s := d.views[m.ID]
		if s == nil {
			s = &memberView{}
			d.views[m.ID] = s
		}
		s.member = m
		d.shown = append(d.shown, s)
		if !s.polling {
			s.polling = true
			asks = append(asks, pollRequest{m, s.last})
		}
	}
	for id := range d.views { // members that left the cluster
		if !slices.ContainsFunc(members, func(m DashboardMember) bool { return m.ID == id }) {
			delete(d.views, id)
		}
	}
	return asks
}

// poll asks one member for its state and stores the answer.
func (d *Dashboard) poll(ctx context.Context, q pollRequest) {
	began := d.now()
	var r *api.LookReport
	var err error
	if q.member.ID == d.cfg.Self && d.cfg.Local != nil {
		r = d.cfg.Local(q.after)
	} else {
		r, err = fetchLook(api.WithPeerDialer(network.WithDial(ctx, d.dial), d.cfg.DialPeer), d.transport, &q.member, q.after)
	}
	if err == nil && r.Protected && d.protected != nil && !d.protected() {
		hideKeys(r) // this member is behind, and has not asked its readers who they are
	}
	ended := d.now()
	d.mu.Lock()
	defer d.mu.Unlock()
	s := d.views[q.member.ID]
	if s == nil {
		return // it has left the cluster meanwhile
	}
	s.polling = false
	if ctx.Err() != nil {
		return // canceled, because the last reader left
	}
	s.polled = true
	if err != nil {
		s.trouble = err.Error()
		return
	}
	s.roundTrip = ended.Sub(began)
	s.at, s.trouble = ended.Add(-s.roundTrip/2), ""
	s.clockOffset = r.Now.Sub(s.at)
	d.addEvents(s, r)
	s.last = r.Last
	r.Events = nil
	s.look = r
}

// addEvents adds the events of a look to those for readers.
func (d *Dashboard) addEvents(s *memberView, r *api.LookReport) {
	add := func(v any, repeat bool) {
		raw, err := json.Marshal(v)
		if err != nil {
			return // strings and numbers always marshal
		}
		d.lastEvent++
		s.events = append(s.events, feedEvent{d.lastEvent, raw, repeat})
	}
	if r.Missed != 0 {
		add(gap{ID: r.Last + "-gap", At: gapEnd(r), Kind: "gap", Node: api.Named{ID: s.member.ID, Name: s.member.Name},
			Missed: r.Missed}, false)
	}
	for _, e := range r.Events {
		add(e, e.Repeat)
	}
	s.events = foldRepeats(s.events, func(e feedEvent) bool { return e.repeat })
	if over := len(s.events) - dashboardEventsMax; over > 0 {
		s.events = append(s.events[:0:0], s.events[over:]...)
	}
}

// gapEnd returns when the events that a look lacks ended: at the member's start, or at the first event that it has.
// The look itself may be much later, since no member is polled while no page is open.
func gapEnd(r *api.LookReport) time.Time {
	at := r.Now
	if r.Missed < 0 {
		at = at.Add(-time.Duration(r.Status.UptimeMS) * time.Millisecond)
	}
	if len(r.Events) > 0 && r.Events[0].At.Before(at) {
		return r.Events[0].At
	}
	return at
}

// publish makes a frame and wakes the readers.
func (d *Dashboard) publish(now time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	f := api.FrameReport{At: now.UTC(), Members: make([]api.FrameMember, 0, len(d.shown))}
	for _, s := range d.shown {
		m := api.FrameMember{ID: s.member.ID, Name: api.CleanName(s.member.Name), Client: s.member.Client, AgeMS: -1, Trouble: s.trouble,
			ClockMS: s.clockOffset.Milliseconds(), RoundTripUS: s.roundTrip.Microseconds(), Look: s.look}
		if s.look != nil {
			m.AgeMS = max(now.Sub(s.at).Milliseconds(), 0)
		}
		f.Members = append(f.Members, m)
	}
	raw, err := json.Marshal(f)
	if err != nil {
		return // as above
	}
	d.frame = raw
	d.complete = !slices.ContainsFunc(d.shown, func(s *memberView) bool { return !s.polled })
	d.frames++
	d.rounds++
	close(d.next)
	d.next = make(chan struct{})
}

// completeFrame returns the newest frame, or nil if a member in it has neither answered
// nor failed yet, and a channel that is closed at the next frame.
func (d *Dashboard) completeFrame() (frame []byte, more <-chan struct{}) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.rounds > 0 && d.complete {
		frame = d.frame
	}
	return frame, d.next
}

// after returns the events after a number, the oldest first; the newest frame and its
// number, unless it is the given one; and a channel that is closed at the next frame.
func (d *Dashboard) after(number, frame uint64) (all []feedEvent, newest []byte, n uint64, more <-chan struct{}) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, s := range d.shown {
		k, _ := slices.BinarySearchFunc(s.events, number+1, func(a feedEvent, b uint64) int { return cmp.Compare(a.number, b) })
		all = append(all, s.events[k:]...)
	}
	slices.SortFunc(all, func(a, b feedEvent) int { return cmp.Compare(a.number, b.number) })
	if d.rounds > 0 && d.frames != frame {
		newest = d.frame
	}
	return all, newest, d.frames, d.next
}
