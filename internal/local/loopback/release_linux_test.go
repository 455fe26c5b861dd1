//go:build system

package loopback

import (
	"net"
	"testing"
)

// Goal: a released port is free although its socket has a copy, as in a forked child.
func TestRelease_DespiteACopy(t *testing.T) {
	held, claims, err := HoldPorts(1)
	if err != nil {
		t.Fatal(err)
	}
	defer claims[0].Close()
	inherited, err := held[0].(*net.TCPListener).File()
	if err != nil {
		t.Fatal(err)
	}
	defer inherited.Close()
	Release(held[0])
	next, err := net.Listen("tcp", held[0].Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	next.Close()
}
