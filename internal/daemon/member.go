package daemon

import (
	"context"
	"io"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"

	"veche/host"
	"veche/internal/daemon/peerguard"
	"veche/internal/daemon/repair"
	"veche/internal/daemon/server"
	"veche/raft"
	"veche/transport"
	"veche/wal"
)

// Member is everything of one running server.
type Member struct {
	Log       *slog.Logger
	wal       *wal.Log
	values    *diskValues
	volume    volume
	Host      *host.Host
	Guard     *peerguard.Guard
	Server    *server.Server
	Served    chan error // what ended the serving of clients
	cfg       *Setup
	Self      raft.NodeID
	made      bool // this process made the data directory
	hadValues bool // the data directory had a folder of values before this process
	removed   bool // the data directory knew at the start that this server is no member

	restored    *repair.Restored // nil unless a restore for several members has made the data directory
	hasRestored atomic.Bool      // the store has the data that the restored cluster began with

	awaitedRestored atomic.Pointer[[]string] // see watchRestored
	Asking          context.Context          // has what requests to other members need, and never ends

	dialable atomic.Pointer[host.Host] // host, for the transport, which runs before host is set
	yield    sync.Once                 // of dialedByAnother

	extension Extension

	announced io.Closer // to commands on this machine
	ballast   *ballast
	// DialGRPC connects to the gRPC of an embedded server from within the process, and DialHTTP to its other routes.
	DialGRPC, DialHTTP func(ctx context.Context, network, addr string) (net.Conn, error)

	unsettle context.CancelFunc // ends settled
	settled  sync.WaitGroup
}

// MadeDirectory reports whether this start has made the data directory, and has found no values in its place.
func (m *Member) MadeDirectory() bool { return m.made && !m.hadValues }

// IdlePorts opens the ports of a member that has stopped, so that something else can answer for it. peer lacks only the
// functions that serve. http may be nil. The caller closes ports, also after an error.
func (m *Member) IdlePorts() (peer transport.Config, http net.Listener, ports io.Closer, err error) {
	open := new(closers)
	l, err := m.cfg.listen(open, &predecessor{})
	if err != nil {
		return peer, nil, open, err
	}
	_ = l.client.Close() // so that clients try another member
	peer = transport.Config{Self: m.Self, Boot: m.wal.Boot(), Listener: m.cfg.Platform.Port(l.peer), Keys: m.cfg.peerKeys}
	return peer, l.http, open, nil
}
