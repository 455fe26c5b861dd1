//go:build browser

package browser

import (
	"context"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/cluster"
	"veche/internal/daemon/cli/view"
	"veche/internal/dev/testenv"
)

const (
	members  = 3
	readyMax = 20 * time.Second // of a cluster that starts beside a browser
)

// startCluster runs three servers until the test ends. It returns the position of their
// leader, and what that one tells.
func startCluster(t *testing.T, flags ...string) (c *cluster.Cluster, leader int, report view.Member) {
	t.Helper()
	c, err := cluster.New(cluster.Options{Nodes: members, Founders: members, Program: testenv.Veche(t), Dir: t.TempDir(),
		Serve: append(flags, "--election-timeout", "600ms-1200ms")}) // a busy browser must not cause an election
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	if err := c.StartAll(); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), readyMax)
	defer cancel()
	views, leader, err := c.AwaitAll(ctx, "all members follow one leader")
	if err != nil {
		t.Fatal(err)
	}
	return c, leader, views[leader]
}

// put writes a key through the first member.
func put(t *testing.T, c *cluster.Cluster, key string) {
	t.Helper()
	cl, err := cluster.Dial(t.Context(), c.Endpoints())
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	if _, err := cl.KV[0].Put(t.Context(), &pb.PutRequest{Key: []byte(key), Value: []byte("x")}); err != nil {
		t.Fatal(err)
	}
}

// await waits until ok, and fails with what ok saw last. The time that a person would expect
// is a threshold of make bench; only a much longer wait is a hang.
func await(t *testing.T, what string, expected time.Duration, ok func() (bool, string)) time.Duration {
	t.Helper()
	began, seen := time.Now(), ""
	if !testenv.Await(expected+patience, 20*time.Millisecond, func() (done bool) { done, seen = ok(); return done }) {
		t.Fatalf("waited %v in vain until %s: %s", time.Since(began), what, seen)
	}
	took := time.Since(began)
	if took > expected {
		testenv.TooSlow(t, "waited %v until %s, want at most %v", took, what, expected)
	}
	return took
}
