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

	"veche/internal/daemon/cli"
	"veche/internal/daemon/config"
	"veche/internal/daemon/datadir"
	"veche/internal/service/api"
	"veche/internal/sys/endpoint"
	"veche/internal/sys/secure"
	"veche/raft"
	"veche/transport"
)

// openKeys opens the keys of both sides. It returns a context for the requests of a server that is no
// member yet.
func (c *Setup) openKeys(ctx context.Context, log *slog.Logger) (_ context.Context, err error) {
	if c.OwnKeys() {
		err = c.openOwnKeys(log)
	} else {
		var peersErr error
		c.clientKeys, err = c.openSide(&c.ClientTLS, log)
		c.peerKeys, peersErr = c.openSide(&c.PeerTLS, log)
		err = errors.Join(err, peersErr)
	}
	return api.WithPeerDialer(secure.NewContext(ctx, c.clientKeys), func(ctx context.Context, address string) (net.Conn, error) {
		return transport.DialRequests(ctx, c.peerKeys, raft.ClusterID{}, 0, address)
	}), err
}

func (c *Setup) openOwnKeys(log *slog.Logger) error {
	if c.Assigned != nil {
		c.clientKeys, c.peerKeys = c.Assigned.Keys, c.Assigned.Keys
		return nil
	}
	keys, err := c.OpenOwnKeys(log)
	if err != nil {
		return err
	}
	switch f := &c.ClientTLS.Files; {
	case f.CipherSuites != nil:
		keys.AllowSuites(f.CipherSuites)
	case f.MinVersion == tls.VersionTLS12:
		keys.AllowTLS12()
	}
	c.clientKeys, c.peerKeys = keys, keys
	return nil
}

// openSide returns the keys that etcd's settings give a side, or nil.
func (c *Setup) openSide(s *config.Side, log *slog.Logger) (*secure.Keys, error) {
	if !s.HasKeys() {
		return nil, nil
	}
	f := s.Files
	if s.AutoTLS {
		dir := filepath.Join(c.DataDir, datadir.FixturesName, strings.TrimSuffix(s.Flag(""), "-"))
		f.Cert, f.Key, f.AnyServer = filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem"), true
		if err := c.selfSign(&f, log); err != nil {
			return nil, cli.Failf("--%sauto-tls: %v", s.Prefix, err)
		}
	}
	keys, err := secure.OpenFiles(f, log)
	if err != nil {
		return nil, s.FileError(err)
	}
	return keys, nil
}

// selfSign writes the certificate and key that f names, unless they are there and remain valid for a
// while. So files that a crash has left half written are replaced.
func (c *Setup) selfSign(f *secure.Files, log *slog.Logger) error {
	if keys, err := secure.OpenFiles(secure.Files{Cert: f.Cert, Key: f.Key}, nil); err == nil && time.Until(keys.Expires()) > selfSignedLeft {
		return nil
	}
	hosts := slices.Clone(secure.LocalHosts)
	for _, address := range []string{c.AdvertiseClient, c.ListenClient, c.ListenMore, c.PeerAddr(""), c.ListenPeer} {
		urls, _ := endpoint.Parse(address) // an empty one has no hosts
		for _, u := range urls {
			if host, _ := u.HostPort(); host != "" && !slices.Contains(hosts, host) {
				hosts = append(hosts, host)
			}
		}
	}
	pair, err := secure.SelfSigned(hosts, time.Duration(c.SelfSignedYears)*365*24*time.Hour)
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
func (c *Setup) watchKeys(ctx context.Context, tasks *sync.WaitGroup) {
	for _, keys := range slices.Compact([]*secure.Keys{c.clientKeys, c.peerKeys}) {
		if keys != nil && c.Assigned == nil {
			tasks.Go(func() { keys.Watch(ctx) })
		}
	}
}
