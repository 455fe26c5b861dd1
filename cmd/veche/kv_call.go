package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/spf13/cobra"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/cli/view"
	"veche/internal/elect/pgstore"
)

// A kvCall is a command that reads or changes keys.
type kvCall struct {
	memberCall
	output  string
	patient bool // the endpoints are asked again until the timeout, as an election needs

	store  *pgstore.Client             // nil with a cluster
	conns  map[string]*grpc.ClientConn // by endpoint; each logs in once
	at     int                         // the endpoint that is asked first
	missed int                         // attempts without an answer
}

// command completes a command whose work is do.
func (k *kvCall) command(cmd *cobra.Command, do func(ctx context.Context, args []string) error) *cobra.Command {
	k.flags(cmd)
	k.output, k.conns = "text", map[string]*grpc.ClientConn{}
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		if k.output != "text" && k.output != "json" {
			return cli.Usagef("-o is %q; it must be text or json", k.output)
		}
		if k.store, err = openStore(cmd, k.timeout); err != nil {
			return err
		} else if k.store != nil {
			defer k.store.Close()
		}
		err = do(cmd.Context(), args)
		for _, conn := range k.conns {
			conn.Close()
		}
		if _, coded := errors.AsType[*cli.Error](err); err != nil && !coded {
			return cli.Failf("%v", err)
		}
		return err
	}
	return cmd
}

func (k *kvCall) outputFlag(cmd *cobra.Command) {
	cmd.Flags().StringVarP(&k.output, "output", "o", "text", "text or json")
}

// say prints the result of a command: a line of text, or of JSON.
func (k *kvCall) say(text string, object any) error {
	if k.output == "json" {
		return json.NewEncoder(k.out).Encode(object)
	}
	_, err := fmt.Fprintln(k.out, text)
	return err
}

// An askError lists what the endpoints have answered, and wraps the last answer.
type askError struct{ all, last error }

func (e *askError) Error() string { return e.all.Error() }
func (e *askError) Unwrap() error { return e.last }

// ask sends a request to one endpoint after the other until one answers. All must belong to one cluster.
func ask[Q, R any](ctx context.Context, k *kvCall, method func(pb.KVClient, context.Context, Q, ...grpc.CallOption) (R, error), q Q) (r R, err error) {
	if k.store != nil {
		return method(storeKV{store: k.store}, ctx, q)
	}
	if k.answered == "" {
		if _, err := k.look(ctx); err != nil {
			return r, err
		}
		k.at = slices.Index(k.asked, k.answered)
	}
	for end := time.Now().Add(k.timeout); ; {
		var failed askError
		for range k.asked {
			e := k.asked[k.at]
			if k.conns[e] == nil {
				conn, err := cli.Dial(ctx, e)
				if err != nil {
					return r, err
				}
				k.conns[e] = conn
			}
			brief, cancel := context.WithTimeout(ctx, k.timeout)
			r, err = method(pb.NewKVClient(k.conns[e]), brief, q)
			if cancel(); err == nil {
				return r, nil
			}
			failed = askError{errors.Join(failed.all, fmt.Errorf("%s: %s", e, view.ChangeText(err))), err}
			if !othersMayAnswer(err) {
				return r, &failed
			}
			k.at, k.missed = (k.at+1)%len(k.asked), k.missed+1
		}
		if !k.patient || time.Now().After(end) || ctx.Err() != nil {
			return r, &failed
		}
		time.Sleep(memberPause)
	}
}

// othersMayAnswer reports whether an error concerns only the member that was asked.
func othersMayAnswer(err error) bool {
	s := status.Convert(err)
	return s.Code() == codes.Unavailable || s.Code() == codes.DeadlineExceeded ||
		s.Message() == rpctypes.ErrorDesc(rpctypes.ErrGRPCNoLeader) || s.Message() == rpctypes.ErrorDesc(rpctypes.ErrGRPCNotSupportedForLearner)
}

// prefixRange returns the range of the keys that begin with a prefix.
func prefixRange(prefix string) (key, end []byte) {
	if prefix == "" {
		return []byte{0}, []byte{0}
	}
	for end = []byte(prefix); len(end) > 0; end = end[:len(end)-1] {
		if end[len(end)-1]++; end[len(end)-1] != 0 {
			return []byte(prefix), end
		}
	}
	return []byte(prefix), []byte{0} // no key is above all that begin with 0xff
}

// pages passes the keys of a range to use, in order and all of one revision. The size of a page follows
// that of the keys and values. q is changed. pages reports whether its limit has left keys out.
func (k *kvCall) pages(ctx context.Context, q *pb.RangeRequest, use func([]*mvccpb.KeyValue) error) (more bool, _ error) {
	left, size := q.Limit, int64(pageKeysFirst)
	if k.store != nil { // it keeps no history, so only one page can be of one revision
		size = math.MaxInt64
	}
	for {
		if q.Limit = size; left > 0 {
			q.Limit = min(size, left)
		}
		r, err := ask(ctx, k, pb.KVClient.Range, q)
		switch {
		case status.Code(err) == codes.ResourceExhausted && q.Limit > 1:
			size = (q.Limit + 3) / 4
			continue
		case errors.Is(err, rpctypes.ErrGRPCCompacted):
			return false, fmt.Errorf("revision %d was compacted while its keys were listed; run the command again", q.Revision)
		case err != nil:
			return false, err
		case len(r.Kvs) == 0:
			return false, nil
		}
		n := int64(len(r.Kvs))
		if err := use(r.Kvs); err != nil || !r.More || n == left {
			return r.More, err
		}
		if q.Revision == 0 {
			q.Revision = r.Header.GetRevision()
		}
		q.Key, left = keyAfter(r.Kvs[n-1].Key), left-n
		size = min(max(n*pageBytes/int64(proto.Size(r)), 1), 4*n, pageKeysMax)
	}
}

// keyAfter returns the least key above a key.
func keyAfter(key []byte) []byte { return append(slices.Clip(key), 0) }
