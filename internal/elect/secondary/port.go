package secondary

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	"veche/internal/daemon/config"
	"veche/internal/sys/endpoint"
	"veche/transport"
)

// A port is the first address of --listen-peer. The kernel gives it to one process, which then opens all else.
type port struct {
	config.Port
	cfg   *config.Config
	close func() // frees it if this process has it
}

func portOf(cfg *config.Config) *port {
	all, _ := cfg.Ports() // checked
	return &port{all[slices.IndexFunc(all, func(p config.Port) bool { return p.Flag == "listen-peer" })], cfg, func() {}}
}

// take listens for the candidate that is started next. It reports false if the port is in use, and leaves other errors to that start.
func (p *port) take() bool {
	listen := transport.Listen
	if p.IsSocket() {
		listen = listenSocket
	} else if _, number := p.HostPort(); number == 0 {
		return true // each process is a candidate of its own
	}
	l, err := p.cfg.Platform.Listen(p.Addr, listen)
	if err != nil {
		return !errors.Is(err, syscall.EADDRINUSE)
	}
	lend := func() net.Listener { return l }
	if p.close = func() { l.Close() }; p.cfg.Ephemeral == nil {
		lend, p.close = keep(l)
	}
	p.cfg.Platform.Open = map[string]func() net.Listener{p.Addr: lend}
	return true
}

// address returns where this machine reaches the port.
func (p *port) address() string {
	u := p.URL
	if host, number := u.HostPort(); !u.IsSocket() && (host == "" || net.ParseIP(host).IsUnspecified()) {
		host = "127.0.0.1"
		own, _ := p.cfg.Platform.InterfaceAddrs() // the default will do
		if at := slices.IndexFunc(own, func(a net.Addr) bool { n, ok := a.(*net.IPNet); return ok && n.IP.IsLoopback() }); at >= 0 {
			host = own[at].(*net.IPNet).IP.String()
		}
		u.Addr = net.JoinHostPort(host, strconv.Itoa(number))
	}
	return endpoint.Record([]endpoint.URL{u}, p.cfg.OwnKeys())
}

// listenSocket locks the directory meanwhile. Of two processes that replace an abandoned socket, one could otherwise remove the other's.
func listenSocket(path string) (net.Listener, error) {
	if dir, err := os.Open(filepath.Dir(path)); err == nil {
		defer dir.Close()
		for began := time.Now(); errors.Is(syscall.Flock(int(dir.Fd()), syscall.LOCK_EX|syscall.LOCK_NB), syscall.EWOULDBLOCK) && time.Since(began) < socketLockMax; {
			time.Sleep(pauseMin)
		}
	}
	return endpoint.ListenSocket(path)
}

// keep lends a listener out until end is called. So a voter that restarts within its process keeps the port, and one
// that leaves has unlocked its directory before the port is free.
func keep(l net.Listener) (lend func() net.Listener, end func()) {
	arrivals, ended := make(chan arrival), make(chan struct{})
	var pump sync.WaitGroup
	pump.Go(func() {
		for {
			conn, err := l.Accept()
			select {
			case arrivals <- arrival{conn, err}:
			case <-ended:
				if err == nil {
					conn.Close()
				}
				return
			}
		}
	})
	lend = func() net.Listener { return &loan{Listener: l, arrivals: arrivals, closed: make(chan struct{})} }
	return lend, func() { l.Close(); close(ended); pump.Wait() }
}

// An arrival is a result of Accept.
type arrival struct {
	conn net.Conn
	err  error
}

// A loan is a listener whose Close leaves the port open.
type loan struct {
	net.Listener
	arrivals <-chan arrival
	closed   chan struct{}
	once     sync.Once
}

// Accept implements net.Listener.
func (l *loan) Accept() (net.Conn, error) {
	select {
	case a := <-l.arrivals:
		return a.conn, a.err
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (l *loan) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}
