package testenv

import (
	"net"
	"testing"

	"veche/internal/local/loopback"
)

// Listen listens on a port of loopback. No other test takes the port before this one ends, even if it is closed.
func Listen(t testing.TB) net.Listener {
	t.Helper()
	return ListenAbove(t, 0)
}

// ListenAbove is Listen for the next free port above one, or for any if that is 0.
func ListenAbove(t testing.TB, port int) net.Listener {
	t.Helper()
	held, claims, err := loopback.HoldPortsAbove(port, 1)
	Check(t, err)
	t.Cleanup(func() {
		held[0].Close()
		claims[0].Close()
	})
	return held[0]
}

// FreeAddr returns the address of such a port, on which nothing listens.
func FreeAddr(t testing.TB) string {
	t.Helper()
	l := Listen(t)
	defer loopback.Release(l)
	return l.Addr().String()
}
