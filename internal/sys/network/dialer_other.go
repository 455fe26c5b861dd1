//go:build !linux

package network

import (
	"net"
	"time"
)

// NewDialer returns the default dialer: the kernel decides when a connection fails.
func NewDialer(time.Duration, uint16) *net.Dialer { return new(net.Dialer) }
