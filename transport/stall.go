package transport

import (
	"context"
	"net"
	"time"

	"veche/internal/sys/network"
)

// TCP doubles its pauses while packets are lost, so a connection stays silent for up to twice as long as the
// loss. A lane whose connection is stalled in that way dials a second one, and goes on with whichever works
// first. Messages wait in the queue until then.
//
// Only the control and bulk lanes do so, and only while the snapshot lane is connected. That connection
// stays, so neither side calls PeerDown, in whichever order it sees the old connection end and the new one begin.

// stalled reports whether k is to be replaced. It is called before each write, so that an idle node needs no timer.
// The bulk lane may have nothing more to write, so the control lane wakes it if that is stalled.
func (l *lane) stalled(k *link) bool {
	if l.id > LaneBulk || time.Now().Before(k.lookAt) {
		return false
	}
	k.lookAt = time.Now().Add(stallLook)
	l.t.mu.Lock()
	bulk, snapshot := l.peer.lanes[LaneBulk], l.peer.lanes[LaneSnapshot]
	entries := bulk.link
	l.t.mu.Unlock()
	if l != bulk && entries != nil && network.Stalled(entries.conn) {
		bulk.queue.signal()
	}
	return snapshot.sent.connected.Load() && network.Stalled(k.conn)
}

// dialSecond returns a connection to use instead of k. It returns nil if k works again or closes before that, or
// if the peer does not accept the new one.
func (l *lane) dialSecond(k *link) *link {
	stall, over := context.WithCancel(l.peer.ctx)
	defer over()
	l.t.tasks.Go(func() {
		defer over()
		for tick := time.Tick(stallPoll); network.Stalled(k.conn); {
			select {
			case <-tick:
			case <-stall.Done():
				return
			}
		}
	})
	dial := l.t.cfg.Dial
	if l.t.dialSocket != nil {
		dial = overTLS(l.t.cfg.Keys, network.SameHost(l.t.dialSocket, k.conn, k.addr))
	}
	conn, err := network.Redial(stall, func(ctx context.Context) (net.Conn, error) {
		l.sent.dials.Add(1)
		return dial(ctx, k.addr)
	})
	if err != nil {
		return nil
	}
	if !network.Stalled(k.conn) || !l.t.addConn(conn) { // a hello would make the peer close k
		conn.Close()
		return nil
	}
	ctx, cancel := context.WithTimeout(l.peer.ctx, l.t.limits.HandshakeTimeout)
	defer cancel()
	defer context.AfterFunc(stall, func() { time.AfterFunc(handOver, cancel) })()
	second, err := l.greet(ctx, conn, k.addr, network.Signs{})
	if err != nil {
		l.dialFailed(k.addr, err)
		k.lookAt = time.Now().Add(refusedPause)
	}
	return second
}
