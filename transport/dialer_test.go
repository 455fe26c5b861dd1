package transport

import (
	"context"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

// Goal: a dialer refuses an answer that does not match, keeps trying, and counts malformed
// ones; PeerUp is not called. Method: a listener for each kind of answer.
func TestDialer_RefusesAnswersThatDoNotFit(t *testing.T) {
	back := func(h Hello) Hello {
		h.From, h.To = h.To, h.From
		return h
	}
	bend := func(f func(*Hello)) func(Hello) []byte {
		return func(h Hello) []byte { h = back(h); f(&h); return appendHello(nil, &h) }
	}
	tests := []struct {
		name      string
		answer    func(Hello) []byte
		malformed bool
	}{
		{"nothing", func(Hello) []byte { return nil }, false},
		{"refusal", func(Hello) []byte { return appendRefusal(nil, RefusedCluster, "go away") }, false},
		{"garbage", func(Hello) []byte { return []byte("HTTP/1.1 400 Bad Request\r\n") }, true},
		{"other cluster", bend(func(h *Hello) { h.Cluster[3]++ }), true},
		{"other member", bend(func(h *Hello) { h.From = 5 }), true},
		{"other receiver", bend(func(h *Hello) { h.To = 5 }), true},
		{"other lane", bend(func(h *Hello) { h.Lane = 3 - h.Lane }), true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWires(t)
				w.answer("b:1", tt.answer)
				n := w.start(1, "a:1", nil)
				n.SetPeer(2, "b:1")
				eventually(t, "three attempts", func() bool { return n.laneStats(2, LaneBulk).Dials >= 3 })
				s := n.laneStats(2, LaneBulk)
				if s.Connects != 0 || s.Connected || (n.Stats().Malformed > 0) != tt.malformed || len(n.told()) != 0 {
					t.Fatalf("stats %+v, events %v", n.Stats(), n.told())
				}
			})
		})
	}
}

// Goal: a connection on which the acceptor sends more than its hello is closed, and counts
// as closed. Method: a hello with a byte behind it.
func TestDialer_ClosesWhenTheAcceptorGoesOnTalking(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWires(t)
		w.answer("b:1", func(h Hello) []byte {
			h.From, h.To, h.Boot = h.To, h.From, 6
			return append(appendHello(nil, &h), 'x')
		})
		n := w.start(1, "a:1", nil)
		n.SetPeer(2, "b:1")
		n.await("up and down", func() bool { return len(n.events) >= 2 })
		if e := n.told(); e[0] != "up 2.6" || e[1] != "down 2.6" || n.Stats().Malformed == 0 {
			t.Fatalf("events %v, stats %+v", e, n.Stats())
		}
	})
}

// Goal: when the network works again a peer is reached at once, however long it was down.
// Method: packets are lost for a while in which the peer is being dialed.
func TestConnect_LostPacketsAreNotWaitedFor(t *testing.T) {
	for lost := 100 * time.Millisecond; lost < 3*time.Second; lost += 300 * time.Millisecond {
		synctest.Test(t, func(t *testing.T) {
			w := newWires(t)
			a, b := w.start(1, "a:1", nil), w.start(2, "b:1", nil)
			w.lose("b:1", true)
			a.SetPeer(2, "b:1")
			<-time.After(lost)
			w.lose("b:1", false)
			if took := a.reaches(b); took > dialAgain+10*time.Millisecond {
				t.Errorf("after %v without a network, reached %v later", lost, took)
			}
		})
	}
}

// Goal: a distant peer is reached by the second attempt, although sockets report the deadline by themselves.
func TestConnect_DistantPeerGetsMoreTime(t *testing.T) {
	const roundTrip = 1200 * time.Millisecond
	for range 10 { // the socket races with the context
		synctest.Test(t, func(t *testing.T) {
			w := newWires(t)
			b := w.start(2, "b:1", nil)
			a := w.start(1, "a:1", func(c *Config) {
				c.Dial = func(ctx context.Context, to string) (net.Conn, error) {
					if end, _ := ctx.Deadline(); time.Until(end) < roundTrip {
						<-time.After(time.Until(end))
						return nil, os.ErrDeadlineExceeded
					}
					select {
					case <-time.After(roundTrip):
						return w.dial(ctx, "a:1", to)
					case <-ctx.Done():
						return nil, ctx.Err()
					}
				}
			})
			a.SetPeer(2, "b:1")
			if took := a.reaches(b); took < handshakeDefault || took > handshakeDefault+roundTrip+dialAgain {
				t.Errorf("the peer is reached after %v", took)
			}
		})
	}
}
