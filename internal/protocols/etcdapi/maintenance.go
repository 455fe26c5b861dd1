package etcdapi

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"veche/internal/consensus/progress"
	"veche/internal/protocols/etcdfile"
	"veche/internal/service"
	"veche/internal/service/api"
	"veche/internal/state/store"
	"veche/raft"
)

// maintenanceService is etcd's Maintenance service without Downgrade.
type maintenanceService struct {
	pb.UnimplementedMaintenanceServer
	s *Front
}

// Status returns the status of this member, without asking another one.
func (m *maintenanceService) Status(context.Context, *pb.StatusRequest) (*pb.StatusResponse, error) {
	s, st := m.s, m.s.cfg.Service.State()
	f := s.cfg.Service.StoreFigures()
	size := max(f.Size, 1) // never 0, since etcdctl divides by it
	return &pb.StatusResponse{
		Header:           s.header(f.Revision, st.Term),
		Version:          api.EtcdVersion,
		StorageVersion:   api.EtcdClusterVersion,
		DbSize:           size,
		DbSizeInUse:      size,
		DbSizeQuota:      s.cfg.Service.Quota(),
		Leader:           uint64(st.KnownLeader()),
		RaftIndex:        uint64(st.Commit),
		RaftTerm:         uint64(st.Term),
		RaftAppliedIndex: uint64(st.Applied),
		IsLearner:        st.IsLearner(s.cfg.Self),
		Errors:           s.statusErrors(&st),
		DowngradeInfo:    &pb.DowngradeInfo{}, // none is in progress
	}, nil
}

// Alarm lists the alarms. They end when their causes do, and neither begin nor end by hand:
// the answer to a client that ends one has no alarms, as etcd's if there was none. etcdctl
// lists them, after a linearizable read, before it considers a member healthy.
func (m *maintenanceService) Alarm(ctx context.Context, r *pb.AlarmRequest) (*pb.AlarmResponse, error) {
	s, st := m.s, m.s.cfg.Service.State()
	if r.GetAction() != pb.AlarmRequest_GET {
		s.cfg.Gate.Audit(callerOf(ctx), "alarm "+r.GetAction().String()+" "+r.GetAlarm().String(), nil)
	}
	rev := s.cfg.Service.StoreFigures().Revision
	res := &pb.AlarmResponse{Header: s.header(rev, st.Term)}
	switch {
	case r.GetAction() == pb.AlarmRequest_ACTIVATE && r.GetAlarm() != pb.AlarmType_NONE:
		return nil, status.Error(codes.FailedPrecondition, "veche: no alarm can be raised by hand")
	case r.GetAction() == pb.AlarmRequest_GET:
		for _, a := range s.alarms(&st) {
			if r.GetAlarm() == pb.AlarmType_NONE || r.GetAlarm() == a.Alarm {
				res.Alarms = append(res.Alarms, a)
			}
		}
	}
	return res, nil
}

// alarms returns what is wrong with the cluster, as far as etcd has an alarm for it.
func (s *Front) alarms(st *service.State) (list []*pb.AlarmMember) {
	for _, d := range st.Differences {
		list = append(list, &pb.AlarmMember{MemberID: uint64(d.Member), Alarm: pb.AlarmType_CORRUPT})
	}
	for _, id := range s.cfg.Service.Alarms() {
		list = append(list, &pb.AlarmMember{MemberID: uint64(id), Alarm: pb.AlarmType_NOSPACE})
	}
	return list
}

// Defragment only hurries what happens by itself: the space that compactions free returns.
func (m *maintenanceService) Defragment(ctx context.Context, _ *pb.DefragmentRequest) (*pb.DefragmentResponse, error) {
	done := "nothing was done"
	if m.s.cfg.Service.FreeGarbage(ctx) {
		done = "discarded values are freed in the background"
	}
	m.s.cfg.Gate.Audit(callerOf(ctx), "defragment, which is never needed: "+done, nil)
	return &pb.DefragmentResponse{}, nil
}

// statusErrors returns what is wrong with a member, in etcd's words if it has some.
func (s *Front) statusErrors(st *service.State) []string {
	var t []string
	if st.KnownLeader() == 0 {
		t = append(t, "etcdserver: no leader")
	}
	if why := st.HaltReason(); why != "" {
		t = append(t, "veche: this member has halted: "+why)
	}
	if own := st.Verdict.Own; own.Cause != progress.None {
		t = append(t, "veche: "+own.Text("this member"))
	}
	for _, a := range s.alarms(st) {
		t = append(t, fmt.Sprintf("memberID:%d alarm:%v", a.MemberID, a.Alarm))
	}
	return t
}

// MoveLeader transfers leadership to a voter. Only the leader does it: etcd's clients
// look for the leader themselves. The answer is empty, as etcd's.
func (m *maintenanceService) MoveLeader(ctx context.Context, r *pb.MoveLeaderRequest) (*pb.MoveLeaderResponse, error) {
	if st := m.s.cfg.Service.State(); st.Role != raft.Leader {
		return nil, rpctypes.ErrGRPCNotLeader
	}
	if r.GetTargetID() == 0 {
		return nil, rpctypes.ErrGRPCBadLeaderTransferee
	}
	_, err := m.s.transfer(ctx, &api.TransferRequest{To: api.ID(r.GetTargetID()), Forwarded: true})
	switch {
	case err == nil:
		return &pb.MoveLeaderResponse{}, nil
	case errors.Is(err, rpctypes.ErrGRPCBadLeaderTransferee), errors.Is(err, rpctypes.ErrGRPCNotLeader), errors.Is(err, rpctypes.ErrGRPCCanceled):
		return nil, err
	}
	if st := m.s.cfg.Service.State(); progress.KeepsLeader(&st.Verdict, &st.Config, raft.NodeID(r.GetTargetID())) != "" {
		return nil, err // it names the stuck member, and etcd has no such refusal
	}
	return nil, errNoTransfer
}

// errNoTransfer is etcd's error for a failed transfer, which has no name in its API.
var errNoTransfer = status.Error(codes.Unknown, "etcdserver: request timed out, leader transfer took too long")

// Hash returns a hash of all replicated data of this member, leases and history included.
// Members that have applied the same commands have the same one.
func (m *maintenanceService) Hash(ctx context.Context, _ *pb.HashRequest) (*pb.HashResponse, error) {
	var sum uint64
	var now store.Revision
	err := m.s.cfg.Service.Read(ctx, true, func(st *store.Store) error {
		sum, now = st.Digest(), st.Revision()
		return nil
	})
	return &pb.HashResponse{Header: m.s.header(now, 0), Hash: uint32(sum ^ sum>>32)}, clientError(err)
}

// HashKV returns a hash of all keys of this member as they were at a revision.
func (m *maintenanceService) HashKV(ctx context.Context, r *pb.HashKVRequest) (*pb.HashKVResponse, error) {
	h, err := m.s.cfg.Service.HashKV(ctx, store.Revision(r.GetRevision()))
	if err != nil {
		return nil, clientError(err)
	}
	if h.Compacted == 0 {
		h.Compacted = -1 // etcd's word for never
	}
	return &pb.HashKVResponse{Header: m.s.header(h.Now, 0), Hash: h.Sum, CompactRevision: int64(h.Compacted), HashRevision: int64(h.At)}, nil
}

// Snapshot sends a backup with all that any member has acknowledged before the call; but see allowsStale. With
// EtcdSnapshots, etcd's own client gets etcd's format, which its tools check. veche backup of
// every release names no version of the API, and needs Veche's.
func (m *maintenanceService) Snapshot(_ *pb.SnapshotRequest, stream pb.Maintenance_SnapshotServer) error {
	s, ctx := m.s, stream.Context()
	sendAs := func(version string) func([]byte) error {
		return func(p []byte) error { return stream.Send(&pb.SnapshotResponse{Blob: p, Version: version}) }
	}
	var err error
	if s.cfg.EtcdSnapshots && isGoClient(ctx) {
		err = s.cfg.Service.Export(ctx, s.writeEtcdSnapshot, allowsStale(ctx), sendAs(api.EtcdClusterVersion))
	} else {
		version := api.ShownVersion(s.cfg.Version)
		err = s.cfg.Service.Backup(ctx, s.cfg.Name, version, allowsStale(ctx), sendAs("veche "+version))
	}
	if errors.Is(err, service.ErrNoCopy) { // with a code after which etcdctl does not ask again
		return status.Error(codes.FailedPrecondition, "veche: "+err.Error())
	}
	return clientError(err)
}

// allowsStale reports whether a client takes a backup from a member without a leader, as all clients of etcd do.
// veche backup promises every acknowledged write unless it sends api.AllowStaleKey. Its earlier releases can
// be told from other clients only by their use of plain gRPC for Go.
func allowsStale(ctx context.Context) bool {
	agent := strings.Join(metadata.ValueFromIncomingContext(ctx, "user-agent"), " ")
	plain := strings.HasPrefix(agent, "grpc-go/") && !isGoClient(ctx) && usageOf(ctx).json == nil
	return !plain || len(metadata.ValueFromIncomingContext(ctx, api.AllowStaleKey)) > 0
}

func (s *Front) writeEtcdSnapshot(st *store.Store, stale bool, w io.Writer) error {
	state := s.cfg.Service.State()
	origin := etcdfile.OriginOf(s.header(0, 0).GetClusterId(), service.MemberReports(&state.Config), stale)
	snapshot, err := etcdfile.New(st, origin)
	if err != nil {
		return err
	}
	return snapshot.Write(w)
}
