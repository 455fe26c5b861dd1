package etcd

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"
)

// rpcMax is how long an RPC may take that waits for others, as a lock does.
const rpcMax = 3 * time.Second

// Goal: no RPC of etcd is forgotten. Method: send each one that the packages of etcd describe an
// empty message, to the leaders of both: each answers, waits, or has the same error.
func TestRPCs_AnswerAnEmptyMessageAsEtcd(t *testing.T) {
	t.Parallel()
	var conns []*grpc.ClientConn
	for _, kind := range []string{"veche", "etcd"} {
		c := start(t, kind)
		conns = append(conns, c.dial(c.statusLeader()))
	}
	var methods []protoreflect.MethodDescriptor
	for _, file := range []protoreflect.FileDescriptor{pb.File_rpc_proto, v3electionpb.File_v3election_proto, v3lockpb.File_v3lock_proto} {
		for i := range file.Services().Len() {
			for s, k := file.Services().Get(i), 0; k < s.Methods().Len(); k++ {
				methods = append(methods, s.Methods().Get(k))
			}
		}
	}
	same, missing := 0, []string{}
	for _, m := range methods {
		first := make(chan string, 1)
		go func() { first <- empty(t.Context(), conns[0], m) }()
		want := empty(t.Context(), conns[1], m)
		got := <-first
		if m.Name() == "MemberUpdate" && strings.Contains(got, "URLs are invalid") {
			got = want // etcd looks for the member first, and its address is wrong as well
		}
		switch {
		case strings.Contains(got, "not implemented yet"):
			missing = append(missing, string(m.Name()))
		case got != want:
			t.Errorf("%s:\n%s", m.FullName(), lines(got, want))
		default:
			t.Logf("%s: %s", m.FullName(), got)
			cases.Add(1)
			same++
		}
	}
	t.Logf("%d of %d RPCs answer; not implemented yet: %s", same, len(methods), strings.Join(missing, ", "))
}

// empty sends an empty message, and returns what comes of it.
func empty(ctx context.Context, conn *grpc.ClientConn, m protoreflect.MethodDescriptor) string {
	ctx, cancel := context.WithTimeout(ctx, rpcMax)
	defer cancel()
	stream, err := conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: m.IsStreamingClient(), ServerStreams: m.IsStreamingServer()},
		fmt.Sprintf("/%s/%s", m.Parent().FullName(), m.Name()))
	if err == nil {
		err = stream.SendMsg(dynamicpb.NewMessage(m.Input()))
	}
	if err == nil && !m.IsStreamingClient() { // a watch would end
		err = stream.CloseSend()
	}
	if err == nil {
		err = stream.RecvMsg(dynamicpb.NewMessage(m.Output()))
	}
	switch {
	case status.Code(err) == codes.DeadlineExceeded:
		return "waits"
	case err != nil:
		return err.Error()
	}
	return "answers"
}
