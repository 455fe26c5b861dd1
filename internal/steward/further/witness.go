package further

import (
	"context"
	"hash/crc32"
	"net"
	"strconv"
	"time"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/sharedport"
	"veche/internal/steward/ephemeral"
	"veche/transport"
)

// With PostgreSQL as the witness, a process may need the secret from there, and can do without its port.

// mayMove reports whether the process may be a candidate at any port. The others learn that port from the witness.
func (p *Process) mayMove() bool {
	return p.trust.Ephemeral && p.cfg.Ephemeral.Witness.Database != nil && !p.holds.Load()
}

// givesUp reports whether the process is to move, since it has had no report for strangerMax.
// While the witness cannot be read, a holder of the same candidate has another secret too.
func (p *Process) givesUp(heard time.Time) bool {
	return p.mayMove() && p.fetchErr == nil && time.Since(heard) > strangerMax && time.Since(p.unfetched) > strangerMax
}

// move gives up a port that another program holds. The next one follows from the witness, so that the other processes
// of this candidate find it, and so does this one after a restart. If that is taken too, any free one will do.
func (p *Process) move(why error) error {
	host, _ := p.port.HostPort()
	port := strconv.Itoa(sparePortsFrom + int(crc32.ChecksumIEEE([]byte(p.cfg.Ephemeral.Witness.String()))%sparePorts))
	if p.moved {
		l, err := p.cfg.Platform.Listen(net.JoinHostPort(host, "0"), transport.Listen)
		if err != nil {
			return cli.Usagef("%s is in use, and no other port can be listened on: %v", p.port.Text, err)
		}
		port = strconv.Itoa(l.Addr().(*net.TCPAddr).Port)
		_ = l.Close() // the caller listens again
	}
	p.log.Warn("another application holds the peer port, so this one takes another port; to start sooner, "+
		"or if a firewall hides that port, give each its own with --listen-peer", "peer", p.addr, "port", port, "why", why)
	if advertised, _, err := net.SplitHostPort(p.cfg.AdvertisePeer); err == nil {
		p.cfg.AdvertisePeer = net.JoinHostPort(advertised, port)
	}
	p.cfg.ListenPeer, p.moved = net.JoinHostPort(host, port), true
	p.port, p.trust.Settings = portOf(p.cfg), sharedport.Settings(p.cfg)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.addr = p.port.address()
	return nil
}

// fetchSecret reads the shared secret before the holder is dialed, since a founder may have replaced it.
// It does so ever less often while the attempts that began at some time fail.
func (p *Process) fetchSecret(ctx context.Context, since time.Time) {
	shared, due := p.cfg.Secret.Shared, time.Since(p.fetched) >= min(time.Since(since)/2, strangerMax)
	if shared == nil || p.holds.Load() || !due {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, fetchMax)
	defer cancel()
	p.fetchErr = ephemeral.FetchSecret(ctx, p.cfg)
	if p.fetched = time.Now(); p.fetchErr != nil {
		p.unfetched = p.fetched
	}
}
