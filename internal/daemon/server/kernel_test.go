//go:build system

package server

import (
	"net"
	"time"

	"veche/internal/sys/network"
)

// kernel is the real network, for a rig that measures what its clients cost.
type kernel struct{}

func (kernel) Dialer(time.Duration) network.DialFunc    { return new(net.Dialer).DialContext }
func (kernel) Listen(addr string) (net.Listener, error) { return net.Listen("tcp", addr) }
func (kernel) InterfaceAddrs() ([]net.Addr, error)      { return net.InterfaceAddrs() }
