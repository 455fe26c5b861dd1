package server

import (
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"veche/internal/protocols/etcdapi"
	"veche/internal/service/listen"
	"veche/raft"
)

// Goal: a panic ends only its own request, and the client learns no details. Method: a
// fake that panics once; the next request works, and log and metric report the panic.
func TestGRPC_PanicEndsOneRequest(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		r.node.change(func(n *fakeNode) { n.panics, n.status.Role = true, raft.Follower }) // a leader asks by itself
		_, err := r.kv.Range(r.context(), &pb.RangeRequest{Key: []byte("a")})
		if status.Code(err) != codes.Internal || strings.Contains(err.Error(), "planted") {
			t.Errorf("a panic ends in %v", err)
		}
		r.node.change(func(n *fakeNode) { n.panics = false })
		r.put("a", "1")
		if !strings.Contains(r.log.String(), "planted") {
			t.Error("the log does not tell of the panic")
		}
		if _, text := r.ask("GET", r.monitorURL("/metrics"), ""); !strings.Contains(text, "veche_server_panics_total 1\n") {
			t.Error("the metric does not tell of the panic")
		}
	})
}

// useUp takes all that is left of an account, until free is called.
func (r *rig) useUp(a *listen.Account) (free func()) {
	r.t.Helper()
	rest := a.Max - a.Bytes()
	if !a.Reserve(rest) {
		r.t.Fatal("others have left no room for the account")
	}
	return func() { a.Free(rest) }
}

// Goal: requests and streams beyond their limits are refused until there is room.
// Method: use up each limit, and free it.
func TestGRPC_TooManyAtOnce(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		r.s.load.Requests.Store(r.s.memory.RequestsMax)
		if _, err := r.kv.Put(r.context(), &pb.PutRequest{Key: []byte("a")}); rpctypes.ErrorDesc(err) != "etcdserver: too many requests" {
			t.Errorf("request %d in flight ends in %v", r.s.memory.RequestsMax+1, err)
		}
		r.s.load.Requests.Store(0)
		r.put("a", "1")
		free := r.useUp(&r.s.memory.Streams)
		r.watch(r.context()).expect(status.Error(codes.ResourceExhausted, etcdapi.LimitError(listen.LimitStreams)).Error())
		free()
		defer r.useUp(&r.s.memory.Waiters)() // they keep out no streams
		w := r.watch(r.context())
		w.create(&pb.WatchCreateRequest{Key: []byte("a")})
		w.expect("0@2 created")
	})
}

// Goal: a method that is not implemented returns an error with its name. Method: call it.
func TestGRPC_UnbuiltIsNamed(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		ctx := r.context()
		for name, call := range map[string]func() error{
			"Maintenance/Downgrade": func() error {
				_, err := pb.NewMaintenanceClient(r.conn).Downgrade(ctx, &pb.DowngradeRequest{})
				return err
			},
		} {
			if err := call(); status.Code(err) != codes.Unimplemented || !strings.Contains(err.Error(), name+" is not implemented yet") {
				t.Errorf("%s ends in %v", name, err)
			}
		}
	})
}
