//go:build system

package main

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/dev/child"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// A server that tells systemd that it is ready has all that it acknowledged, and has not counted
// it again. Real processes with a long log end right after a write.
func TestServe_ReadyOnlyAfterTheReplay(t *testing.T) {
	testenv.Long(t)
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
			c := testbed.Processes(t, x.nodes)
			n1 := c.Members[0]
			txn := &pb.TxnRequest{}
			for k := range 128 {
				txn.Success = append(txn.Success, &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: fmt.Append(nil, k)}}})
			}
			const last = 301
			for range last - 1 {
				_, err := kvOf(n1).Txn(c.Context(), txn)
				testenv.Check(t, err)
			}
			if x.kill && x.nodes > 1 { // its disk learns of a commit with the next entry
				_, err := kvOf(n1).DeleteRange(c.Context(), &pb.DeleteRangeRequest{Key: []byte("none")})
				testenv.Check(t, err)
				c.Until("the entry is durable", func() bool { r := n1.Status(); return r.Persisted >= r.Applied })
			}
			if x.kill {
				n1.Kill()
			} else {
				n1.Stop()
			}
			for _, m := range c.Others(n1) {
				m.Kill()
			}

			variable, notified := notifySocket(t)
			n1.Env = []string{variable}
			n1.Start()
			notified()
			for _, q := range []struct{ method, path, body, want string }{
				{"GET", "/metrics", "", fmt.Sprintf("\netcd_debugging_mvcc_current_revision %d\n", last)},
				{"POST", "/v3/kv/range", `{"key":"MQ==","serializable":true}`, fmt.Sprintf(`"%d"`, last)},
				{"GET", "/metrics", "", "\netcd_mvcc_put_total 0\n"},
			} {
				if text := fetch(c, q.method, n1.ClientAddr()+q.path, q.body); !strings.Contains(text, q.want) {
					t.Errorf("%s lacks %q:\n%.300s", q.path, q.want, text)
				}
			}
		})
	}
}

// notifySocket listens as systemd does. It returns the variable for a server, and a function that waits for its message.
func notifySocket(t *testing.T) (variable string, notified func() string) {
	dir, err := os.MkdirTemp("", "") // short enough for a socket
	testenv.Check(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	systemd, err := net.ListenPacket("unixgram", filepath.Join(dir, "notify"))
	testenv.Check(t, err)
	t.Cleanup(func() { systemd.Close() })
	return "NOTIFY_SOCKET=" + systemd.LocalAddr().String(), func() string {
		testenv.Check(t, systemd.SetDeadline(time.Now().Add(child.Timeout)))
		state := make([]byte, 100)
		n, _, err := systemd.ReadFrom(state)
		testenv.Check(t, err)
		return string(state[:n])
	}
}
