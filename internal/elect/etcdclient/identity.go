package etcdclient

import (
	"context"
	"fmt"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"veche/internal/rules/election"
)

// Conn is what requests are sent over.
type Conn = grpc.ClientConnInterface

// checked is the Conn to an endpoint. It sends nothing over a connection before the cluster behind
// it has passed election.Identity, and then checks the header of every answer as well.
type checked struct {
	c  *Client
	at int
	e  *endpoint // the client's endpoint at that index, or a second one with the same address
}

func (c *Client) connTo(at int) checked { return checked{c, at, c.endpoints[at]} }

var errReconnected = status.Error(codes.Unavailable, "the connection was replaced during the request")

// Known returns the cluster that this client uses, and the highest revision that it has seen.
func (c *Client) Known() election.Known {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.identity.Known
}

// Invoke implements Conn. All reads of this package are linearizable.
func (k checked) Invoke(ctx context.Context, method string, request, reply any, opts ...grpc.CallOption) error {
	s, err := k.verify(ctx)
	if err != nil {
		return err
	}
	e, least := k.e, k.c.Known().Revision
	err = e.conn.Invoke(ctx, method, request, reply, opts...)
	if err == nil && (method == pb.KV_Range_FullMethodName || method == pb.KV_Txn_FullMethodName) {
		return k.check(reply, least)
	}
	return k.checkFrom(s, reply, err)
}

// NewStream implements Conn.
func (k checked) NewStream(ctx context.Context, desc *grpc.StreamDesc, method string, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	s, err := k.verify(ctx)
	if err != nil {
		return nil, err
	}
	if s != nil {
		ctx = s.whileLatest(ctx)
	}
	stream, err := k.e.conn.NewStream(ctx, desc, method, opts...)
	if err != nil {
		return nil, err
	}
	return checkedStream{stream, k, s}, nil
}

type checkedStream struct {
	grpc.ClientStream
	conn   checked
	socket *socket
}

func (s checkedStream) RecvMsg(reply any) error {
	return s.conn.checkFrom(s.socket, reply, s.ClientStream.RecvMsg(reply))
}

// verify returns the endpoint's connection once its cluster has passed. That is nil for a server in
// this process, which needs no such check.
func (k checked) verify(ctx context.Context) (*socket, error) {
	e, known := k.e, k.c.Known()
	if s := e.socket.Load(); e.inside || s != nil && known.Cluster != 0 && s.cluster.Load() == known.Cluster && !s.closed.Load() {
		return s, nil
	}
	var s *socket
	ask := func() (*pb.TxnResponse, error) { // an empty transaction needs no rights
		defer func() { s = e.socket.Load() }()
		return pb.NewKVClient(e.conn).Txn(ctx, &pb.TxnRequest{})
	}
	r, err := ask()
	if h := r.GetHeader(); err == nil && h.GetClusterId() == known.Cluster && h.GetRevision() < known.Revision {
		// etcd answers it from local data. A member that only lags has caught up after this request.
		if _, err = pb.NewClusterClient(e.conn).MemberList(ctx, &pb.MemberListRequest{Linearizable: true}); err == nil {
			r, err = ask()
		}
	}
	if err == nil {
		err = k.check(r, known.Revision)
	}
	if err != nil {
		return nil, err
	}
	s.cluster.Store(r.GetHeader().GetClusterId())
	s.member.Store(r.GetHeader().GetMemberId())
	return s, nil
}

// checkFrom checks a result that has no reliable revision, or no header at all. It counts only if it
// has come over the verified connection, since gRPC connects again without notice.
func (k checked) checkFrom(verified *socket, reply any, err error) error {
	switch {
	case k.e.socket.Load() != verified:
		return errReconnected
	case err != nil:
		return err
	}
	return k.check(reply, 0)
}

// check returns an error unless an answer counts. least is as in election.Header.
func (k checked) check(reply any, least int64) error {
	h := reply.(interface{ GetHeader() *pb.ResponseHeader }).GetHeader()
	if h == nil {
		return nil // the refusal of a watch
	}
	c, e := k.c, k.e
	c.mu.Lock()
	defer c.mu.Unlock()
	known := c.identity.Known
	if c.roams && h.GetClusterId() != known.Cluster { // SetVoters alone chooses the cluster
		return status.Error(codes.Unavailable, "it belongs to another cluster")
	}
	verdict := c.identity.Check(election.Time(time.Since(c.began)),
		election.Header{Endpoint: k.at, Cluster: h.GetClusterId(), Revision: h.GetRevision(), Least: least})
	if verdict == election.Followed {
		c.log.Warn("following a cluster that was restored, recovered or bootstrapped anew; all terms end, and the "+
			"elections begin again", "endpoint", e.name(),
			"from", fmt.Sprintf("%016x", known.Cluster), "to", fmt.Sprintf("%016x", h.GetClusterId()), "revision", h.GetRevision())
		c.makeCurrent(k.at)
	}
	why, logged := refusalText(verdict, known, h), e.verdict
	if e.verdict = verdict; why == "" {
		return nil
	}
	if s := e.socket.Load(); s != nil {
		s.cluster.Store(0)
	}
	// Listed voters raise the revision of a new cluster in a moment. If they do not, the request warns with this reason.
	if verdict != logged && !c.identity.Listed {
		c.log.Warn("refusing an endpoint, since using it could elect a second master or lower the fencing token",
			"endpoint", e.name(), "why", why)
	}
	// The steward goes on trying. If it exited, its supervisor would start one that knows nothing.
	return status.Error(codes.Unavailable, why)
}

// refusalText returns why an answer does not count and what to do, or "" if it counts.
func refusalText(v election.Verdict, known election.Known, h *pb.ResponseHeader) string {
	switch {
	case v == election.Foreign && h.GetClusterId() == 0:
		return "it belongs to no cluster yet"
	case v == election.Foreign && known.Revision == 0:
		return fmt.Sprintf("it belongs to another cluster, %016x, which was not restored from %016x. Correct the endpoints or --cluster-id",
			h.GetClusterId(), known.Cluster)
	case v == election.Foreign:
		return fmt.Sprintf("it belongs to another cluster, %016x, which was not restored from %016x and would elect a second master. "+
			"Correct the endpoints. If the old cluster is gone for good, restart this program", h.GetClusterId(), known.Cluster)
	case v == election.Behind:
		return fmt.Sprintf("its revision %d is below %d, which this program has seen, so its tokens would fall. "+
			"Restore a backup with veche restore, and add --bump-revision %d only if etcd itself wrote that file. "+
			"If nothing relies on the old tokens, restart this program",
			h.GetRevision(), known.Revision, max(known.Revision-h.GetRevision(), 0)+bumpMargin)
	case v == election.Rival:
		return fmt.Sprintf("it belongs to the cluster %016x, which has replaced %016x. It is followed if the old cluster stays silent for one TTL",
			h.GetClusterId(), known.Cluster)
	}
	return ""
}

// bumpMargin is added to the advised bump, since other clients may have seen later revisions.
const bumpMargin = 1_000_000_000
