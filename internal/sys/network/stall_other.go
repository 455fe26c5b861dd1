//go:build !linux

package network

import (
	"net"
	"time"
)

// backoffOf returns zeros: this system does not tell.
func backoffOf(*net.TCPConn) (pause, trip time.Duration) { return 0, 0 }
