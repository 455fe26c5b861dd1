package ephemeral

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"veche/internal/config"
	"veche/internal/muster"
	"veche/internal/testenv"
)

// serveDNS answers queries on loopback, and returns the name that asks there.
func serveDNS(t *testing.T, answer func(dnsmessage.Type) ([]string, dnsmessage.RCode)) config.DNSName {
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	testenv.Check(t, err)
	t.Cleanup(func() { conn.Close() })
	reply := func(m dnsmessage.Message, to net.Addr) {
		q := m.Questions[0]
		addrs, code := answer(q.Type)
		m.Response, m.Authoritative, m.Additionals, m.RCode = true, true, nil, code
		for _, addr := range addrs {
			r := dnsmessage.Resource{Header: dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class}}
			if ip := netip.MustParseAddr(addr); ip.Is4() {
				r.Body = &dnsmessage.AResource{A: ip.As4()}
			} else {
				r.Body = &dnsmessage.AAAAResource{AAAA: ip.As16()}
			}
			m.Answers = append(m.Answers, r)
		}
		packed, _ := m.Pack()
		_, _ = conn.WriteTo(packed, to)
	}
	go func() {
		for b := make([]byte, 1500); ; {
			n, from, err := conn.ReadFrom(b)
			if err != nil {
				return
			}
			if m := (dnsmessage.Message{}); m.Unpack(b[:n]) == nil {
				go reply(m, from)
			}
		}
	}()
	return config.DNSName{Name: "app.test", Port: 7000, Server: conn.LocalAddr().String()}
}

// Goal: a listing has the addresses of both families, or is an error. Half of it would let a founder overlook voters.
func TestResolve_IsWholeOrFails(t *testing.T) {
	var failing atomic.Bool
	name := serveDNS(t, func(kind dnsmessage.Type) ([]string, dnsmessage.RCode) {
		switch {
		case kind == dnsmessage.TypeA:
			return []string{"127.0.0.3", "127.0.0.2", "127.0.0.3"}, dnsmessage.RCodeSuccess
		case failing.Load():
			return nil, dnsmessage.RCodeServerFailure
		}
		return []string{"::1"}, dnsmessage.RCodeSuccess
	})
	if got, err := resolve(t.Context(), name); err != nil || !slices.Equal(got, []string{"127.0.0.2:7000", "127.0.0.3:7000", "[::1]:7000"}) {
		t.Errorf("got %v, %v", got, err)
	}
	failing.Store(true)
	if got, err := resolve(t.Context(), name); err == nil {
		t.Errorf("the query for IPv6 has failed, and the listing is %v", got)
	}
}

// Goal: no query gets the answer to one that was sent before it. Method: the first one is answered only after the second.
func TestResolve_SharesNoAnswer(t *testing.T) {
	var queries atomic.Int32
	arrived, release := make(chan struct{}), make(chan struct{})
	name := serveDNS(t, func(kind dnsmessage.Type) ([]string, dnsmessage.RCode) {
		switch {
		case kind != dnsmessage.TypeA:
			return nil, dnsmessage.RCodeSuccess
		case queries.Add(1) > 1:
			return []string{"127.0.0.2"}, dnsmessage.RCodeSuccess
		}
		close(arrived)
		<-release
		return []string{"127.0.0.1"}, dnsmessage.RCodeSuccess
	})
	go func() { _, _ = resolve(t.Context(), name) }()
	<-arrived
	defer close(release)
	if got, err := resolve(t.Context(), name); err != nil || !slices.Equal(got, []string{"127.0.0.2:7000"}) {
		t.Errorf("got %v, %v", got, err)
	}
}

// Goal: a server that takes longer than the delay to start does not make its candidate lose the right to vote.
// Method: hold the lock as that start does, until DNS has answered a query from after the delay. The next step must know that.
func TestList_GoesOnWhileAServerStarts(t *testing.T) {
	const delay = 400
	name := serveDNS(t, func(kind dnsmessage.Type) ([]string, dnsmessage.RCode) {
		return map[dnsmessage.Type][]string{dnsmessage.TypeA: {"127.0.0.1"}}[kind], dnsmessage.RCodeSuccess
	})
	peer, err := net.Listen("tcp", "127.0.0.1:0")
	testenv.Check(t, err)
	defer peer.Close()
	n := &Node{
		cfg: &config.Config{Ephemeral: &config.Ephemeral{DNS: name, Delay: delay * time.Millisecond}}, ports: &ports{peer: peer},
		rules: muster.NewNode(muster.Settings{Config: muster.Config{Delay: delay}}, 1, now()), voters: func(uint64, []string) {}, changed: make(chan struct{}),
	}
	n.ctx, n.stop = context.WithTimeout(t.Context(), time.Minute)
	defer n.tasks.Wait()
	defer n.stop()
	n.mu.Lock()
	late := now() + 2*delay
	n.tasks.Go(n.list)
	for l := (*listing)(nil); (l == nil || l.asked < late) && n.pause(time.Millisecond, nil); {
		l = n.listed.Load()
	}
	n.mu.Unlock()
	n.step(func(muster.Time) {
		if !n.rules.Card(late).Able {
			t.Error("the candidate may not vote")
		}
	})
}
