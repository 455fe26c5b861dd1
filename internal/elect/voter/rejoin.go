package voter

import (
	"context"
	"errors"
	"io"
	"net"
	"slices"
	"time"

	"veche/host"
	"veche/internal/daemon"
	"veche/internal/daemon/cli"
	"veche/internal/daemon/cli/view"
	"veche/internal/daemon/datadir"
	"veche/internal/daemon/server"
	"veche/internal/rules/founding/rejoin"
	"veche/internal/rules/founding/voterlist"
	"veche/internal/service/api"
	"veche/internal/sys/endpoint"
	"veche/raft"
)

// A listed voter whose directory is empty or outdated stops its member, and joins as a new one by the rules of
// package rejoin. It keeps its directory until a leader has taken it in, since that tells where the cluster is.

// admitted is the standing of a member whose disk counts, as its status has it.
const admitted = "admitted"

// next prepares the directory for the next member, after the last one has stopped. It returns who that is if a
// cluster has added it, and nil if the directory decides.
func (s *search) next(ctx context.Context) (*daemon.Origin, error) {
	m, c := s.m, s.m.cfg
	own, status := m.ownNode(), m.Host.Status()
	removed := errors.Is(status.Err, host.ErrRemoved) && m.wasRemovedByOperator()
	refused := daemon.Refuses(status.Err) || own.HasForeignList()
	blank := status.LastIndex == 0 && (refused || status.Cluster == raft.ClusterID{})
	if blank {
		if err := m.discardBlank(); err != nil {
			return nil, err
		}
	}
	resolving, cancel := context.WithTimeout(ctx, rejoinAskMax)
	s.seat.Refused, s.seat.Local = true, c.isLocal(resolving, c.PeerAddr(""))
	cancel()
	var standIn []io.Closer
	defer func() {
		for _, part := range standIn {
			_ = part.Close()
		}
	}()
	for pause := rejoinPause; ; pause, removed = min(2*pause, rejoinPauseMax), false {
		switch verdict, step := s.ask(ctx); {
		case removed && !s.hasSuccessor():
			return nil, m.stayOut()
		case verdict.Action == voterlist.Join:
			if o, err := s.takeSeat(ctx, verdict.Leader, step); err != nil {
				return nil, err
			} else if o != nil {
				return o, m.makeWay(verdict.Leader.Cluster, step.Old != 0)
			}
			pause = rejoinPause
		case verdict.Action == voterlist.Abandon:
			return nil, m.makeWay("", false)
		case verdict.Action == voterlist.Found:
			m.unclaim()
			return nil, nil
		case slices.ContainsFunc(s.others, func(n voterlist.Node) bool { return n.Leads && n.Changing }):
			pause = rejoinPause
		case blank, !refused:
			return nil, nil // the leader is gone again, and a running member can answer the others
		default:
			if standIn == nil {
				standIn = m.startStandIn()
			}
			s.explain(verdict, &own)
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// hasSuccessor reports whether another member has taken the seat of this one, as far as any node knows.
func (s *search) hasSuccessor() bool {
	own := s.m.ownNode()
	return slices.ContainsFunc(append([]voterlist.Node{own}, s.others...), func(n voterlist.Node) bool {
		return n.Cluster == own.Cluster && slices.ContainsFunc(n.Members, func(x voterlist.Member) bool {
			return x.ID != own.ID && x.Votes && (x.Name == own.Name || x.Addr == own.Addr)
		})
	})
}

// takeSeat carries out a step. It returns who this server is if that has given it a place.
func (s *search) takeSeat(ctx context.Context, leader *voterlist.Node, step rejoin.Step) (*daemon.Origin, error) {
	c := *s.m.cfg
	c.AdvertisePeer = c.PeerAddr("")
	change := server.MemberChange{Name: c.Name, Client: c.AdvertiseClient, Replaces: api.ID(step.Old)}
	switch step.Action {
	case rejoin.Taken:
		return nil, cli.Failf("another server is the voter %s, and answers the leader; this one has an empty or outdated "+
			"data directory %s. Give each machine a name of its own, or stop the other one. "+
			"If that one is in another environment, leave it running. Then either the list in %s is wrong, or an earlier one "+
			"has merged the two, which the other nodes of this environment report", c.Name, c.DataDir, c.PeersFlag())
	case rejoin.Clear:
		change = server.MemberChange{Kind: "remove", ID: api.ID(step.Learner)}
	case rejoin.Adopt:
		change.Kind, change.ID = "update", api.ID(step.Learner)
	case rejoin.Add:
		change.Kind, change.Peer = "add-learner", c.AdvertisePeer
		change.ID = api.ID(voterlist.JoinerID(c.Name, datadir.Random64()))
	default:
		const text = "this voter's directory is empty or outdated; it rejoins once the old member is silent"
		if s.told != text {
			s.m.Log.Info(text, "dir", c.DataDir)
		}
		s.told = text
		return nil, nil
	}
	ctx, cancel := s.m.askingUntil(ctx)
	defer cancel()
	defer time.AfterFunc(requestMax, cancel).Stop()
	request := &server.ChangeRequest{Changes: []server.MemberChange{change}, Cluster: leader.Cluster}
	report, err := server.Change(ctx, api.AtPeerPort(leader.Addr), request)
	var o *daemon.Origin
	if err == nil && step.Action != rejoin.Clear {
		o, err = c.Joined(report, true, s.m.Log)
	}
	if err != nil && err.Error() != s.told {
		s.told = err.Error()
		s.m.Log.Warn("the cluster does not take this voter yet; trying again. If that lasts, check that the other "+
			"voters have a quorum", "err", view.ChangeText(err))
	}
	return o, nil
}

// isLocal reports whether an address is one of this machine.
func (c *setup) isLocal(ctx context.Context, addr string) bool {
	urls, _ := endpoint.Parse(addr)       // checked
	own, _ := c.Platform.InterfaceAddrs() // without them, the voter waits for a TTL
	return slices.ContainsFunc(urls, func(u endpoint.URL) bool {
		host, _ := u.HostPort()
		ips := []net.IP{net.ParseIP(host)}
		if ips[0] == nil && c.Platform.Network == nil {
			ips, _ = net.DefaultResolver.LookupIP(ctx, "ip", host) // likewise
		}
		return cli.Loopback(host) || slices.ContainsFunc(ips, net.IP.IsLoopback) ||
			slices.ContainsFunc(own, func(a net.Addr) bool {
				prefix, ok := a.(*net.IPNet)
				return ok && slices.ContainsFunc(ips, prefix.IP.Equal)
			})
	})
}
