//go:build !linux

package transport

import (
	"errors"
	"net"
	"syscall"
	"time"
)

// listenPatience is how long Listen waits for a port; far longer than from a fork to its exec.
const listenPatience = 500 * time.Millisecond

// Listen listens at a TCP address for the connections of other members. It waits a moment for a
// port that is in use: a child process has a copy of a closed listener until its exec.
func Listen(addr string) (net.Listener, error) {
	for began := time.Now(); ; time.Sleep(listenPatience / 100) {
		ln, err := net.Listen("tcp", addr)
		if !errors.Is(err, syscall.EADDRINUSE) || time.Since(began) > listenPatience {
			return ln, err
		}
	}
}
