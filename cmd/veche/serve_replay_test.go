package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/cluster"
	"veche/internal/daemon/cli/view"
)

// A server that tells systemd that it is ready has all that it acknowledged, and has not counted
// it again. Real processes with a long log end right after a write.
func TestServe_ReadyOnlyAfterTheReplay(t *testing.T) {
	for _, x := range []struct {
		name  string
		nodes int
		kill  bool
	}{
		{"alone", 1, false},
		{"alone, killed", 1, true},
		{"no quorum", 3, false},
		{"no quorum, killed", 3, true},
	} {
		t.Run(x.name, func(t *testing.T) {
			must := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			c := testCluster(t, cluster.Options{Nodes: x.nodes, Founders: x.nodes})
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
			defer cancel()
			must(c.StartAll())
			_, err := c.Await(ctx, "all follow", view.AllFollow)
			must(err)
			cl, err := cluster.Dial(ctx, c.Endpoints())
			must(err)
			defer cl.Close()
			txn := &pb.TxnRequest{}
			for k := range 128 {
				txn.Success = append(txn.Success, &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: fmt.Append(nil, k)}}})
			}
			const last = 301
			for range last - 1 {
				_, err := cl.KV[0].Txn(ctx, txn)
				must(err)
			}
			if x.kill && x.nodes > 1 { // its disk learns of a commit with the next entry
				_, err := cl.KV[0].DeleteRange(ctx, &pb.DeleteRangeRequest{Key: []byte("none")})
				must(err)
				for durable := false; !durable; {
					r, err := view.FetchReport(ctx, c.Nodes[0].Client)
					must(err)
					durable = r.Persisted >= r.Applied
				}
			}
			if !x.kill {
				must(c.Stop(0))
			}
			for i := range x.nodes {
				c.Kill(i)
			}

			t.Chdir(c.Dir) // the path of a socket must be short
			const socket = "notify"
			systemd, err := net.ListenPacket("unixgram", socket)
			must(err)
			context.AfterFunc(ctx, func() { _ = systemd.Close() })
			t.Setenv("NOTIFY_SOCKET", socket)
			must(c.Start(0))
			_, _, err = systemd.ReadFrom(make([]byte, 64))
			must(err)
			for _, q := range []struct{ method, path, body, want string }{
				{"GET", "/metrics", "", fmt.Sprintf("\netcd_debugging_mvcc_current_revision %d\n", last)},
				{"POST", "/v3/kv/range", `{"key":"MQ==","serializable":true}`, fmt.Sprintf(`"%d"`, last)},
				{"GET", "/metrics", "", "\netcd_mvcc_put_total 0\n"},
			} {
				req, err := http.NewRequestWithContext(ctx, q.method, "http://"+c.Nodes[0].Client+q.path, strings.NewReader(q.body))
				must(err)
				res, err := http.DefaultClient.Do(req)
				must(err)
				text, err := io.ReadAll(res.Body)
				must(errors.Join(err, res.Body.Close()))
				if !strings.Contains(string(text), q.want) {
					t.Errorf("%s lacks %q:\n%.300s", q.path, q.want, text)
				}
			}
		})
	}
}
