package memnet

import (
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"
	"time"

	"veche/internal/sys/network"
)

// Loopback returns a process at 127.0.0.1 of a new network, for a test in virtual time that needs one machine.
// It closes no socket, so the bubble finds each goroutine that is left with one.
func Loopback(t testing.TB) *Process {
	t.Cleanup(func() { time.Sleep(time.Minute) }) // for the last packets and timers
	return New().Start(netip.AddrFrom4([4]byte{127, 0, 0, 1}))
}

// StartHTTP is httptest.NewServer on such a network. The server ends with the test.
func StartHTTP(t testing.TB, on network.Network, h http.Handler) *httptest.Server {
	t.Helper()
	l, err := on.Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := &httptest.Server{Listener: l, Config: &http.Server{Handler: h}}
	s.Start()
	t.Cleanup(s.Close)
	return s
}
