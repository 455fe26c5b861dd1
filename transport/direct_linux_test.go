//go:build system

package transport

import (
	"context"
	"io"
	"math"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"veche/internal/dev/testenv"
	"veche/internal/sys/network"
	"veche/internal/sys/secure"
	"veche/internal/sys/secure/securetest"
	"veche/raft"
)

// proxy ends TCP between a node and another one that dials it at addr.
type proxy struct {
	addr  string
	mu    sync.Mutex // guards: conns
	conns map[*net.TCPConn]*net.TCPConn
}

// startProxy starts a proxy before the node at to. If copies is set, its connections have the
// maximum segment size of those that it accepts.
func startProxy(t testing.TB, to string, copies bool) *proxy {
	t.Helper()
	l, err := Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	p := &proxy{addr: l.Addr().String(), conns: map[*net.TCPConn]*net.TCPConn{}}
	var all sync.WaitGroup
	all.Go(func() {
		for {
			near, err := l.Accept()
			if err != nil {
				return
			}
			all.Go(func() { p.carry(near.(*net.TCPConn), to, copies) })
		}
	})
	t.Cleanup(func() {
		l.Close()
		p.end()
		all.Wait()
	})
	return p
}

// carry connects near to another address, and copies both ways until both have ended.
func (p *proxy) carry(near *net.TCPConn, to string, copies bool) {
	defer near.Close()
	var segment uint16
	if headers, _ := network.SavedSYN(near); copies {
		if _, segment, _, _ = network.ReadSYN(headers); segment > math.MaxInt16 {
			segment = 0 // the kernel takes none above
		}
	}
	conn, err := network.NewDialer(patience, segment).DialContext(context.Background(), "tcp", to)
	if err != nil {
		return
	}
	far := conn.(*net.TCPConn)
	defer far.Close()
	p.mu.Lock()
	p.conns[near] = far
	p.mu.Unlock()
	var back sync.WaitGroup
	back.Go(func() {
		io.Copy(near, far)
		near.CloseWrite()
	})
	io.Copy(far, near)
	far.CloseWrite()
	back.Wait()
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.conns, near)
}

// end ends all connections in good order.
func (p *proxy) end() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for near, far := range p.conns {
		near.Close()
		far.Close()
		delete(p.conns, near)
	}
}

// count returns the number of connections through the proxy.
func (p *proxy) count() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.conns)
}

// Goal: the end of a life lane proves the death of a process, unless a proxy is in between.
// Method: a child process is killed that dials directly or through one of two proxies, which
// have ended all connections once before. With and without TLS.
func TestDirect_ProxiesProveNothing(t *testing.T) {
	keys := securetest.New(t)
	for _, way := range []string{"direct", "direct with TLS", "proxy", "proxy with TLS", "proxy that copies the segment size"} {
		t.Run(way, func(t *testing.T) {
			var log journal
			var env []string
			a := startNode(t, 1, "", func(c *Config) {
				if strings.Contains(way, "TLS") {
					withKeys(t, keys, 1, &log)(c)
					env = append(env, childKeys+"="+keys.Dir(secure.Member, "n2"))
				}
				c.Logger, c.Advertise = log.all(), "" // or the child would also dial directly
			})
			if strings.HasPrefix(way, "direct") {
				startChild(t, a, env...).Process.Kill()
				a.await("its death", func() bool { return slices.Contains(a.events, "died 2.1") && slices.Contains(a.events, "down 2.1") })
				if said := strings.Join(log.take(), ""); strings.Contains(said, "not direct") {
					t.Error(said)
				}
				return
			}
			p := startProxy(t, a.addr, strings.Contains(way, "copies"))
			child := startChild(t, a, append(env, childPeer+"="+p.addr)...)
			said := ""
			eventually(t, "a line", func() bool { said += strings.Join(log.take(), ""); return strings.Contains(said, "not direct") })
			p.end()
			eventually(t, "others", func() bool { return p.count() == 5 })
			child.Process.Kill()
			eventually(t, "its end", func() bool { return p.count() == 0 && a.Stats().Accepted == 0 })
			if slices.Contains(a.told(), "died 2.1") {
				t.Error(a.told())
			}
		})
	}
}

// dialLife connects a life lane to n and writes its signs, which change may falsify.
func dialLife(t testing.TB, n *node, h Hello, keys *secure.Keys, change func(*network.Signs)) net.Conn {
	t.Helper()
	began, segment := time.Now(), network.DrawSegment()
	conn, err := overTLS(keys, network.NewDialer(patience, segment).DialContext)(t.Context(), n.addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	s := network.SignsOf(below(conn).(*net.TCPConn), segment, time.Since(began))
	if change != nil {
		change(&s)
	}
	h.Lane = LaneLife
	conn.Write(appendHello(nil, &h))
	if _, _, err := PeekHello(conn); err != nil {
		t.Fatal(err)
	}
	_, _ = conn.Write(s.Encode())
	return conn
}

// Goal: only an orderly end of a life lane that has every sign proves a death.
// Method: connections of this process, which ends them as the kernel does, or otherwise.
func TestDirect_WhatProvesADeath(t *testing.T) {
	ours := securetest.New(t)
	var log journal
	tests := []struct {
		name   string
		tls    bool
		change func(*network.Signs)
		end    func(net.Conn)
		died   bool
	}{
		{"the end", false, nil, nil, true},
		{"the end below TLS", true, nil, nil, true},
		{"a reset", false, nil, func(c net.Conn) { c.(*net.TCPConn).SetLinger(0); c.Close() }, false},
		{"a reset after a goodbye of TLS", true, nil, func(c net.Conn) { below(c).(*net.TCPConn).SetLinger(0); c.(*secure.Conn).Conn.Close() }, false},
		{"a byte", false, nil, func(c net.Conn) { c.Write([]byte{0}); c.Close() }, false},
		{"another segment size", false, func(s *network.Signs) { s.Segment++ }, nil, false},
		{"another port", false, func(s *network.Signs) { s.Port++ }, nil, false},
		{"an earlier time stamp", false, func(s *network.Signs) { s.Since, s.Until = s.Since-1e9, s.Since }, nil, false},
		{"a later time stamp", false, func(s *network.Signs) { s.Since, s.Until = s.Until+1, s.Until+1e9 }, nil, false},
		{"no signs", false, func(s *network.Signs) { *s = network.Signs{} }, nil, false},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			var keys *secure.Keys
			n := startNode(t, 1, "", func(c *Config) {
				if tt.tls {
					withKeys(t, ours, 1, &log)(c)
				}
			})
			n.SetPeer(9, "")
			if tt.tls {
				keys = openKeys(t, ours, 9, &log)
			}
			h := helloTo(n)
			h.Process = 77
			conn := dialLife(t, n, h, keys, tt.change)
			if tt.end == nil {
				tt.end = func(c net.Conn) { c.Close() }
			}
			tt.end(conn)
			eventually(t, "its end", func() bool { return n.Stats().Accepted == 0 })
			if died := slices.Contains(n.told(), "died 9.5"); died != tt.died {
				t.Errorf("events %v", n.told())
			}
		})
	}
}

// Goal: strangers do not die, since nothing is remembered of them. Method: the same end of a peer
// that no configuration names.
func TestDirect_StrangersProveNothing(t *testing.T) {
	n := startNode(t, 1, "", nil)
	h := helloTo(n)
	h.Process = 77
	dialLife(t, n, h, nil, nil).Close()
	eventually(t, "its end", func() bool { return n.Stats().Accepted == 0 })
	n.awaitEvents()
}

// Goal: a process that lives after its death was certain is reported loudly, and nothing proves a
// death of that peer from then on. What a dead process has left in the kernel's queues is no sign of
// life. Method: connections of this process.
func TestDirect_TheDeadSpeak(t *testing.T) {
	var log journal
	n := startNode(t, 1, "", func(c *Config) { c.Logger = log.all() })
	n.SetPeer(9, "")
	h := helloTo(n)
	h.Process = 77
	conn := dialLife(t, n, h, nil, nil)
	left := rawJoin(t, n, h)
	left.Write(frameOf(heartbeat(9, 1, 1)))
	conn.Close()
	n.await("its death", func() bool { return slices.Contains(n.events, "died 9.5") && slices.Contains(n.events, "down 9.5") })

	late := rawDial(t, n, appendHello(nil, &h)) // as if it had waited to be accepted
	late.(*net.TCPConn).CloseWrite()
	awaitClosed(t, late)
	if said := strings.Join(log.take(), ""); strings.Contains(said, "alive") {
		t.Error("nothing has shown that it lives:", said)
	}

	alive := rawJoin(t, n, h)
	alive.Write(frameOf(heartbeat(9, 1, 2)))
	said := ""
	eventually(t, "an error", func() bool {
		said += strings.Join(log.take(), "")
		return strings.Contains(said, "ERROR") && strings.Contains(said, "is alive")
	})
	alive.Close()
	h.Process, h.Boot = 78, 6
	dialLife(t, n, h, nil, nil).Close()
	eventually(t, "its end", func() bool { return n.Stats().Accepted == 0 })
	if slices.Contains(n.told(), "died 9.6") {
		t.Error("another end was believed")
	}
}

// Goal: the connections of a dead process deliver nothing while they wait to be closed. Method: a heartbeat
// arrives while PeerDied keeps them open.
func TestDirect_TheDeadAreNotHeard(t *testing.T) {
	var died atomic.Bool
	n := startNode(t, 1, "", func(c *Config) {
		c.PeerDied = func(raft.NodeID, raft.Boot) {
			died.Store(true)
			<-t.Context().Done()
		}
		c.Receive = func([]raft.Message) { t.Error("a message was delivered after the death") }
	})
	n.SetPeer(9, "")
	h := helloTo(n)
	h.Process = 77
	life, control := dialLife(t, n, h, nil, nil), rawJoin(t, n, h)
	life.Close()
	eventually(t, "its death", died.Load)
	_, err := control.Write(frameOf(heartbeat(9, 1, 1)))
	testenv.Check(t, err)
	control.Close()
	n.await("the end of the connection", func() bool { return slices.Contains(n.events, "down 9.5") })
}

// Goal: no headers end the process, and incomplete ones are no signs. Method: a saved SYN of each
// kind, cut at each byte.
func TestDirect_IncompleteHeaders(t *testing.T) {
	for _, host := range []string{"127.0.0.1:0", "[::1]:0"} {
		l, err := Listen(host)
		if err != nil {
			t.Log("not available here:", err)
			continue
		}
		defer l.Close()
		conn, err := network.NewDialer(patience, 700).DialContext(t.Context(), "tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		accepted, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		defer accepted.Close()
		headers, err := network.SavedSYN(accepted)
		if err != nil {
			t.Fatal(err)
		}
		port, segment, _, err := network.ReadSYN(headers)
		if err != nil || segment != 700 || int(port) != conn.LocalAddr().(*net.TCPAddr).Port {
			t.Errorf("port %d, segment size %d, %v", port, segment, err)
		}
		for n := range headers {
			s := network.Signs{Port: port, Segment: segment, Until: 1<<32 - 1}
			if err := s.Match(headers[:n]); err == nil {
				t.Errorf("%d of %d bytes were enough", n, len(headers))
			}
		}
	}
}
