//go:build system

package network

import (
	"errors"
	"net"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"veche/internal/dev/testenv"
)

// Goal: Linux shows that a connection waits for a retransmission, and when that is over. Method: the
// other socket drops all packets.
func TestStalled_WhilePacketsAreLost(t *testing.T) {
	near, far := pair(t, Wrap)
	if Stalled(near) {
		t.Fatal("a new connection is stalled")
	}
	requireTTL(t, far, 255)
	_, err := near.Write([]byte("lost"))
	testenv.Check(t, err)
	if !testenv.Await(time.Minute, time.Millisecond, func() bool { return Stalled(near) }) {
		t.Fatal("the loss does not show")
	}
	requireTTL(t, far, 0)
	if !testenv.Await(time.Minute, time.Millisecond, func() bool { return !Stalled(near) }) {
		t.Fatal("the end of the loss does not show")
	}
}

// requireTTL makes a socket drop the packets with a lower time to live.
func requireTTL(t *testing.T, conn *net.TCPConn, least int) {
	raw, err := conn.SyscallConn()
	testenv.Check(t, err)
	closed := raw.Control(func(fd uintptr) { err = unix.SetsockoptInt(int(fd), unix.IPPROTO_IP, unix.IP_MINTTL, least) })
	testenv.Check(t, errors.Join(closed, err))
}
