//go:build system

package transport

import (
	"context"
	"errors"
	"net"
	"testing"

	"veche/raft"
)

// Goal: nothing is kept of removed members, nor of their processes. Method: 2,000 members
// are added, connect with two boots one after the other, and are removed, half of them
// before their connections close.
func TestTransport_ThousandsOfGenerations(t *testing.T) {
	a := startNode(t, 1, "", func(c *Config) {
		c.Dial = func(context.Context, string) (net.Conn, error) { return nil, errors.New("not reachable") }
	})
	for id := raft.NodeID(1000); id < 3000; id++ {
		a.SetPeer(id, "gone:1")
		h := helloTo(a)
		h.From, h.Incarnation = id, raft.Incarnation(id)
		for h.Boot = 1; h.Boot <= 2; h.Boot++ {
			conn := rawJoin(t, a, h)
			if id%2 == 0 && h.Boot == 2 {
				a.RemovePeer(id)
			}
			conn.Close()
		}
		if id%2 != 0 {
			a.RemovePeer(id)
		}
	}
	eventually(t, "all are forgotten", func() bool {
		a.Transport.mu.Lock()
		defer a.Transport.mu.Unlock()
		a.presence.mu.Lock()
		defer a.presence.mu.Unlock()
		return len(a.peers)+len(a.conns)+len(a.heard)+len(a.presence.runs)+len(*a.routes.Load()) == 0
	})
}
