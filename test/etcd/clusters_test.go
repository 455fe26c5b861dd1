package etcd

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	launcher "veche/cluster"
)

const (
	members    = 3
	readyMax   = 30 * time.Second // of a cluster that starts on two busy cores
	commandMax = 15 * time.Second // of one etcdctl; its own timeout is 5 s
)

// programs are what the tests run, built once.
type programs struct{ etcdctl, etcdutl, etcd, veche string }

func programsIn(dir string) programs {
	return programs{filepath.Join(dir, "etcdctl"), filepath.Join(dir, "etcdutl"), filepath.Join(dir, "etcd"), filepath.Join(dir, "veche")}
}

// builtIn is the directory that build has made, if any.
var builtIn string

var build = sync.OnceValues(func() (programs, error) {
	if dir := os.Getenv("VECHE_PROGRAMS"); dir != "" {
		return programsIn(dir), nil
	}
	var err error
	if builtIn, err = os.MkdirTemp("", "veche-bench-"); err != nil {
		return programs{}, err
	}
	p := programsIn(builtIn)
	for _, b := range []struct{ dir, out, pkg string }{
		{".", p.etcdctl, "go.etcd.io/etcd/etcdctl/v3"},
		{".", p.etcdutl, "go.etcd.io/etcd/etcdutl/v3"},
		{".", p.etcd, "go.etcd.io/etcd/server/v3"},
		{"../..", p.veche, "./cmd/veche"},
	} {
		cmd := exec.Command("go", "build", "-o", b.out, b.pkg)
		cmd.Dir = b.dir
		if out, err := cmd.CombinedOutput(); err != nil {
			return p, fmt.Errorf("build %s: %w\n%s", b.pkg, err, out)
		}
	}
	return p, nil
})

// bench reports whether speed is compared with etcd's, as it is in make bench.
var bench = os.Getenv("VECHE_BENCH") != ""

// measured returns the kinds of cluster that a test of speed runs on.
func measured() []string {
	if bench {
		return []string{"veche", "etcd"}
	}
	return []string{"veche"}
}

// cases counts what programs with clients of etcd have done as expected.
var cases atomic.Int64

// TestMain removes what was built.
func TestMain(m *testing.M) {
	code := m.Run()
	fmt.Println(cases.Load(), "cases of clients have passed")
	os.RemoveAll(builtIn)
	os.Exit(code)
}

func built(t *testing.T) programs {
	t.Helper()
	p, err := build()
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// cluster is three servers of one kind on loopback.
type cluster struct {
	kind      string // veche or etcd
	etcdctl   string
	endpoints []string          // of clients, host:port
	servers   *launcher.Cluster // with a spare one, which add starts
	lease     string            // that was granted last
}

// granted keeps the id of a lease that an etcdctl has been granted.
func (c *cluster) granted(a answer) {
	if words := strings.Fields(a.out); len(words) > 2 && words[0] == "lease" && words[2] == "granted" {
		c.lease = words[1]
	}
}

// start runs a cluster of a kind with its defaults, but for the given flags, and waits until
// every member serves.
func start(t *testing.T, kind string, flags ...string) *cluster {
	t.Helper()
	p := built(t)
	opts := launcher.Options{Nodes: members + 1, Founders: members, Dir: t.TempDir(), Program: p.veche, Serve: flags}
	if kind == "etcd" {
		opts.Program, opts.Etcd = p.etcd, true
		if !bench { // only its answers count, and no test cuts its power
			opts.Serve = append([]string{"--unsafe-no-fsync"}, flags...)
		}
	}
	servers, err := launcher.New(opts)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(servers.Close)
	c := &cluster{kind: kind, etcdctl: p.etcdctl, servers: servers, endpoints: servers.Endpoints()[:members]}
	for i, n := range servers.Nodes[:members] {
		if kind == "veche" { // etcd's flags work too
			n.Args = []string{"--listen-client-urls", "http://" + n.Client, "--advertise-client-urls", "http://" + n.Client, "--listen-metrics-urls", "http://" + n.HTTP,
				"--listen-peer-urls", "http://" + n.Peer, "--initial-advertise-peer-urls", "http://" + n.Peer, "--initial-cluster-state", "new"}
			if !bench { // tests run side by side, and must not cause each other's elections
				n.Args = append(n.Args, "--election-timeout", "600ms-1200ms")
			}
		}
		c.run(t, i)
	}
	c.awaitReady(t)
	return c
}

// run starts member i; it goes on with what it has on disk.
func (c *cluster) run(t *testing.T, i int) {
	t.Helper()
	if err := c.servers.Start(i); err != nil {
		t.Fatal(err)
	}
}

// awaitReady waits until a write works at every member.
func (c *cluster) awaitReady(t *testing.T) {
	t.Helper()
	late := time.After(readyMax)
	for i := range members {
		for a := c.ctl(i, "", "endpoint", "health"); a.code != 0; a = c.ctl(i, "", "endpoint", "health") {
			select {
			case <-late:
				t.Fatalf("%s did not serve at %s within %v: %s%s\nIts log:\n%s", c.kind, c.endpoints[i], readyMax, a.out, a.err, c.servers.Log(i))
			case <-time.After(50 * time.Millisecond):
			}
		}
	}
}

// kill ends member i with SIGKILL.
func (c *cluster) kill(i int) { c.servers.Kill(i) }

// answer is what one etcdctl printed.
type answer struct {
	out, err string
	code     int
	took     time.Duration
}

// ctl runs etcdctl against one member, with stdin.
func (c *cluster) ctl(member int, stdin string, args ...string) answer {
	ctx, cancel := context.WithTimeout(context.Background(), commandMax)
	defer cancel()
	cmd := exec.CommandContext(ctx, c.etcdctl, append([]string{"--endpoints", c.endpoints[member]}, args...)...)
	var out, errs bytes.Buffer
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(stdin), &out, &errs
	begin := time.Now()
	err := cmd.Run()
	a := answer{out: out.String(), err: errs.String(), took: time.Since(begin)}
	if err != nil {
		a.code = cmd.ProcessState.ExitCode() // -1 when it was ended
	}
	return a
}
