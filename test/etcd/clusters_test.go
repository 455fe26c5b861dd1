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

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/dev/volume"
)

const (
	members    = 3
	readyMax   = 30 * time.Second // of a client on two busy cores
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
	volume.Isolate()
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

// cluster is three servers of one kind, and the programs that are used on them.
type cluster struct {
	*testbed.Cluster
	programs
	kind       string // veche or etcd
	n1, n2, n3 *testbed.Member
	endpoints  []string // of those three
	lease      string   // that was granted last
}

// granted keeps the id of a lease that an etcdctl has been granted.
func (c *cluster) granted(a answer) {
	if words := strings.Fields(a.out); len(words) > 2 && words[0] == "lease" && words[2] == "granted" {
		c.lease = words[1]
	}
}

// newCluster returns three machines with a program, on which nothing runs yet.
func newCluster(t *testing.T, kind, program string, flags []string) *cluster {
	t.Helper()
	c := &cluster{Cluster: testbed.Options{Program: program, Flags: flags}.Processes(t, 0), programs: built(t), kind: kind}
	c.n1, c.n2, c.n3 = c.Add("n1"), c.Add("n2"), c.Add("n3")
	c.endpoints = testbed.ClientAddrs(c.Members...)
	return c
}

// start returns a healthy cluster of a kind with its defaults, but for the given flags.
func start(t *testing.T, kind string, flags ...string) *cluster {
	t.Helper()
	if kind == "etcd" {
		if !bench { // only its answers count, and no test cuts its power
			flags = append([]string{"--unsafe-no-fsync"}, flags...)
		}
		return newCluster(t, kind, built(t).etcd, append(flags, "--log-level=error")).foundAsEtcd()
	}
	c := newCluster(t, kind, built(t).veche, flags)
	for _, m := range c.Members { // etcd's flags work too
		client, peer := "http://"+m.ClientAddr(), "http://"+m.PeerAddr()
		m.Flags = []string{"--listen-client-urls", client, "--advertise-client-urls", client, "--listen-metrics-urls", "http://" + m.HTTPAddr(),
			"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster-state", "new"}
		if !bench { // tests run side by side, and must not cause each other's elections
			m.Flags = append(m.Flags, "--election-timeout", "600ms-1200ms")
		}
	}
	c.Found(c.Members...)
	return c.healthy()
}

// foundAsEtcd gives all members etcd's command line.
func (c *cluster) foundAsEtcd() *cluster {
	c.Helper()
	for _, m := range c.Members {
		m.ServeAsEtcd(c.Members...)
	}
	return c.healthy()
}

// healthy returns the cluster once etcdctl calls each member so.
func (c *cluster) healthy() *cluster {
	c.Helper()
	for _, m := range c.Members {
		c.says(m, "", "endpoint", "health")
	}
	return c
}

// linkAsEtcd returns a link to veche whose name is etcd.
func linkAsEtcd(t *testing.T) string {
	link := filepath.Join(t.TempDir(), "etcd")
	testenv.Check(t, os.Symlink(built(t).veche, link))
	return link
}

// statusLeader is Leader for either kind, by etcd's request Status.
func (c *cluster) statusLeader() (leader *testbed.Member) {
	c.Helper()
	c.Await(func(ctx context.Context) error {
		for _, leader = range c.Members[:members] {
			s, err := pb.NewMaintenanceClient(leader.Conn()).Status(ctx, &pb.StatusRequest{})
			if err == nil && s.Leader == s.Header.MemberId {
				return nil
			}
		}
		return fmt.Errorf("%s: no member leads", c.kind)
	})
	return leader
}

// dial returns a further connection to a member, with gRPC's defaults but for some options.
func (c *cluster) dial(m *testbed.Member, options ...grpc.DialOption) *grpc.ClientConn {
	c.Helper()
	conn, err := grpc.NewClient("passthrough:///"+m.ClientAddr(), append(options, grpc.WithTransportCredentials(insecure.NewCredentials()))...)
	testenv.Check(c, err)
	c.Cleanup(func() { conn.Close() })
	return conn
}

// answer is what one etcdctl printed.
type answer struct {
	out, err string
	code     int
	took     time.Duration
}

// ctl runs etcdctl against one member, with stdin.
func (c *cluster) ctl(m *testbed.Member, stdin string, args ...string) answer {
	ctx, cancel := context.WithTimeout(context.Background(), commandMax)
	defer cancel()
	cmd := exec.CommandContext(ctx, c.etcdctl, append([]string{"--endpoints", m.ClientAddr()}, args...)...)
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

// says runs etcdctl until it succeeds, and returns its output, which must have a text.
func (c *cluster) says(m *testbed.Member, want string, args ...string) string {
	c.Helper()
	var a answer
	c.Await(func(context.Context) error {
		if a = c.ctl(m, "", args...); a.code != 0 {
			return fmt.Errorf("%s, %s: etcdctl %q: %s%s", c.kind, m, args, a.out, a.err)
		}
		return nil
	})
	if !strings.Contains(a.out, want) {
		c.Fatalf("%s: etcdctl %q says %q; want %q", m, args, a.out, want)
	}
	return a.out
}
