package loopback

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"strconv"
)

// HoldPorts listens on n free ports below those that the kernel hands out to
// outgoing connections, so that a server that was killed finds its port again.
// Each comes with a claim, the UDP port of the same number: it keeps other clusters of this
// package away while no server has the TCP port.
func HoldPorts(n int) (held []net.Listener, claims []io.Closer, err error) {
	return HoldPortsAbove(0, n)
}

// HoldPortsAbove is HoldPorts for the next free ports above one. For 0 it draws a port that leaves room above it.
func HoldPortsAbove(port, n int) (held []net.Listener, claims []io.Closer, err error) {
	if port == 0 {
		port = demoPortMin + rand.IntN((demoPortMax-demoPortMin)*9/10)
	}
	for range demoPortMax - demoPortMin {
		if port++; port >= demoPortMax {
			port = demoPortMin
		}
		addr := net.JoinHostPort("127.0.0.1", strconv.Itoa(port))
		claim, err := net.ListenPacket("udp", addr)
		if err != nil {
			continue // it is taken
		}
		l, err := net.Listen("tcp", addr)
		if err != nil {
			claim.Close()
			continue
		}
		claims = append(claims, claim)
		if held = append(held, l); len(held) == n {
			return held, claims, nil
		}
	}
	for i := range held {
		held[i].Close()
		claims[i].Close()
	}
	return nil, nil, fmt.Errorf("only %d of the ports %d to %d are free; %d are needed", len(held), demoPortMin, demoPortMax, n)
}
