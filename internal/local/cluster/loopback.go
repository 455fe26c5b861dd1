package cluster

import (
	"io"
	"net"
	"time"

	"veche/internal/local/loopback"
)

// Link is one direction between two servers.
type Link struct{ From, To string }

// Proxy is the network between the servers, in which any Link can be cut.
type Proxy struct{ net *loopback.Proxy }

// NewProxy returns a proxy without servers. identify reads the first bytes of a connection, and
// returns the name of the server that dials and the bytes it has read.
func NewProxy(identify func(io.Reader) (string, []byte, error)) *Proxy {
	return &Proxy{loopback.NewProxy(identify)}
}

// Serve forwards what l accepts to target, which belongs to the server to. It returns at once.
func (p *Proxy) Serve(l net.Listener, to, target string) { p.net.Serve(l, to, target) }

// Cut holds back everything on its way over l from now on.
func (p *Proxy) Cut(l Link) { p.net.Cut(loopback.Link(l)) }

// HealAll lets everything flow again.
func (p *Proxy) HealAll() { p.net.HealAll() }

// HangUp closes all connections in good order.
func (p *Proxy) HangUp() { p.net.HangUp() }

// Close ends all connections and waits for the proxy's goroutines.
func (p *Proxy) Close() { p.net.Close() }

func (p *Proxy) heal(l Link)                   { p.net.Heal(loopback.Link(l)) }
func (p *Proxy) slow(l Link, by time.Duration) { p.net.Slow(loopback.Link(l), by) }

// HoldPorts listens on n free ports. Each comes with a claim, which keeps other clusters away
// while no server has the port.
func HoldPorts(n int) (held []net.Listener, claims []io.Closer, err error) {
	return loopback.HoldPorts(n)
}
