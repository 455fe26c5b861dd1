package etcdapi

import (
	"cmp"
	"context"
	"net"
	"slices"
	"strconv"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"veche/internal/service"
	"veche/internal/service/api"
	"veche/internal/state/store"
	"veche/internal/sys/endpoint"
	"veche/raft"
)

type clusterService struct {
	pb.UnimplementedClusterServer
	s *Front
}

// MemberList returns the members of the current configuration; linearizably if
// requested, as etcd's client does by default.
func (c *clusterService) MemberList(ctx context.Context, r *pb.MemberListRequest) (*pb.MemberListResponse, error) {
	if r.GetLinearizable() {
		if err := c.s.cfg.Service.Read(ctx, false, func(*store.Store) error { return nil }); err != nil {
			return nil, clientError(err)
		}
	}
	st := c.s.cfg.Service.State()
	return &pb.MemberListResponse{Header: c.s.header(0, st.Term), Members: c.s.fromMembers(service.MemberReports(&st.Config))}, nil
}

// MemberAdd adds a learner, or a member that becomes a voter once it has caught up. In
// etcd the latter is a voter at once.
func (c *clusterService) MemberAdd(ctx context.Context, r *pb.MemberAddRequest) (*pb.MemberAddResponse, error) {
	peer, err := c.s.peerAddr(r.GetPeerURLs())
	if err != nil {
		return nil, err
	}
	st := c.s.cfg.Service.State()
	id := service.NewMemberID(&st.Config)
	q := api.MemberChange{Kind: "add-voter", ID: api.ID(id), Peer: peer}
	if r.GetIsLearner() {
		q.Kind = "add-learner"
	}
	list, h, err := c.change(ctx, q)
	if err != nil {
		return nil, err
	}
	added := &pb.Member{ID: uint64(id), PeerURLs: c.s.urls(peer), IsLearner: r.GetIsLearner()}
	return &pb.MemberAddResponse{Header: h, Member: added, Members: list}, nil
}

// MemberRemove removes a member. Its id is never used again.
func (c *clusterService) MemberRemove(ctx context.Context, r *pb.MemberRemoveRequest) (*pb.MemberRemoveResponse, error) {
	list, h, err := c.change(ctx, api.MemberChange{Kind: "remove", ID: api.ID(r.GetID())})
	if err != nil {
		return nil, err
	}
	return &pb.MemberRemoveResponse{Header: h, Members: list}, nil
}

func (c *clusterService) MemberUpdate(ctx context.Context, r *pb.MemberUpdateRequest) (*pb.MemberUpdateResponse, error) {
	peer, err := c.s.peerAddr(r.GetPeerURLs())
	if err != nil {
		return nil, err
	}
	list, h, err := c.change(ctx, api.MemberChange{Kind: "update", ID: api.ID(r.GetID()), Peer: peer})
	if err != nil {
		return nil, err
	}
	return &pb.MemberUpdateResponse{Header: h, Members: list}, nil
}

func (c *clusterService) MemberPromote(ctx context.Context, r *pb.MemberPromoteRequest) (*pb.MemberPromoteResponse, error) {
	list, h, err := c.change(ctx, api.MemberChange{Kind: "promote", ID: api.ID(r.GetID())})
	if err != nil {
		return nil, err
	}
	return &pb.MemberPromoteResponse{Header: h, Members: list}, nil
}

// change makes one change and returns the members and the header of the answer, which
// has no revision, as in etcd.
func (c *clusterService) change(ctx context.Context, m api.MemberChange) ([]*pb.Member, *pb.ResponseHeader, error) {
	r, err := c.s.Change(ctx, &api.ChangeRequest{Changes: []api.MemberChange{m}})
	if err != nil {
		return nil, nil, err
	}
	return c.s.fromMembers(r.Members), c.s.header(0, raft.Term(r.Term)), nil
}

func (s *Front) fromMembers(list []api.MemberReport) []*pb.Member {
	out := make([]*pb.Member, len(list))
	for k, m := range list {
		out[k] = &pb.Member{ID: uint64(m.ID), Name: m.Name, PeerURLs: s.urls(m.Peer), ClientURLs: s.urls(m.Client), IsLearner: m.Learner}
	}
	return out
}

// urls returns an address as etcd's clients expect it: a list, empty if the address is
// unknown.
func (s *Front) urls(addr string) []string { return endpoint.Recorded(addr, s.cfg.TLS) }

// peerAddr returns the address for etcd's list of URLs.
func (s *Front) peerAddr(list []string) (string, error) {
	var all []endpoint.URL
	for _, text := range list {
		urls, err := endpoint.Parse(text)
		if err != nil || len(urls) != 1 || !dialable(urls[0]) || strings.HasSuffix(text, "/") || s.cfg.TLS && !urls[0].IsTLS() {
			return "", rpctypes.ErrGRPCMemberBadURLs
		}
		all = append(all, urls[0])
	}
	if len(all) == 0 {
		return "", rpctypes.ErrGRPCMemberBadURLs
	}
	return endpoint.Record(all, s.cfg.TLS), nil
}

// dialable reports whether a URL has a scheme, and names a socket or one host and one port.
func dialable(u endpoint.URL) bool {
	host, port := u.HostPort()
	return u.IsSocket() || u.Scheme != "" && host != "" && !net.ParseIP(host).IsUnspecified() && port > 0
}

// supportedByLearner reports whether a learner serves a request: as in etcd, only
// serializable reads and its status.
func supportedByLearner(method string, req any) bool {
	switch r := req.(type) {
	case *pb.StatusRequest:
		return true
	case *pb.RangeRequest:
		return r.GetSerializable()
	}
	return slices.Contains(alwaysServed, method)
}

// alwaysServed are the methods that only report the health of this process.
var alwaysServed = []string{"/grpc.health.v1.Health/Check", "/grpc.health.v1.Health/List", "/grpc.health.v1.Health/Watch"}

// describe returns the changes of a request for the log.
func describe(q *api.ChangeRequest, c *raft.Configuration) string {
	var t strings.Builder
	for i := range q.Changes {
		m := &q.Changes[i]
		now, _ := c.Member(raft.NodeID(m.ID))
		if i > 0 {
			t.WriteString(", ")
		}
		t.WriteString(api.CleanName(m.Kind))
		if m.Entry != 0 {
			t.WriteString(" entry " + strconv.FormatUint(m.Entry, 10))
			continue
		}
		t.WriteString(" " + cmp.Or(api.CleanName(m.Name), api.CleanName(now.Name), m.ID.String()))
		if m.Peer != "" {
			t.WriteString(" at " + api.CleanName(m.Peer))
		}
	}
	return t.String()
}
