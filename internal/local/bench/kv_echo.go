package bench

import (
	"context"
	"fmt"
	"io"
	"net"

	"github.com/spf13/cobra"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc"

	"veche/internal/daemon/cli"
)

// kvEcho answers puts and reads as etcd's service does, with nothing behind it. It is the
// least that any server with grpc-go can cost.
type kvEcho struct {
	pb.UnimplementedKVServer
}

func (e *kvEcho) Put(context.Context, *pb.PutRequest) (*pb.PutResponse, error) {
	return &pb.PutResponse{Header: kvEchoHeader()}, nil
}

func (e *kvEcho) Range(_ context.Context, r *pb.RangeRequest) (*pb.RangeResponse, error) {
	kv := &mvccpb.KeyValue{Key: r.Key, Value: kvValue, CreateRevision: 1 << 20, ModRevision: 1 << 20, Version: 1}
	return &pb.RangeResponse{Header: kvEchoHeader(), Kvs: []*mvccpb.KeyValue{kv}, Count: 1}, nil
}

// kvEchoHeader returns a header as long as a real one.
func kvEchoHeader() *pb.ResponseHeader {
	return &pb.ResponseHeader{ClusterId: 1 << 63, MemberId: 1 << 63, Revision: 1 << 20, RaftTerm: 2}
}

func kvEchoCommand() *cobra.Command {
	return &cobra.Command{
		Use:    "kv-echo",
		Hidden: true, // veche bench kv starts it
		Args:   cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			l, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				return cli.Failf("%v", err)
			}
			g := grpc.NewServer()
			pb.RegisterKVServer(g, &kvEcho{})
			go func() {
				io.Copy(io.Discard, cmd.InOrStdin()) // until who started it has ended
				g.Stop()
			}()
			fmt.Fprintln(cmd.OutOrStdout(), l.Addr())
			return g.Serve(l)
		},
	}
}
