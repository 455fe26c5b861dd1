package main

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/cluster"
	"veche/internal/daemon/cli"
	"veche/internal/daemon/cli/view"
	"veche/internal/dev/testenv"
)

// built is the program as a person would build it, once for all tests.
var built = sync.OnceValues(func() (name string, err error) {
	if name, ok := testenv.Prebuilt("veche"); ok {
		return name, nil
	}
	if builtIn, err = os.MkdirTemp("", "veche-test-"); err != nil {
		return "", err
	}
	return cluster.Build(builtIn)
})

// builtIn is the directory that built has made, if any.
var builtIn string

// TestMain runs more tests at once than there are cores, since they mostly wait, and removes what was built.
func TestMain(m *testing.M) {
	testenv.Isolate()
	if err := flag.Set("test.parallel", "4"); err != nil {
		panic(err)
	}
	code := m.Run()
	os.RemoveAll(builtIn)
	os.Exit(code)
}

func buildVeche(t *testing.T) string {
	t.Helper()
	name, err := built()
	if err != nil {
		t.Fatal(err)
	}
	return name
}

func TestServe_ThreeProcessesKeepTheirWord(t *testing.T) {
	// The smoke test of everything together: three real processes elect, take a
	// write through a follower, lose their leader to kill -9, take a write again,
	// hold both, show their status, and leave cleanly on SIGTERM.
	c := testCluster(t, cluster.Options{Nodes: 3})
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	cl, err := cluster.Dial(t.Context(), c.Endpoints())
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	if err := c.StartAll(); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Await(ctx, "all three follow", view.AllFollow); err != nil {
		t.Fatal(err)
	}
	leader, before := mustAgree(t, ctx, c)

	follower := (leader + 1) % 3
	mustPut(t, ctx, cl.KV[follower], "first", "1")
	c.Kill(leader)
	after, now := mustAgree(t, ctx, c)
	if after == leader || now.Term <= before.Term {
		t.Fatalf("%s led in term %d; now %s is said to lead in term %d", before.Name, before.Term, now.Name, now.Term)
	}
	mustPut(t, ctx, cl.KV[3-leader-after], "second", "2")

	if err := c.Start(leader); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Await(ctx, "all three follow", view.AllFollow); err != nil {
		t.Fatal(err)
	}
	for key, want := range map[string]string{"first": "1", "second": "2"} {
		r, err := cluster.RetryRead(ctx, func(ctx context.Context) (*pb.RangeResponse, error) {
			return cl.KV[leader].Range(ctx, &pb.RangeRequest{Key: []byte(key)})
		})
		if err != nil || len(r.Kvs) != 1 || string(r.Kvs[0].Value) != want {
			t.Fatalf("%s is %v, %v at the one that came back; want %s", key, r, err, want)
		}
	}
	for {
		var out, errs bytes.Buffer
		code := run(ctx, []string{"status", "--endpoints", c.Nodes[leader].Client}, &out, &errs)
		if code == statusHealthy {
			break
		}
		if ctx.Err() != nil {
			t.Fatalf("status ends with %d\n%s%s", code, out.String(), errs.String())
		}
	}
	if err := c.StopAll(); err != nil {
		t.Error(err)
	}
}

func TestServe_WipedDiskIsRefused(t *testing.T) {
	// A server that comes back under its name with an empty disk has forgotten
	// its votes: it must stop by itself, with code 1 and a sentence that says
	// what to do. Real processes; one data directory is removed.
	c := testCluster(t, cluster.Options{Nodes: 3})
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	if err := c.StartAll(); err != nil {
		t.Fatal(err)
	}
	// Only a member that was admitted, and of whom the others know it, is
	// refused; following the leader with the whole log is enough.
	if _, err := c.Await(ctx, "all three follow", view.AllFollow); err != nil {
		t.Fatal(err)
	}
	leader, _ := mustAgree(t, ctx, c)
	wiped := (leader + 1) % 3
	c.Kill(wiped)
	if err := os.RemoveAll(c.Nodes[wiped].Dir); err != nil {
		t.Fatal(err)
	}
	if err := c.Start(wiped); err != nil {
		t.Fatal(err)
	}
	code, err := c.Ended(ctx, wiped)
	if err != nil {
		t.Fatal(err)
	}
	_, said, _ := strings.Cut(c.Log(wiped), "\nveche: ")
	if code != cli.Failed || !strings.Contains(said, "veche member replace "+c.Nodes[wiped].Name) || !strings.Contains(said, "--join") {
		t.Fatalf("it ended with %d and %q", code, said)
	}
	if _, err := os.Stat(c.Nodes[wiped].Dir); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("a refused start left a data directory: %v", err)
	}
}

func lastLine(s string) string {
	lines := strings.Split(strings.TrimSpace(s), "\n")
	return lines[len(lines)-1]
}

func mustAgree(t *testing.T, ctx context.Context, c *cluster.Cluster) (int, view.Member) {
	t.Helper()
	i, v, err := c.AwaitLeader(ctx)
	if err != nil {
		t.Fatal(err)
	}
	return i, v
}

// mustPut writes until it is acknowledged: on a busy machine the leader may
// change at any moment, and the same value under the same key may be written
// twice.
func mustPut(t *testing.T, ctx context.Context, kv pb.KVClient, key, value string) {
	t.Helper()
	for {
		once, cancel := context.WithTimeout(ctx, cluster.WriteMax)
		_, err := kv.Put(once, &pb.PutRequest{Key: []byte(key), Value: []byte(value)})
		cancel()
		if err == nil {
			return
		}
		if ctx.Err() != nil {
			t.Fatalf("put %s: %v", key, err)
		}
	}
}

// testCluster prepares a cluster of what was built, which ends with the test. If that
// fails, the servers' logs are shown.
func testCluster(t *testing.T, opts cluster.Options) *cluster.Cluster {
	t.Helper()
	if opts.Dir = t.TempDir(); opts.Program == "" {
		opts.Program = buildVeche(t)
	}
	c, err := cluster.New(opts)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		for i, n := range c.Nodes {
			if t.Failed() {
				t.Logf("log of %s:\n%s", n.Name, c.Log(i))
			}
		}
		c.Close()
	})
	return c
}

func TestRun_WrongCallsAreCode2(t *testing.T) {
	// A wrong call of any other command ends with 2 and a sentence.
	for _, args := range []string{
		"nonsense", "serve --nonsense", "serve extra", "demo --nodes 0 --script", "demo --nodes 4 --script", "demo -o xml",
		"bench failover --kills 0", "bench failover --nodes 1", "bench failover --leader gone", "bench failover --compare x",
		"bench stable --minutes 0", "bench kv --keys 0", "bench kv --etcd /no/such",
		"bench store --keys 0", "bench store --veche /no/such", "bench store --value-bytes 2MiB", "bench large --bytes 1", "bench large --rate 0",
		"burn --for 0s",
	} {
		var out, errs bytes.Buffer
		if code := run(t.Context(), strings.Fields(args), &out, &errs); code != cli.Usage || errs.Len() == 0 {
			t.Errorf("%s: exit code %d, %q", args, code, errs.String())
		}
	}
}

func TestVersion_NamesTheBuild(t *testing.T) {
	// One line that begins with the program's name.
	var out, errs bytes.Buffer
	if code := run(t.Context(), []string{"version"}, &out, &errs); code != cli.OK || !strings.HasPrefix(out.String(), "veche ") {
		t.Fatalf("exit code %d, %q", code, out.String())
	}
}

// Goal: a flag of etcd that does not exist here says what to do instead. Method: one on the
// command line; addresses and a data directory of etcd.
func TestServe_SaysWhatToDoInsteadOfEtcdFlags(t *testing.T) {
	call := func(want string, args ...string) {
		t.Helper()
		var out strings.Builder
		if code := run(t.Context(), append([]string{"serve", "--name", "n1"}, args...), &out, &out); code != cli.Usage || !strings.Contains(out.String(), want) {
			t.Errorf("%v ends with %d and %q", args, code, out.String())
		}
	}
	call("--discovery is refused: without a discovery service", "--discovery", "https://example.com/1")
	call(`n1=https://10.0.0.1:2380 asks for TLS, and this server has no keys`, "--initial-cluster", "n1=https://10.0.0.1:2380")
	call("unknown flag: --snapshot-counts", "--snapshot-counts", "10000")
	dir := t.TempDir()
	if err := os.MkdirAll(filepath.Join(dir, "member", "snap", "db"), 0o700); err != nil {
		t.Fatal(err)
	}
	call("is one of etcd", "--data-dir", dir, "--initial-cluster", "n1=127.0.0.1:1", "--listen-client", "127.0.0.1:0", "--listen-peer", "127.0.0.1:0", "--listen-http", "127.0.0.1:0")
}
