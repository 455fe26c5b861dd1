package endpoint

import (
	"errors"
	"io/fs"
	"net"
	"os"
	"sync"
	"syscall"
)

// ListenSocket listens at a unix socket. It replaces a socket that a killed server has left
// behind, but none that is in use, and no other kind of file.
func ListenSocket(path string) (net.Listener, error) {
	l, err := net.Listen("unix", path)
	if !errors.Is(err, syscall.EADDRINUSE) {
		return l, err
	}
	if info, e := os.Lstat(path); e == nil && info.Mode().Type() != fs.ModeSocket {
		return nil, errors.New("a file that is no socket has this name")
	}
	conn, refused := net.Dial("unix", path)
	if refused == nil {
		_ = conn.Close()
	}
	if !errors.Is(refused, syscall.ECONNREFUSED) {
		return nil, err
	}
	if err := os.Remove(path); err != nil {
		return nil, err
	}
	return net.Listen("unix", path)
}

// A Port is one of the listeners of a Listener.
type Port struct {
	net.Listener
	Plain bool // it speaks no TLS, even if the server has keys
}

// A Listener accepts the connections of several ports.
type Listener struct {
	ports    []Port
	accepted chan accepted
	closed   chan struct{}
	once     sync.Once
	pumps    sync.WaitGroup
}

// accepted is one result of a port's Accept.
type accepted struct {
	conn  net.Conn
	plain bool
	err   error
}

// Join returns a Listener that owns ports, of which there must be at least one.
func Join(ports ...Port) *Listener {
	l := &Listener{ports: ports, accepted: make(chan accepted), closed: make(chan struct{})}
	if len(ports) > 1 {
		for _, p := range ports {
			l.pumps.Go(func() { l.pump(p) })
		}
	}
	return l
}

// pump passes on what p accepts, errors too, until l is closed.
func (l *Listener) pump(p Port) {
	for {
		conn, err := p.Accept()
		select {
		case l.accepted <- accepted{conn, p.Plain, err}:
		case <-l.closed:
			if err == nil {
				_ = conn.Close()
			}
			return
		}
	}
}

// Next returns the next connection, and whether its port is plain.
func (l *Listener) Next() (conn net.Conn, plain bool, err error) {
	if len(l.ports) == 1 {
		conn, err = l.ports[0].Accept()
		return conn, l.ports[0].Plain, err
	}
	select {
	case a := <-l.accepted:
		return a.conn, a.plain, a.err
	case <-l.closed:
		return nil, false, net.ErrClosed
	}
}

// Accept returns the next connection of any port.
func (l *Listener) Accept() (net.Conn, error) {
	conn, _, err := l.Next()
	return conn, err
}

// Addr returns the address of the first port.
func (l *Listener) Addr() net.Addr { return l.ports[0].Addr() }

// Close closes all ports.
func (l *Listener) Close() (err error) {
	l.once.Do(func() {
		close(l.closed)
		for _, p := range l.ports {
			err = errors.Join(err, p.Close())
		}
		l.pumps.Wait()
	})
	return err
}
