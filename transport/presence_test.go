//go:build system

package transport

import (
	"fmt"
	"net"
	"slices"
	"testing"
)

// Goal: the end of a process is reported once, however its sockets end. Method: raw
// connections of both lanes; one ends with FIN, which causes no call, the other with RST,
// which does.
func TestPeerDown_OnceWhenTheLastConnectionCloses(t *testing.T) {
	n := startNode(t, 1, "", nil)
	h := helloTo(n)
	control := rawJoin(t, n, h)
	h.Lane = LaneBulk
	bulk := rawJoin(t, n, h)
	n.awaitOpen(run{9, 5}, 2)
	control.Close()
	n.awaitOpen(run{9, 5}, 1)
	n.awaitEvents("up 9.5")
	bulk.(*net.TCPConn).SetLinger(0) // close with a reset
	bulk.Close()
	n.awaitEvents("up 9.5", "down 9.5")
	h.Boot = 6
	rawJoin(t, n, h)
	n.awaitEvents("up 9.5", "down 9.5", "up 9.6")
}

// Goal: as above with connections in both directions. Method: of two nodes one
// closes all its sockets.
func TestPeerDown_OnceWhenAProcessDies(t *testing.T) {
	a, b := startPair(t, nil)
	b.Close()
	a.awaitEvents("up 2.1", "down 2.1")
	eventually(t, "some redials", func() bool { return a.laneStats(2, LaneControl).Dials > 3 })
	a.awaitEvents("up 2.1", "down 2.1")
}

// Goal: the loss of one lane is not reported as the end of the process. Method: close one
// lane's connection from either end; it is restored, and no call is made.
func TestPeerDown_NotForOneLane(t *testing.T) {
	a, b := startPair(t, nil)
	lanes := []Lane{LaneControl}
	if a.life[LaneLife] != nil {
		lanes = append(lanes, LaneLife, LaneSpare)
	}
	for _, lane := range lanes {
		eventually(t, "the lane", func() bool { return slices.Contains(b.peerStats(1).Heard, lane) })
		for i, end := range []*node{a, b} {
			a.connTo(b, lane, end).Close()
			eventually(t, "the lane to be remade", func() bool {
				return a.laneStats(2, lane).Connects == uint64(i+2) && slices.Contains(b.peerStats(1).Heard, lane)
			})
			a.awaitOpen(run{2, 1}, 6)
			b.awaitOpen(run{1, 1}, 6)
		}
	}
	a.awaitEvents("up 2.1")
	b.awaitEvents("up 1.1")
}

// Goal: connections without a complete hello do not count. Method: one with half a hello,
// and one that is refused.
func TestPeerDown_NotForConnectionsWithoutAHello(t *testing.T) {
	n := startNode(t, 1, "", nil)
	h := helloTo(n)
	rawDial(t, n, appendHello(nil, &h)[:30]).Close()
	h.To = 77
	rawDial(t, n, appendHello(nil, &h)).Close()
	eventually(t, "both to be over", func() bool { s := n.Stats(); return s.Unfinished == 1 && s.RefusedTotal() == 1 })
	h.To = 1
	rawJoin(t, n, h)
	n.awaitEvents("up 9.5")
}

// Goal: a newer connection replaces the older one of the same lane without a PeerDown, and
// a newer process an older one that is silent, unless it has another data directory.
// Method: raw connections one after another.
func TestPeerDown_NewerRunEndsTheOlder(t *testing.T) {
	n := startNode(t, 1, "", nil)
	h := helloTo(n)
	first := rawJoin(t, n, h)
	second := rawJoin(t, n, h)
	awaitClosed(t, first)
	n.awaitOpen(run{9, 5}, 1)
	n.awaitEvents("up 9.5")
	h.Boot, h.Process = 7, 77
	third := rawJoin(t, n, h)
	awaitClosed(t, second)
	n.await("the change of runs", func() bool { return len(n.events) == 3 })
	got := n.told()
	slices.Sort(got) // the runs are reported separately
	if fmt.Sprint(got) != "[down 9.5 up 9.5 up 9.7]" {
		t.Fatalf("events %v", got)
	}
	h.Boot, h.Process, h.Incarnation = 8, 88, 901
	rawJoin(t, n, h)
	third.Write(frameOf(heartbeat(9, 1, 3)))
	n.awaitMessages(1) // messages on third still arrive
}
