package main

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/platform"
	"veche/internal/elect/pgstore"
	"veche/internal/elect/reach"
)

// withStore adds the flag --store to a command.
func withStore(cmd *cobra.Command) *cobra.Command {
	cmd.Flags().String("store", "", "instead of --endpoints: the URL of the PostgreSQL that holds the elections "+
		"(default: "+pgstore.Variable+")")
	return cmd
}

// openStore returns the store of a command, or nil if the command is to ask a cluster.
func openStore(cmd *cobra.Command, timeout time.Duration) (*pgstore.Client, error) {
	fs := cmd.Flags()
	flag := fs.Lookup("store")
	if flag == nil || !flag.Changed && (reach.NamesCluster(fs) || os.Getenv(pgstore.Variable) == "") {
		return nil, nil
	}
	setting, source := flag.Value.String(), "--store"
	if !flag.Changed {
		setting, source = os.Getenv(pgstore.Variable), pgstore.Variable
	}
	forClusters := append(cli.KeysFlags(), "endpoints", "compact")
	if at := slices.IndexFunc(forClusters, fs.Changed); at >= 0 {
		return nil, cli.Usagef("--%s needs a cluster, and with %s there is none", forClusters[at], source)
	}
	db, err := pgstore.Parse(setting)
	if err != nil {
		return nil, cli.Usagef("%s is not valid: %v", source, err)
	}
	return pgstore.Open(pgstore.Config{
		Database: db, Platform: &platform.Platform{}, Log: slog.New(slog.DiscardHandler),
		TTL: pgstore.DefaultTTL, Timeout: timeout,
	}), nil
}

// meantForStore reports whether a command that needs a cluster has failed for a user of a store.
func meantForStore(cmd *cobra.Command, err error) bool {
	fs := cmd.Flags()
	if fs.Lookup("store") != nil || fs.Lookup("endpoints") == nil || reach.NamesCluster(fs) {
		return false
	}
	return os.Getenv(pgstore.Variable) != "" || err.Error() == "unknown flag: --store"
}

// noteStore warns a user of a store, who could take the servers that have answered for that.
func noteStore(cmd *cobra.Command) {
	if os.Getenv(pgstore.Variable) != "" && !reach.NamesCluster(cmd.Flags()) {
		fmt.Fprintf(cmd.ErrOrStderr(), "These are the servers on this machine. The masters in the store of %s are "+
			"another matter, which veche elections shows.\n", pgstore.Variable)
	}
}

// storeKV carries out the requests of veche get, put and del on the values of a store.
type storeKV struct {
	pb.KVClient // nil, since they need no other method
	store       *pgstore.Client
}

func rangeOf(key, end []byte) pgstore.Range {
	switch string(end) {
	case "":
		end = keyAfter(key)
	case "\x00":
		end = nil
	}
	return pgstore.Range{From: string(key), To: string(end)}
}

func (s storeKV) Range(ctx context.Context, q *pb.RangeRequest, _ ...grpc.CallOption) (*pb.RangeResponse, error) {
	limit := q.Limit
	if q.CountOnly {
		limit = 1
	}
	l, err := s.store.List(ctx, rangeOf(q.Key, q.RangeEnd), limit, q.KeysOnly || q.CountOnly)
	r := &pb.RangeResponse{
		Header: &pb.ResponseHeader{Revision: l.Revision}, Count: l.Count, More: int64(len(l.Entries)) < l.Count,
	}
	for _, e := range l.Entries {
		r.Kvs = append(r.Kvs, &mvccpb.KeyValue{
			Key: []byte(e.Key), Value: []byte(e.Value), CreateRevision: e.Token, ModRevision: e.Revision, Version: e.Version,
		})
	}
	return r, err
}

func (s storeKV) Put(ctx context.Context, q *pb.PutRequest, _ ...grpc.CallOption) (*pb.PutResponse, error) {
	return &pb.PutResponse{}, s.store.Put(ctx, string(q.Key), string(q.Value))
}

func (s storeKV) DeleteRange(
	ctx context.Context, q *pb.DeleteRangeRequest, _ ...grpc.CallOption,
) (*pb.DeleteRangeResponse, error) {
	l, err := s.store.DeleteRange(ctx, rangeOf(q.Key, q.RangeEnd))
	return &pb.DeleteRangeResponse{Header: &pb.ResponseHeader{Revision: l.Revision}, Deleted: l.Count}, err
}
