package etcdclient

import (
	"context"
	"net"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/sys/network"
	"veche/internal/sys/sleep"
)

// TCP doubles its pauses while packets are lost, so a connection stays silent for up to twice as long as the
// loss. A renewal cannot wait for that, and is also sent over a second connection, which serves nothing else.
// The first one stays, with its watches and with the writes that must not be repeated.

// A sendFunc makes one attempt at a request of the rules.
type sendFunc = func(context.Context, Conn) (Result, error)

// despiteStall returns a function like send, which calls that a second time if the connection is stalled.
func despiteStall(send sendFunc) sendFunc {
	return func(ctx context.Context, conn Conn) (Result, error) {
		k := conn.(checked)
		if k.e.inside {
			return send(ctx, k)
		}
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		second := make(chan Result, 1)
		timeout := k.c.timeout
		if s := k.e.socket.Load(); s != nil && s.stalledLately() {
			timeout /= 4
		}
		defer time.AfterFunc(timeout, func() {
			if res, err := k.sendOnceStalled(ctx, send); err == nil {
				second <- res
				cancel()
			}
		}).Stop()
		res, err := send(ctx, k)
		if err != nil && len(second) > 0 {
			k.e.hangUpIfSilent(time.Now().Add(-attemptMin)) // or its watches would wait for as long as renewals succeed
			return <-second, nil
		}
		return res, err
	}
}

// sendOnceStalled waits until the endpoint's connection is stalled, and then calls send with a new one.
func (k checked) sendOnceStalled(ctx context.Context, send sendFunc) (Result, error) {
	// If only the answer was lost, this side has nothing to retransmit. An empty stream gives TCP something.
	if _, err := pb.NewLeaseClient(k.e.conn).LeaseKeepAlive(ctx); err != nil {
		return Result{}, err
	}
	first := k.e.socket.Load()
	for ; !first.stalls() && !first.stalledLately(); first = k.e.socket.Load() {
		if !sleep.For(ctx, network.RedialEvery) {
			return Result{}, ctx.Err()
		}
	}
	way, name := k.e.access, k.e.name()
	dial := network.SameHost(way.socket, first, name)
	way.socket = func(ctx context.Context, kind, addr string) (net.Conn, error) {
		return network.Redial(ctx, func(ctx context.Context) (net.Conn, error) { return dial(ctx, kind, addr) })
	}
	e, err := way.open(name)
	if err != nil {
		return Result{}, err
	}
	defer e.conn.Close()
	second := checked{k.c, k.at, e}
	if _, err := second.verify(ctx); err != nil { // a renewal counts from the call of send, so that must not wait for the dial
		return Result{}, err
	}
	res, err := send(ctx, second)
	if r := e.renewals.Load(); r != nil {
		r.cancel()
	}
	return res, err
}

// stalls reports whether the connection is stalled now, and records that.
func (s *socket) stalls() bool {
	stalled := network.Stalled(s.Conn)
	if stalled {
		s.stalledAt.Store(new(time.Now()))
	}
	return stalled
}

// stalledLately reports whether stalls has recently been true. The server's side of the connection may then still
// pause, which this side's kernel cannot see.
func (s *socket) stalledLately() bool {
	at := s.stalledAt.Load()
	return at != nil && time.Since(*at) < attemptMin
}
