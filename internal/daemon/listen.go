package daemon

import (
	"context"
	"errors"
	"net"
	"os"
	"strings"
	"syscall"

	"google.golang.org/grpc/test/bufconn"

	"veche/internal/cli"
	"veche/internal/endpoint"
	"veche/transport"
)

// listeners are the open ports of a server. Each may join several addresses.
type listeners struct {
	client, peer, http net.Listener       // http is nil if it has no address
	requests           *endpoint.Handover // those of other members, which arrive at peer
	inside             *bufconn.Listener  // a part of client, for the program around an embedded server
	shown              map[string]string  // for the log: the addresses by flag
}

func (c *Config) listen(open *closers, before *predecessor) (l listeners, err error) {
	all, err := c.ports()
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
		flag := strings.TrimSuffix(p.flag, "-http-urls")
		for _, opened := range listening {
			open.add(opened)
			ports[flag] = append(ports[flag], endpoint.Port{Listener: opened, Plain: !p.IsTLS()})
			p.Addr = opened.Addr().String()
			l.shown[flag] = strings.TrimPrefix(l.shown[flag]+","+endpoint.Record([]endpoint.URL{p.URL}, c.ownKeys()), ",")
		}
	}
	if c.Embedded {
		l.inside = bufconn.Listen(insideBytes)
		ports["listen-client"] = append(ports["listen-client"], endpoint.Port{Listener: l.inside, Plain: !c.ownKeys()})
	}
	for flag, into := range map[string]*net.Listener{"listen-client": &l.client, "listen-peer": &l.peer, "listen-http": &l.http} {
		if ports[flag] != nil {
			*into = endpoint.Join(ports[flag]...)
			open.add(*into)
		}
	}
	l.requests = endpoint.NewHandover(l.peer.Addr())
	return l, nil
}

// listenAt opens one port.
func (c *Config) listenAt(p port, before *predecessor) (l net.Listener, err error) {
	err = before.await(func() (err error) {
		switch {
		case p.IsSocket():
			l, err = endpoint.ListenSocket(p.Addr)
		case p.flag == "listen-peer":
			l, err = transport.Listen(p.Addr)
		default:
			l, err = net.Listen("tcp", p.Addr)
		}
		return err
	})
	if errors.Is(err, syscall.EADDRINUSE) && p.flag == "listen-http" && !c.given[p.flag] {
		host, _ := p.HostPort()
		l, err = net.Listen("tcp", net.JoinHostPort(host, "0")) // for another server on this machine
	}
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return nil, cli.Usagef("%s is in use by another program; stop it, or choose another port", p.text)
	case err != nil:
		return nil, cli.Usagef("%s cannot be listened on: %v", p.text, plainListenError(err))
	}
	return l, nil
}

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
