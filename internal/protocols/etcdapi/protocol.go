package etcdapi

import (
	"context"
	"errors"
	"fmt"
	"net"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"veche/internal/service"
	"veche/internal/service/api"
	"veche/internal/sys/network"
	"veche/internal/sys/secure"
	"veche/raft"
)

// Protocol is etcd's protocol as service.Protocol.
type Protocol struct {
	Keys  *secure.Keys     // of this member; nil without TLS
	Peers api.PeerDialer   // nil if members are asked at their client ports
	Dial  network.DialFunc // for client ports; nil for the kernel's network
}

// EncodeHeader returns a header as the field of a WatchResponse.
func (Protocol) EncodeHeader(h service.Header) []byte { return encodeHeader(h) }

// RequiresLeader reports whether the caller wants an error if there is no leader.
func (Protocol) RequiresLeader(ctx context.Context) bool { return requiresLeader(ctx) }

// AddressOf returns where Forward reaches a member, or "".
func (p Protocol) AddressOf(m *raft.Member) string { return api.AddressOf(m, p.Peers) }

// Forward sends a request to the leader.
func (p Protocol) Forward(ctx context.Context, addr, path string, request, into any) error {
	err := post(api.WithPeerDialer(secure.NewContext(network.WithDial(ctx, p.Dial), p.Keys), p.Peers), addr, path, request, into)
	return forwardError(err)
}

// forwardError translates the errors of a forwarded request after which it may be sent again.
func forwardError(err error) error {
	if dial, ok := errors.AsType[*net.OpError](err); ok && dial.Op == "dial" {
		return service.ErrFollower // nothing was sent
	}
	switch {
	case errors.Is(err, rpctypes.ErrGRPCNotLeader), errors.Is(err, rpctypes.ErrGRPCNoLeader), errors.Is(err, rpctypes.ErrGRPCStopped):
		return service.ErrFollower
	case errors.Is(err, rpctypes.ErrGRPCTimeoutDueToLeaderFail), errors.Is(err, rpctypes.ErrGRPCTimeout):
		return fmt.Errorf("%w in time", service.ErrNoReply)
	}
	return err
}
