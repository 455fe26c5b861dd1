package config

import (
	"crypto/sha1" //nolint:gosec // only its size
	"encoding/base64"
	"net"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"veche/internal/cli"
	"veche/internal/zkapi"
	"veche/server"
)

const listenZooKeeper = "listen-zookeeper"

// zooKeeperSettings are those of the port for ZooKeeper's clients.
type zooKeeperSettings struct {
	listen      string
	timeout     cli.TimeRange
	superDigest string
	reapEvery   time.Duration
}

func (z *zooKeeperSettings) flags(fs *pflag.FlagSet) {
	z.timeout = cli.TimeRange{Min: zkapi.DefaultTimeoutMin, Max: zkapi.DefaultTimeoutMax}
	fs.StringVar(&z.listen, listenZooKeeper, "", "addresses for ZooKeeper's clients, as host:port, comma-separated; they have no TLS")
	fs.Var(&z.timeout, "zookeeper-session-timeout", "range of the session timeouts that are granted; at least 500ms")
	fs.StringVar(&z.superDigest, "zookeeper-super-digest", "", "digest identity that passes every ACL, as NAME:HASH")
	fs.DurationVar(&z.reapEvery, "zookeeper-container-delay", time.Minute, "for how long a container node stays at least after its last child has gone")
}

func (z *zooKeeperSettings) check() error {
	_, hash, _ := strings.Cut(z.superDigest, ":")
	switch sum, _ := base64.StdEncoding.DecodeString(hash); { // the length tells
	case *z == zooKeeperSettings{}: // the configuration was not read from flags, and has no port
	case z.timeout.Min < zkapi.TimeoutFloor || z.timeout.Max > zkapi.TimeoutCeiling:
		return cli.Usagef("--zookeeper-session-timeout is %v; it must lie within %v-%v", &z.timeout, zkapi.TimeoutFloor, zkapi.TimeoutCeiling)
	case z.superDigest != "" && len(sum) != sha1.Size:
		return cli.Usagef("--zookeeper-super-digest must be NAME:HASH, where HASH is the output of: printf NAME:PASSWORD | openssl sha1 -binary | base64")
	case z.reapEvery <= 0:
		return cli.Usagef("--zookeeper-container-delay must be a positive time, like 1m")
	}
	return nil
}

// For returns the settings as a server takes them, with its listener, which may be nil.
func (z *zooKeeperSettings) For(l net.Listener) server.ZooKeeper {
	return server.ZooKeeper{Listener: l, TimeoutMin: z.timeout.Min, TimeoutMax: z.timeout.Max, SuperDigest: z.superDigest, ReapEvery: z.reapEvery}
}

// checkZooKeeperReach is checkReach for a port that no certificate protects.
func (c *Config) checkZooKeeperReach(p Port) error {
	switch {
	case p.IsTLS():
		return cli.Usagef("%s asks for TLS, which is not offered to ZooKeeper's clients: write host:port", p.Text)
	case IsLocal(p.String()), c.Insecure:
		return nil
	}
	return cli.Usagef("%s can be reached from beyond this machine and has no TLS: listen on 127.0.0.1, or pass --insecure-i-understand if the network is yours alone", p.Text)
}
