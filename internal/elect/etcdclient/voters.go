package etcdclient

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"veche/internal/sys/network"
)

// votersMax is how many voters a cluster of ephemeral candidates has.
const votersMax = 5

var errVacant = errors.New("no voter is known")

// AmongVoters returns a client of voters that come and go, with the keys of ctx. It has none before SetVoters is called.
func AmongVoters(ctx context.Context, timeout time.Duration, log *slog.Logger) (*Client, error) {
	return amongVoters(ctx, clientDialer(ctx), timeout, log)
}

// Through is AmongVoters with a function that connects only to members of the cluster. So one refusal stands for all.
// The function makes its socket with network.Dial.
func Through(ctx context.Context, dial network.DialFunc, timeout time.Duration, log *slog.Logger) (*Client, error) {
	c, err := amongVoters(ctx, dial, timeout, log)
	if err == nil {
		c.vouched = true
	}
	return c, err
}

func amongVoters(ctx context.Context, dial network.DialFunc, timeout time.Duration, log *slog.Logger) (*Client, error) {
	c := newClient(nil, timeout, log)
	c.roams = true
	for range votersMax {
		e, err := dialEndpointBy(ctx, "", dial)
		if err != nil {
			c.Close()
			return nil, err
		}
		e.roams = true
		c.endpoints = append(c.endpoints, e)
	}
	return c, nil
}

// SetVoters says which cluster to use, and where its voters are. Connections to those that remain stay open. The caller
// answers for it that an earlier cluster has ended. The client still refuses a cluster whose tokens would fall.
func (c *Client) SetVoters(cluster uint64, addrs []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	known := c.identity.Cluster
	if known != cluster {
		close(c.founded)
		c.founded = make(chan struct{})
	}
	if known != cluster && known != 0 {
		c.log.Warn("the cluster has begun again; all values that were stored in it are lost, since too many of its " +
			"voters ended together. Elections go on; write the values again if you need them")
	}
	if c.identity.Cluster = cluster; c.vacant() {
		c.resumed = time.Now() // no request was late so far
	}
	fresh := slices.DeleteFunc(slices.Clone(addrs), func(addr string) bool {
		return slices.ContainsFunc(c.endpoints, func(e *endpoint) bool { return e.name() == addr })
	})
	rand.Shuffle(len(fresh), func(i, j int) { fresh[i], fresh[j] = fresh[j], fresh[i] }) // so that clients spread out
	for i := range c.endpoints {
		e := c.endpoints[(c.current+i)%len(c.endpoints)] // the current one is filled first
		switch {
		case slices.Contains(addrs, e.name()) && known != cluster && known != 0:
			e.moveTo(e.name()) // another server has that address now
		case slices.Contains(addrs, e.name()):
		case len(fresh) > 0:
			e.moveTo(fresh[0])
			fresh = fresh[1:]
			// Otherwise all stewards would connect at once when another voter fails, and delay the election of a leader.
			time.AfterFunc(rand.N(TimeoutsInTTL*c.timeout), e.conn.Connect)
		case e.name() != "":
			e.moveTo("")
		}
	}
}

// Voters asks a majority of an ephemeral cluster for the addresses of its voters.
func (c *Client) Voters(ctx context.Context) (addrs []string, err error) {
	list, err := c.members(ctx)
	for _, m := range list.Value.GetMembers() {
		if !m.IsLearner && len(m.PeerURLs) > 0 {
			addrs = append(addrs, strings.TrimPrefix(strings.TrimPrefix(m.PeerURLs[0], "http://"), "https://"))
		}
	}
	return addrs, err
}

// Addresses returns those of the present endpoints.
func (c *Client) Addresses() (addrs []string) {
	for _, e := range c.endpoints {
		if addr := e.name(); addr != "" {
			addrs = append(addrs, addr)
		}
	}
	return addrs
}

// moveTo makes the endpoint that of another address, or vacant. The caller holds Client.mu.
func (e *endpoint) moveTo(addr string) {
	e.addr.Store(&addr)
	e.standing = standing{}
	if s := e.socket.Load(); s != nil {
		s.Close()
	}
	if abort := e.abort.Load(); abort != nil {
		(*abort)() // a dial to a vanished address hangs
		// gRPC reads a map here without its lock, which can end the process. It writes that only before its first dial.
		e.conn.ResetConnectBackoff()
	}
}

// vacant reports whether no endpoint has an address.
func (c *Client) vacant() bool {
	return !slices.ContainsFunc(c.endpoints, func(e *endpoint) bool { return e.name() != "" })
}

// first returns the endpoint at which a request begins. Among voters it passes over one whose connection has ended: the address
// of a container vanishes with it, so a new connection would not be refused, but hang. The caller holds mu.
func (c *Client) first() int {
	connected := func(e *endpoint) bool { s := e.socket.Load(); return s != nil && !s.closed.Load() }
	for i := range c.endpoints {
		if at := (c.current + i) % len(c.endpoints); c.roams && connected(c.endpoints[at]) {
			if s := &c.endpoints[c.current].standing; i > 0 {
				s.asked(time.Now())
				s.failed = true
			}
			return at
		}
	}
	return c.current
}

// mayHaveVanished reports whether the endpoint is a voter whose connection has ended; see first.
func (e *endpoint) mayHaveVanished() bool {
	s := e.socket.Load()
	return e.roams && s != nil && s.closed.Load() && s.addr == e.name()
}
