package transport

import (
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"veche/internal/dev/memnet"
	"veche/internal/dev/testenv"
	"veche/internal/sys/network"
	"veche/raft"
)

// lossy is two nodes on a network that has the pauses of TCP.
type lossy struct {
	net       *memnet.Net
	a, b      *node
	processes [2]*memnet.Process
	round     uint64 // of the latest heartbeat
}

var lossyIPs = [2]netip.Addr{netip.MustParseAddr("127.77.0.1"), netip.MustParseAddr("127.77.0.2")}

func newLossy(t *testing.T) *lossy {
	w := &lossy{net: memnet.New()}
	start := func(k int) *node {
		w.processes[k] = w.net.Start(lossyIPs[k])
		l, err := w.processes[k].Listen(lossyIPs[k].String() + ":1")
		testenv.Check(t, err)
		return startAt(t, raft.NodeID(k+1), network.Port{Listener: l, Network: w.processes[k]}, func(c *Config) { c.Advertise = "" })
	}
	w.a, w.b = start(0), start(1)
	w.a.SetPeer(2, w.b.addr) // b does not dial, so only the lanes of a keep PeerDown away
	time.Sleep(time.Second)
	return w
}

// beat sets the link, and sends heartbeats from a to b for a time.
func (w *lossy) beat(link memnet.Link, d time.Duration) {
	for k, ip := range lossyIPs {
		w.net.Change(ip, lossyIPs[1-k], func(l *memnet.Link) { *l = link })
	}
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		w.round++
		w.a.Send([]raft.Message{heartbeat(1, 2, w.round)})
	}
}

// arrived reports whether b has received a heartbeat.
func (w *lossy) arrived(round uint64) bool {
	w.b.mu.Lock()
	defer w.b.mu.Unlock()
	return slices.ContainsFunc(w.b.got, func(m raft.Message) bool { return m.Heartbeat.Round == round })
}

// Goal: both lanes work soon after a loss, what has waited arrives, and neither side sees a death.
func TestStall_ConnectionsAreReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, lost := newLossy(t), memnet.Link{Cut: true, Loses: true}
		w.beat(lost, 0)
		w.a.Send([]raft.Message{appendEntries(1, 2, 1, nil)})
		w.beat(lost, 900*time.Millisecond)
		waited := w.round
		w.beat(memnet.Link{}, 150*time.Millisecond)
		if !w.arrived(waited) || !w.arrived(w.round) || w.a.laneStats(2, LaneBulk).Connects != 2 {
			t.Errorf("the lanes are still silent: %+v", w.a.Stats())
		}
		w.beat(memnet.Link{}, 5*time.Second)
		w.a.awaitEvents("up 2.1")
		w.b.awaitEvents("up 1.1")
		w.a.awaitOpen(run{2, 1}, 3)
		w.b.awaitOpen(run{1, 1}, 3)
	})
}

// Goal: a connection stays, and loses nothing, unless a second one is both quicker and harmless.
func TestStall_ConnectionStays(t *testing.T) {
	lost := memnet.Link{Cut: true, Loses: true}
	for name, c := range map[string]struct {
		fault    func(*lossy)
		dialsMax uint64
	}{
		"short loss": {func(w *lossy) { w.beat(lost, 300*time.Millisecond) }, 0},
		"slow link":  {func(w *lossy) { w.beat(memnet.Link{Delay: time.Second}, 5*time.Second) }, 0},
		"loss far away": {func(w *lossy) {
			w.beat(memnet.Link{Cut: true, Loses: true, Delay: 100 * time.Millisecond}, 900*time.Millisecond)
			w.beat(memnet.Link{Delay: 100 * time.Millisecond}, time.Second)
		}, 0},
		"frozen peer": {func(w *lossy) {
			w.processes[1].Pause(true)
			w.beat(memnet.Link{}, 5*time.Second)
			w.processes[1].Pause(false)
		}, 0},
		"no new connections": {func(w *lossy) { w.b.cfg.Listener.Close(); w.beat(lost, 900*time.Millisecond) }, 13},
		"no snapshot lane": {func(w *lossy) {
			w.beat(lost, 0)
			w.b.cfg.Listener.Close()
			w.a.connTo(w.b, LaneSnapshot, w.a).Close()
			w.beat(lost, 900*time.Millisecond)
		}, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newLossy(t)
			before := w.a.laneStats(2, LaneControl)
			c.fault(w)
			w.beat(memnet.Link{}, 2*time.Second)
			s, got := w.a.laneStats(2, LaneControl), w.b.peerStats(1).MessagesReceived
			if s.Connects != before.Connects || s.Dials > before.Dials+c.dialsMax || got != w.round {
				t.Errorf("%s: %d of %d messages have arrived; %+v", name, got, w.round, s)
			}
		})
	}
}

// Goal: a lost machine gets few dials beyond the usual two a second.
func TestStall_NoStormOfDials(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newLossy(t)
		w.beat(memnet.Link{Cut: true, Loses: true}, 2*time.Second)
		first := w.a.laneStats(2, LaneControl).Dials
		w.beat(memnet.Link{Cut: true, Loses: true}, time.Minute)
		if later := w.a.laneStats(2, LaneControl).Dials - first; first < 10 || first > 20 || later > 160 {
			t.Errorf("%d dials in two seconds, and %d in the next minute", first, later)
		}
	})
}
