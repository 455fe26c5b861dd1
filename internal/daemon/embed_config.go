package daemon

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"veche/internal/cli"
	"veche/internal/endpoint"
	"veche/wal"
)

// peersFlag returns the flag by which the user has named the founders.
func (c *Config) peersFlag() string {
	if c.Embedded {
		return "--peers"
	}
	if c.srv.domain != "" {
		return "--discovery-srv"
	}
	return "--initial-cluster"
}

// closed reports whether the port of a setting, such as listen-client, is not opened.
func (c *Config) closed(setting string) bool {
	return c.Embedded && setting != "listen-peer" && !c.given[setting]
}

// checkEmbedded replaces the default addresses of an embedded server: it has client and HTTP
// ports only if they were set, and listens for peers where the list says that it is.
func (c *Config) checkEmbedded() error {
	if !c.Embedded {
		return nil
	}
	if c.closed("listen-client") {
		if c.given["advertise-client"] {
			return cli.Usagef("--advertise-client names a client port, and there is none; open it with --listen-client")
		}
		c.ListenClient, c.AdvertiseClient = "", ""
	}
	if c.closed("listen-http") {
		c.ListenHTTP = ""
	}
	if c.given["listen-peer"] || c.InitialCluster == "" {
		return nil
	}
	peers, err := c.parsePeers(c.InitialCluster)
	if err != nil {
		return cli.Usagef("--peers: %v", err)
	}
	for _, p := range peers {
		if p.Name != c.Name {
			continue
		}
		urls, _ := endpoint.Parse(p.Addr) // parsed
		host, port := urls[0].HostPort()
		switch {
		case cli.Loopback(host), urls[0].IsSocket():
			c.ListenPeer = p.Addr
		case c.TLS == "" && !c.Insecure:
			return cli.Usagef("--peers has %s at %s, which can be reached from beyond this machine and has no TLS: give it keys with --tls (veche certs makes them), or say --insecure-i-understand if the network is yours alone", p.Name, p.Addr)
		default: // the address may be a name, or belong to a NAT
			c.ListenPeer = net.JoinHostPort("", strconv.Itoa(port))
		}
		return nil
	}
	return cli.Usagef("the name %q is not in --peers, which has %s; say with --name which of them this is", c.Name, peerNames(peers))
}

// A predecessor is an earlier process with the same data directory, which may still be leaving.
// The zero value does not wait for one.
type predecessor struct {
	ctx   context.Context
	until time.Time
	log   *slog.Logger // nil once the wait was logged
}

// predecessor returns how long to wait for ports and the data directory. An embedded server
// waits if the directory was used before, since it outlives its application by a moment, and a
// supervisor restarts that at once.
func (c *Config) predecessor(ctx context.Context, log *slog.Logger) *predecessor {
	if _, err := os.Lstat(filepath.Join(c.DataDir, "LOCK")); err != nil || !c.Embedded {
		return &predecessor{}
	}
	return &predecessor{ctx: ctx, until: time.Now().Add(predecessorMax), log: log}
}

// await calls open until it finds neither a port nor the directory in use, or the time is over,
// and returns its last error.
func (p *predecessor) await(open func() error) error {
	for {
		err := open()
		if !errors.Is(err, syscall.EADDRINUSE) && !errors.Is(err, wal.ErrLocked) || time.Now().After(p.until) {
			return err
		}
		if p.log != nil {
			p.log.Info("waiting for the previous process to leave", "err", err, "limit", predecessorMax)
			p.log = nil
		}
		select {
		case <-time.After(predecessorPause):
		case <-p.ctx.Done():
			return err
		}
	}
}
