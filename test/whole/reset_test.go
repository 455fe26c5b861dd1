package whole

import (
	"bytes"
	"context"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/spf13/pflag"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/daemon"
	"veche/internal/daemon/config"
	"veche/internal/daemon/platform"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/rules/leases"
	"veche/internal/sys/network"
	"veche/store"
)

// Goal: a short lease that is renewed on time at a follower outlasts resets between the members. Method: a reset
// loses each renewal on its way to the leader. With etcd's timing, a read times out only after the TTL.
func TestReset_EndsNoLease(t *testing.T) {
	timing := []string{"--election-timeout=1s-2s", "--heartbeat=100ms"}
	withResets(t, timing, func(c *testbed.Cluster, follower *testbed.Member, r *resets) {
		id := follower.Grant(ttl)
		follower.Put("k", "v", id)
		ctx, cancel := context.WithTimeout(c.Context(), time.Minute)
		defer cancel()
		stream, err := pb.NewLeaseClient(follower.Conn()).LeaseKeepAlive(ctx)
		testenv.Check(c, err)
		renew := func() {
			sent := time.Now()
			testenv.Check(c, stream.Send(&pb.LeaseKeepAliveRequest{ID: id}))
			if res, err := stream.Recv(); res.GetTTL() <= 0 {
				c.Fatalf("a renewal has returned no TTL after %v: %v", time.Since(sent), err)
			}
			c.Pass(ttl/3 - time.Since(sent))
		}
		renew() // the first one goes through the log
		for range 10 {
			r.lose(leases.Renewal([]store.Lease{store.Lease(id)}), renew)
		}
		follower.MustHave("k", "v")
	})
}

// Goal: a large forwarded write that a reset has lost is applied once, and without the wait of 4 s for a slow link.
func TestReset_DelaysALargeWriteBriefly(t *testing.T) {
	withResets(t, nil, func(c *testbed.Cluster, follower *testbed.Member, r *resets) {
		kv, key, value := pb.NewKVClient(follower.Conn()), []byte("k"), strings.Repeat("x", 1<<20)
		r.lose(value[:100], func() {
			sent := time.Now()
			_, err := kv.Put(c.Context(), &pb.PutRequest{Key: key, Value: []byte(value)})
			if took := time.Since(sent); err != nil || took > time.Second {
				c.Errorf("the write took %v: %v", took, err)
			}
		})
		res, err := kv.Range(c.Context(), &pb.RangeRequest{Key: key, KeysOnly: true})
		if kvs := res.GetKvs(); len(kvs) != 1 || kvs[0].Version != 1 {
			c.Errorf("the store has %v: %v", kvs, err)
		}
		follower.MustHave("k", value)
	})
}

// withResets runs a scenario on three servers, with a follower whose connections can be reset.
func withResets(t *testing.T, flags []string, scenario func(*testbed.Cluster, *testbed.Member, *resets)) {
	testbed.Options{Flags: flags}.Virtual(t, 3, func(c *testbed.Cluster) {
		m, r := c.Follower(), &resets{c: c}
		m.Stop()
		args := append([]string{"--name=" + m.Name, "--data-dir=" + m.Dir(),
			"--listen-client=" + m.ClientAddr(), "--listen-peer=" + m.PeerAddr(), "--listen-http=" + m.HTTPAddr()}, flags...)
		m.Call(func(ctx context.Context, on platform.Platform, log io.Writer) error {
			r.Network, on.Network = on.Network, r
			settings, fs := &config.Config{Platform: on}, pflag.NewFlagSet("serve", pflag.ContinueOnError)
			settings.Flags(fs)
			if err := settings.Read(fs, args, func(string) (string, bool) { return "", false }); err != nil {
				return err
			}
			return daemon.Run(ctx, settings, config.NewLogger(settings, log))
		})
		c.Pass(3 * time.Second)
		term := c.Settle().Status().Term
		scenario(c, m, r)
		if st := m.Status(); st.Term != term || st.Role != "follower" { // an election would also repeat what was lost
			c.Errorf("%s is a %s in term %d, want a follower in term %d", m, st.Role, st.Term, term)
		}
	})
}

// resets is the network of a member. It ends a connection that the member has dialed while chosen bytes are on it.
type resets struct {
	network.Network
	c    *testbed.Cluster
	next atomic.Pointer[[]byte] // a part of the write to lose, or nil
}

// lose calls f, and loses the first write that has part. It ends the test if there is none.
func (r *resets) lose(part string, f func()) {
	r.c.Helper()
	r.next.Store(new([]byte(part)))
	if f(); r.next.Load() != nil {
		r.c.Fatalf("no connection has carried %q", part)
	}
}

func (r *resets) Dialer(silence time.Duration) network.DialFunc {
	dial := r.Network.Dialer(silence)
	return func(ctx context.Context, kind, addr string) (net.Conn, error) {
		conn, err := dial(ctx, kind, addr)
		if err != nil {
			return nil, err
		}
		return resetConn{conn, r}, nil
	}
}

type resetConn struct {
	net.Conn
	r *resets
}

func (c resetConn) Write(p []byte) (int, error) {
	if part := c.r.next.Load(); part != nil && bytes.Contains(p, *part) && c.r.next.CompareAndSwap(part, nil) {
		c.r.c.Notef("reset the connection to %v", c.RemoteAddr())
		return len(p), c.Close()
	}
	return c.Conn.Write(p)
}
