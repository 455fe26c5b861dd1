package daemon

import (
	"context"
	"errors"
	"net"
	"os"
	"strings"
	"syscall"

	"google.golang.org/grpc/test/bufconn"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/config"
	"veche/internal/sys/endpoint"
	"veche/internal/sys/network"
	"veche/transport"
)

// listeners are the open ports of a server. Each may join several addresses.
type listeners struct {
	client, peer, http net.Listener       // http is nil if it has no address
	zooKeeper          net.Listener       // likewise
	requests           *endpoint.Handover // those of other members, which arrive at peer
	inside             *bufconn.Listener  // a part of client, for the program around an embedded server
	shown              map[string]string  // for the log: the addresses by flag
}

func (c *Setup) listen(open *closers, before *predecessor) (l listeners, err error) {
	all, err := c.Ports()
	if err != nil {
		return l, err
	}
	l.shown = map[string]string{}
	ports := map[string][]endpoint.Port{}
	for _, p := range all {
		listening, err := c.listenFor(p, before)
		if err != nil {
			return l, err
		}
		flag := strings.TrimSuffix(strings.TrimSuffix(p.Flag, "-http-urls"), "-tls") // these add to another port
		for _, opened := range listening {
			open.add(opened)
			ports[flag] = append(ports[flag], endpoint.Port{Listener: network.WrapListener(opened), Plain: !p.IsTLS()})
			p.Addr = opened.Addr().String()
			under, bareIsTLS := flag, c.OwnKeys()
			if flag == "listen-zookeeper" { // its flags tell whether it has TLS
				under, bareIsTLS = p.Flag, p.IsTLS()
			}
			l.shown[under] = strings.TrimPrefix(l.shown[under]+","+endpoint.Record([]endpoint.URL{p.URL}, bareIsTLS), ",")
		}
	}
	if c.Embedded {
		l.inside = bufconn.Listen(insideBytes)
		ports["listen-client"] = append(ports["listen-client"], endpoint.Port{Listener: l.inside, Plain: !c.OwnKeys()})
	}
	for flag, into := range map[string]*net.Listener{"listen-client": &l.client, "listen-peer": &l.peer, "listen-http": &l.http, "listen-zookeeper": &l.zooKeeper} {
		if ports[flag] != nil {
			*into = endpoint.Join(ports[flag]...)
			open.add(*into)
		}
	}
	l.requests = endpoint.NewHandover(l.peer.Addr())
	return l, nil
}

// listenAt opens one port.
func (c *Setup) listenAt(p config.Port, before *predecessor) (l net.Listener, err error) {
	err = before.await(func() (err error) {
		switch {
		case p.IsSocket():
			l, err = c.Platform.Listen(p.Addr, endpoint.ListenSocket)
		case p.Flag == "listen-peer", p.Flag == "listen-client": // both have life lanes
			l, err = c.Platform.Listen(p.Addr, transport.Listen)
		default:
			l, err = c.Platform.Listen(p.Addr, listenTCP)
		}
		return err
	})
	if errors.Is(err, syscall.EADDRINUSE) && p.Flag == "listen-http" && !c.Given[p.Flag] {
		host, _ := p.HostPort()
		l, err = c.Platform.Listen(net.JoinHostPort(host, "0"), listenTCP) // for another server on this machine
	}
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return nil, cli.Usagef("%s is in use by another program; stop it, or choose another port", p.Text)
	case err != nil:
		return nil, cli.Usagef("%s cannot be listened on: %v", p.Text, plainListenError(err))
	}
	return l, nil
}

func listenTCP(addr string) (net.Listener, error) { return net.Listen("tcp", addr) }

func plainListenError(err error) error {
	if e, ok := errors.AsType[*os.SyscallError](err); ok {
		return e.Err
	}
	return err
}

// dialInside connects from within the process.
func (l *listeners) dialInside(ctx context.Context, _, _ string) (net.Conn, error) {
	return l.inside.DialContext(ctx)
}

// addrOf returns the addresses of a flag for the log, or "none".
func (l *listeners) addrOf(flag string) string {
	if l.shown[flag] == "" {
		return "none"
	}
	return l.shown[flag]
}

// hostNames returns the names under which HTTP is served, besides those in the certificate.
func (c *Setup) hostNames() []string {
	names := config.SplitNames(c.HTTPHosts)
	if c.AnyHostName && len(names) == 0 {
		return []string{"*"}
	}
	for _, address := range []string{c.AdvertiseClient, c.PeerAddr(""), c.ListenClient, c.ListenHTTP} {
		urls, _ := endpoint.Parse(address) // an empty one has no names
		for _, u := range urls {
			host, _ := u.HostPort()
			names = append(names, strings.TrimSuffix(host, "."))
		}
	}
	return names
}
