package secondary

import (
	"context"
	"encoding/binary"
	"errors"
	"net"
	"strings"
	"time"

	"veche/internal/daemon/config"
	"veche/internal/elect/etcdclient"
	"veche/internal/elect/sharedport"
	"veche/internal/rules/sharing"
	"veche/internal/service/api"
	"veche/internal/service/lifelane"
	"veche/internal/sys/network"
	"veche/transport"
)

// Client returns the client of a secondary process, with the network and user of ctx.
func (p *Process) Client(ctx context.Context, timeout time.Duration) (_ *etcdclient.Client, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.trust.Ephemeral {
		p.client, err = etcdclient.AmongVoters(ctx, timeout, p.log)
	} else {
		p.client, err = etcdclient.Through(ctx, func(dialing context.Context, _, addr string) (net.Conn, error) {
			return p.tunnel(dialing, addr)
		}, timeout, p.log)
	}
	p.setVoters()
	return p.client, err
}

// record notes a report that was judged.
func (p *Process) record(r *sharing.Report, v sharing.Verdict) {
	if r.Deployed || p.trust.Ephemeral && r.Unready == "" {
		p.gate.Open("the process that holds the peer port has said so", true)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.unready, p.heard = r.Unready, time.Now(); v == sharing.Follow {
		p.followed, p.named = *r, p.heard
		p.setVoters()
	}
}

// setVoters tells the client of the followed cluster. The caller holds mu.
func (p *Process) setVoters() {
	if p.client == nil || p.followed.Voters == nil {
		return
	}
	var addrs []string
	for _, v := range p.followed.Voters {
		addrs = append(addrs, v.Peer)
	}
	p.client.SetVoters(binary.BigEndian.Uint64(p.followed.Cluster[:]), addrs)
}

// trackVoters asks an ephemeral cluster for its voters while no primary names them. A deploy may replace them all
// meanwhile.
func (p *Process) trackVoters(ctx context.Context) {
	for tick := time.Tick(trackAfter / 2); ; {
		select {
		case <-tick:
		case <-ctx.Done():
			return
		}
		p.mu.Lock()
		named := p.named
		p.mu.Unlock()
		if named.IsZero() || time.Since(named) < trackAfter {
			continue
		}
		addrs, err := p.client.Voters(ctx)
		p.mu.Lock()
		if err == nil && p.named.Equal(named) {
			p.followed.Voters = nil
			for _, addr := range addrs {
				p.followed.Voters = append(p.followed.Voters, sharing.Voter{Peer: addr})
			}
			p.setVoters()
		}
		p.mu.Unlock()
	}
}

func (p *Process) latest() sharing.Report {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.followed
}

// tunnel connects to the gRPC of a voter with a disk. A server or an earlier release has that only at its client port.
func (p *Process) tunnel(ctx context.Context, peer string) (net.Conn, error) {
	conn, err := p.dialRequests(ctx, peer)
	if err != nil {
		return nil, err
	}
	if err = sharedport.Request(ctx, conn, sharedport.TunnelRoute); errors.Is(err, sharedport.ErrUnknown) {
		for _, v := range p.latest().Voters {
			if v.Peer == peer && v.Client != "" && (config.IsLocal(peer) || !config.IsLocal(v.Client)) {
				return p.keys.URLDialer(network.Dial, "h2")(ctx, "tcp", v.Client)
			}
		}
	}
	return conn, err
}

// dialRequests connects to the requests at a peer port, if that belongs to the followed cluster.
func (p *Process) dialRequests(ctx context.Context, peer string) (net.Conn, error) {
	r := p.latest()
	if peer == r.Addr {
		peer = p.addr // a NAT may not lead back
	}
	return transport.DialRequests(ctx, p.keys, r.Cluster, 0, peer)
}

// Addresses implements lifelane.Servers. It has the primary only as the sole voter, since that dies with the container.
func (p *Process) Addresses() (addrs []string) {
	r := p.latest()
	for _, v := range r.Voters {
		switch {
		case v.Peer == r.Addr && (len(r.Voters) > 1 || p.holds.Load()):
		case p.trust.Ephemeral:
			addrs = append(addrs, v.Peer)
		default:
			addrs = append(addrs, api.AtPeerPort(v.Peer))
		}
	}
	return addrs
}

// Dial implements lifelane.Servers.
func (p *Process) Dial(ctx context.Context, address string) (net.Conn, error) {
	if peer, ok := strings.CutPrefix(address, api.AtPeerPort("")); ok {
		return p.dialRequests(ctx, peer)
	}
	return lifelane.ClientPorts(p.Addresses).Dial(ctx, address)
}
