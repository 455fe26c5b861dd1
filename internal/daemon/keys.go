package daemon

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"veche/internal/api"
	"veche/internal/cli"
	"veche/internal/endpoint"
	"veche/raft"
	"veche/secure"
	"veche/transport"
)

// fixturesName is the directory of self-signed certificates in a data directory, as in etcd's.
const fixturesName = "fixtures"

// openKeys opens the keys of both sides. It returns a context for the requests of a server that is no
// member yet.
func (c *Config) openKeys(ctx context.Context, log *slog.Logger) (_ context.Context, err error) {
	if c.ownKeys() {
		err = c.openOwnKeys(log)
	} else {
		err = errors.Join(c.openSide(&c.clients, log), c.openSide(&c.members, log))
	}
	return api.WithPeerDialer(secure.NewContext(ctx, c.clients.keys), func(ctx context.Context, address string) (net.Conn, error) {
		return transport.DialRequests(ctx, c.members.keys, raft.ClusterID{}, 0, address)
	}), err
}

func (c *Config) openOwnKeys(log *slog.Logger) error {
	keys, err := secure.Open(c.TLS, log)
	if err != nil {
		return cli.Usagef("--tls: %v", err)
	}
	switch f := &c.clients.files; {
	case f.CipherSuites != nil:
		keys.AllowSuites(f.CipherSuites)
	case f.MinVersion == tls.VersionTLS12:
		keys.AllowTLS12()
	}
	c.clients.keys, c.members.keys = keys, keys
	return nil
}

func (c *Config) openSide(s *side, log *slog.Logger) (err error) {
	if !s.hasKeys() {
		return nil
	}
	f := s.files
	if s.autoTLS {
		dir := filepath.Join(c.DataDir, fixturesName, strings.TrimSuffix(s.flag(""), "-"))
		f.Cert, f.Key, f.AnyServer = filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem"), true
		if err := c.selfSign(&f, log); err != nil {
			return cli.Failf("--%sauto-tls: %v", s.prefix, err)
		}
	}
	if s.keys, err = secure.OpenFiles(f, log); err != nil {
		return s.fileError(err)
	}
	return nil
}

// selfSign writes the certificate and key that f names, unless they are there and remain valid for a
// while. So files that a crash has left half written are replaced.
func (c *Config) selfSign(f *secure.Files, log *slog.Logger) error {
	if keys, err := secure.OpenFiles(secure.Files{Cert: f.Cert, Key: f.Key}, nil); err == nil && time.Until(keys.Expires()) > selfSignedLeft {
		return nil
	}
	hosts := slices.Clone(secure.LocalHosts)
	for _, address := range []string{c.AdvertiseClient, c.ListenClient, c.listenMore, c.peerAddr(""), c.ListenPeer} {
		urls, _ := endpoint.Parse(address) // an empty one has no hosts
		for _, u := range urls {
			if host, _ := u.HostPort(); host != "" && !slices.Contains(hosts, host) {
				hosts = append(hosts, host)
			}
		}
	}
	pair, err := secure.SelfSigned(hosts, time.Duration(c.selfSignedYears)*365*24*time.Hour)
	if err != nil {
		return err
	}
	log.Info("makes a self-signed certificate", "file", f.Cert, "hosts", strings.Join(hosts, ","))
	if err := os.MkdirAll(filepath.Dir(f.Cert), 0o700); err != nil {
		return err
	}
	return errors.Join(os.WriteFile(f.Key, pair.Key, 0o600), os.WriteFile(f.Cert, pair.Cert, 0o600))
}

// watchKeys reloads the keys of both sides until ctx ends.
func (c *Config) watchKeys(ctx context.Context, tasks *sync.WaitGroup) {
	for _, keys := range slices.Compact([]*secure.Keys{c.clients.keys, c.members.keys}) {
		if keys != nil {
			tasks.Go(func() { keys.Watch(ctx) })
		}
	}
}

// dialPeer connects to the requests of another member's peer port.
func (m *member) dialPeer(ctx context.Context, address string) (net.Conn, error) {
	return transport.DialRequests(ctx, m.cfg.members.keys, m.host.Status().Cluster, m.self, address)
}
