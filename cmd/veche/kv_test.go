package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"veche/internal/daemon/cli"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/sys/network"
)

// putNumbered puts the keys prefix00000 and following, with values of a size.
func putNumbered(c *testbed.Cluster, m *testbed.Member, prefix string, count, size int) {
	c.Helper()
	for n := 0; n < count; {
		txn := &pb.TxnRequest{}
		for ; n < count && len(txn.Success) < min(128, 1+(64<<10)/(size+1)); n++ {
			put := &pb.PutRequest{Key: fmt.Appendf(nil, "%s%05d", prefix, n), Value: bytes.Repeat([]byte("v"), size)}
			txn.Success = append(txn.Success, &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: put}})
		}
		_, err := kvOf(m).Txn(c.Context(), txn)
		testenv.Check(c, err)
	}
}

// Goal: get, del and compact print what they have done, touch only the keys that they name, and refuse wrong calls.
func TestKV_Commands(t *testing.T) {
	t.Parallel()
	testbed.Virtual(t, 1, func(c *testbed.Cluster) {
		n1 := c.Members[0]
		for _, kv := range [][2]string{{"a", "1"}, {"a/1", "one"}, {"a/\x1b[2J\n", "odd"}, {"a0", ""}, {"b\xff", "2"}, {"c", "3"}, {"\xff\xff", "4"}} {
			n1.Put(kv[0], kv[1], 0)
		}
		for _, x := range []struct {
			args string // _ is an empty word
			code int
			want string // all of the output, or a part of an error
		}{
			{"get a", 0, "1\n"},
			{"get a/", 1, `there is no key "a/"`},
			{"get a/ --prefix", 0, "a/\x1b[2J\n\nodd\na/1\none\n"},
			{"get a --prefix --sizes", 0, "1\ta\n3\t\"a/\\x1b[2J\\n\"\n3\ta/1\n0\ta0\n"},
			{"get _ --prefix --keys-only --limit 1", 0, "a\nthere are more keys than --limit\n"},
			{"get b\xff --prefix --keys-only --limit 1", 0, "b\xff\n"},
			{"get \xff --prefix --count-only", 0, "1\n"},
			{"get none --prefix", 0, ""},
			{"get a -o json", 0, `{"key":"YQ==","value":"MQ==","size":1,"create_revision":2,"mod_revision":2,"version":1}` + "\n"},
			{"get a --sizes --keys-only", 2, "keys-only sizes"},
			{"get a --prefix --limit -1", 2, "--limit is -1"},
			{"del a -o yaml", 2, "text or json"},
			{"del _ --prefix", 2, "nothing was deleted"},
			{"del --prefix", 2, "nothing was deleted"},
			{"del --all a", 2, "nothing was deleted"},
			{"del --all --prefix", 2, "nothing was deleted"},
			{"get _ --prefix --count-only -o json", 0, `{"count":7,"revision":8}` + "\n"},
			{"del a/", 0, "deleted 0 keys\n"},
			{"del a/ --prefix", 0, "deleted 2 keys\n"},
			{"del a -o json", 0, `{"deleted":1,"revision":10}` + "\n"},
			{"compact 0", 2, "a number from 1"},
			{"compact 11", 1, "the current one is 10"},
			{"del b\xff --prefix --compact", 0, "deleted 1 key, and compacted the history up to revision 11\n"},
			{"del --all", 0, "deleted 3 keys\n"},
		} {
			args := strings.Fields(x.args)
			for i := range args {
				args[i] = strings.Trim(args[i], "_")
			}
			if code, text := runAt(c, n1, args...); code != x.code || code == cli.OK && text != x.want || !strings.Contains(text, x.want) {
				c.Errorf("veche %q ends with %d and %q, want %d and %q", args, code, text, x.code, x.want)
			}
		}
		says(c, cli.OK, "up to revision 5 is compacted already", "compact", "5", "--endpoints", n1.ClientAddr())
		says(c, cli.OK, `{"compact_revision":12,"already_compacted":false,"bytes_before":`, "compact", "-o", "json", "--endpoints", n1.ClientAddr())
	})
}

// Goal: a command says in plain words that a frozen member does not answer.
func TestKV_NamesFrozenMembers(t *testing.T) {
	t.Parallel()
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		alive, frozen := c.Members[0], c.Members[1]
		for _, m := range c.Others(alive) {
			m.Pause()
			defer m.Resume()
		}
		says(c, 1, frozen.ClientAddr()+": no answer in time", "put", "a", "b", "--endpoints", alive.ClientAddr()+","+frozen.ClientAddr())
	})
}

// Goal: an operator frees a full store that has users, while the first endpoint, which led, is down.
func TestKV_FreesAFullStore(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	testbed.Options{Flags: []string{"--quota-backend-bytes=1MiB", "--bcrypt-cost=4"}}.Virtual(t, 3, func(c *testbed.Cluster) {
		n1 := c.Members[0]
		full := 0
		c.Until("the store is full", func() bool {
			_, err := kvOf(n1).Put(c.Context(), &pb.PutRequest{Key: fmt.Appendf(nil, "logs/%d", full), Value: make([]byte, 60<<10)})
			if err == nil {
				full++
			}
			return errors.Is(err, rpctypes.ErrGRPCNoSpace)
		})
		leader := c.Leader()
		enableUsers(c, n1)
		leader.Kill()
		endpoints := "--endpoints=" + leader.ClientAddr() + "," + testbed.Endpoints(c.Members...)
		root := func(code int, want string, args ...string) {
			c.Helper()
			says(c, code, want, append(args, endpoints, "--user=root:secret", "--timeout=1m")...)
		}
		root(cli.OK, "61440\tlogs/0\n", "get", "", "--prefix", "--sizes")
		root(cli.Failed, "database space exceeded", "put", "a", strings.Repeat("v", 61<<10))
		says(c, cli.Failed, "veche: ", "del", "logs/", "--prefix", endpoints)
		root(cli.OK, fmt.Sprintf("deleted %d keys", full), "del", "logs/", "--prefix")
		root(cli.OK, ", and had ", "compact")
		root(cli.OK, "", "put", "a", strings.Repeat("v", 61<<10))
	})
}

// interceptedCall returns a call whose requests to a server pass a function. The call has that
// server as two endpoints, of which the first answers Unavailable.
func interceptedCall(c *testbed.Cluster, m *testbed.Member, before func(request any) error) (kvCall, *bytes.Buffer) {
	dial := func(before func(any) error) *grpc.ClientConn {
		conn, err := cli.DialBy(m.ClientAddr(), network.DialOf(c.Context()), grpc.WithUnaryInterceptor(
			func(ctx context.Context, method string, q, r any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
				if err := before(q); err != nil {
					return err
				}
				return invoke(ctx, method, q, r, conn, opts...)
			}))
		testenv.Check(c, err)
		c.Cleanup(func() { conn.Close() })
		return conn
	}
	out := new(bytes.Buffer)
	return kvCall{
		memberCall: memberCall{asked: []string{"stopped", "running"}, answered: "stopped", timeout: time.Minute, out: out, progress: out},
		conns:      map[string]*grpc.ClientConn{"stopped": dial(func(any) error { return rpctypes.ErrGRPCStopped }), "running": dial(before)},
	}, out
}

// Goal: a list shows one revision, also if pages are refused and keys change, and ends with an error
// if that revision is compacted.
func TestKV_ListsOneRevision(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	testbed.Virtual(t, 1, func(c *testbed.Cluster) {
		n1 := c.Members[0]
		putNumbered(c, n1, "k", 500, 1)
		refused := 0
		k, _ := interceptedCall(c, n1, func(q any) error {
			if q.(*pb.RangeRequest).Limit > 40 {
				refused++
				return status.Error(codes.ResourceExhausted, "the answer is too large")
			}
			return nil
		})
		all, seen := func() *pb.RangeRequest { return &pb.RangeRequest{Key: []byte("k"), RangeEnd: []byte("l")} }, 0
		_, err := k.pages(c.Context(), all(), func(kvs []*mvccpb.KeyValue) error {
			for _, kv := range kvs {
				if string(kv.Key) != fmt.Sprintf("k%05d", seen) {
					c.Errorf("key %d is %s", seen, kv.Key)
				}
				seen++
			}
			mustRunAt(c, n1, "del", "k004", "--prefix")
			return nil
		})
		if err != nil || seen != 500 || refused == 0 {
			c.Errorf("%d keys are listed after %d refusals: %v", seen, refused, err)
		}
		_, err = k.pages(c.Context(), all(), func([]*mvccpb.KeyValue) error {
			mustRunAt(c, n1, "del", "k003", "--prefix", "--compact")
			return nil
		})
		if err == nil || !strings.Contains(err.Error(), "was compacted while") {
			c.Errorf("a list of a compacted revision ends with %v", err)
		}
	})
}

// Goal: a delete that is too large is made in parts, and compacts only with --compact. Method: refuse deletes
// as a server would that has memory for some deleted keys between two compactions, and takes small deletes always.
func TestKV_DeletesInParts(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	testbed.Virtual(t, 1, func(c *testbed.Cluster) {
		n1 := c.Members[0]
		const keys, always = 2*deletePartKeys + 100, deletePartKeys / 4
		putNumbered(c, n1, "k", keys, 0)
		n1.Put("l", "1", 0)
		var held, compactions int64
		k, out := interceptedCall(c, n1, func(request any) error {
			switch q := request.(type) {
			case *pb.CompactionRequest:
				held, compactions = 0, compactions+1
			case *pb.DeleteRangeRequest:
				r, err := kvOf(n1).Range(c.Context(), &pb.RangeRequest{Key: q.Key, RangeEnd: q.RangeEnd, CountOnly: true})
				if testenv.Check(c, err); r.Count > always && held+r.Count > deletePartKeys {
					return status.Error(codes.FailedPrecondition, "too many keys")
				}
				held += r.Count
			}
			return nil
		})
		err := (&delCall{kvCall: k, prefix: true}).del(c.Context(), []string{"k"})
		if err == nil || !strings.Contains(err.Error(), "stopped after deleting 40960 keys") || compactions > 0 {
			c.Fatalf("without --compact there are %d compactions, and the error is %v", compactions, err)
		}
		err = (&delCall{kvCall: k, prefix: true, compacts: true}).del(c.Context(), []string{"k"})
		if err != nil || !strings.Contains(out.String(), fmt.Sprintf("deleted %d keys, and compacted", keys-40960)) || compactions != 2 {
			c.Errorf("with --compact there are %d compactions, and the error is %v:\n%s", compactions, err, out)
		}
		if left := mustRunAt(c, n1, "get", "", "--prefix", "--keys-only"); left != "l\n" {
			c.Errorf("the keys %.100q are left", left)
		}
	})
}
