package transport

import (
	"context"
	"errors"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"veche/internal/sys/network"
	"veche/raft"
)

// laneRequests is in the hello of a connection that then carries the application's own requests and
// answers. It is no lane of a peer: it does not count for PeerDown, it may be closed for the
// connections of members, and its dialer may be a server that is no member yet.
const laneRequests Lane = 128

// DialRequests connects to Config.Requests of the node at addr. cluster and from identify the
// dialer, and are zero if it belongs to no cluster yet.
func DialRequests(
	ctx context.Context, keys *Keys, cluster raft.ClusterID, from raft.NodeID, addr string,
) (net.Conn, error) {
	conn, err := keys.URLDialer(network.Dial)(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, requestsHelloMax)
	defer cancel()
	greeted := context.AfterFunc(ctx, func() { conn.Close() })
	if _, err = conn.Write(appendHello(nil, &Hello{Cluster: cluster, From: from, Lane: laneRequests})); err == nil {
		_, _, err = PeekHello(conn)
	}
	switch {
	case !greeted():
		err = ctx.Err()
	case errors.Is(err, io.EOF):
		err = errors.New("the other side has closed the connection without an answer; its log may say why")
	}
	if err != nil {
		conn.Close()
		return nil, &net.OpError{Op: "dial", Net: conn.RemoteAddr().Network(), Addr: conn.RemoteAddr(), Err: err} // no request was sent
	}
	return conn, nil
}

// serveRequests passes a connection whose hello names laneRequests to the application.
func (t *Transport) serveRequests(k *link, h *Hello) {
	mine := t.hello(h.From, h.Lane)
	if refusal, sentence := checkHello(&mine, h, t.peerName); refusal == RefusedCluster { // the dialer need not know who listens
		t.refuse(k.conn, h, refusal, sentence)
		return
	}
	name := t.knownName(h.From)
	if err := t.cfg.Keys.VerifyMember(k.conn, name); err != nil {
		t.refuse(k.conn, h, RefusedCertificate, err.Error())
		return
	}
	if _, err := k.conn.Write(appendHello(nil, &mine)); err != nil {
		return // the connection is closed
	}
	_ = k.conn.SetDeadline(time.Time{}) // an error also appears in the next read
	t.cfg.Requests(t.ctx, k.conn, name)
}

// serveClient passes a connection to Config.Clients, and reports false if it is not for that.
func (t *Transport) serveClient(conn net.Conn, head []byte) bool {
	method, _, _ := strings.Cut(string(head), " ")
	if t.cfg.Clients == nil || !slices.Contains([]string{"PRI", "GET", "POST"}, method) {
		return false
	}
	if t.cfg.Admit != nil && t.cfg.Admit(conn, "") != nil {
		return false
	}
	_ = conn.SetDeadline(time.Time{}) // an error also appears in the next read
	t.cfg.Clients(t.ctx, conn, head)
	return true
}
