package network

import (
	"net"
	"time"
)

// A Network stands in for the kernel's, as one process sees it. It has no life lanes.
type Network interface {
	// Dialer returns a function that connects. Unless silence is 0, it means what it does for NewDialer.
	Dialer(silence time.Duration) DialFunc
	// Listen opens a TCP port.
	Listen(addr string) (net.Listener, error)
	// InterfaceAddrs returns the addresses of the machine, as package net does.
	InterfaceAddrs() ([]net.Addr, error)
}

// A Port is a listener and its network. A transport that listens at one dials on that network too.
type Port struct {
	net.Listener
	Network Network
}
