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

	dialable     atomic.Pointer[host.Host] // host, for the transport, which runs before host is set
	yield        sync.Once                 // of dialedByAnother
	opened       <-chan struct{}           // closed once writes are taken
	reconfigured chan struct{}             // has a value after the members have changed, or one has connected

	accession accession
	listed    listedMember

	announced io.Closer // to commands on this machine
	ballast   []byte
	// DialGRPC connects to the gRPC of an embedded server from within the process, and dialHTTP to its other routes.
	DialGRPC, DialHTTP func(ctx context.Context, network, addr string) (net.Conn, error)

	tunnels    context.Context // its end closes those of further processes
	endTunnels context.CancelFunc

	unsettle context.CancelFunc // ends settled
	settled  sync.WaitGroup
}
