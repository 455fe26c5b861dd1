//go:build qemu

package arm64

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/local/zktest"
	"veche/internal/state/zkwire"
)

func TestMain(m *testing.M) {
	testenv.Isolate()
	m.Run()
}

// programs returns the command for each architecture, after it has asked both what they are.
// That for arm64 is a script which starts the emulator.
func programs(t *testing.T) map[string]string {
	emulated, ok := testenv.Prebuilt("veche-arm64")
	if !ok {
		t.Fatal("run make test-arm64, which builds the program")
	}
	all := map[string]string{"amd64": testenv.Veche(t), "arm64": filepath.Join(t.TempDir(), "veche")}
	script := fmt.Appendf(nil, "#!/bin/sh\nexec qemu-aarch64 '%s' \"$@\"\n", emulated)
	testenv.Check(t, os.WriteFile(all["arm64"], script, 0o700))
	for arch, program := range all {
		out, err := exec.Command(program, "version").CombinedOutput()
		if err != nil || !strings.Contains(string(out), "linux/"+arch) {
			t.Fatalf("the program for %s does not run; this needs amd64 and Debian's qemu-user: %v\n%s", arch, err, out)
		}
	}
	return all
}

// servers have a tree, keep all large values on disk, and save a snapshot for each MiB of their log.
var servers = testbed.Options{ZooKeeper: true, Flags: []string{"--values-in-memory=1", "--snapshot-bytes=1MiB"}}

const largeValues = 12

func large(name string, k int) (key, value string) {
	key = fmt.Sprint(name, "/", k)
	return key, strings.Repeat(key, 128<<10/len(key))
}

// write stores each kind of data under a name. It returns once the member has a new snapshot, and a log after that.
func write(c *testbed.Cluster, m *testbed.Member, name string) {
	before := m.Status().Applied
	ask(c, m, zkwire.Request{Op: zkwire.OpCreate, Path: "/" + name, Data: []byte(name), ACL: zktest.Open})
	for k := range largeValues {
		key, value := large(name, k)
		m.Put(key, value, 0)
	}
	c.Until("a new snapshot", func() bool { return m.Status().Snapshot > before })
	m.Put(name, "leased", m.Grant(time.Hour))
}

// mustHave fails the test unless the member has what write has stored under some names.
func mustHave(c *testbed.Cluster, m *testbed.Member, names ...string) {
	for _, name := range names {
		m.MustHave(name, "leased")
		for k := range largeValues {
			m.MustHave(large(name, k))
		}
		if r := ask(c, m, zkwire.Request{Op: zkwire.OpGet, Path: "/" + name}); string(r.Buffer()) != name {
			c.Fatalf("%s answers %+v for the node of %s", m, r, name)
		}
	}
	if r := m.Status(); !r.Spills || r.Values.Lacks() || len(r.Differences) > 0 {
		c.Fatalf("%s must have intact values on disk, and differ from no member: %+v", m, r)
	}
}

func ask(c *testbed.Cluster, m *testbed.Member, q zkwire.Request) (r zktest.Reply) {
	c.Await(func(context.Context) (err error) { // an election may end the connection
		session := m.ZooKeeper(time.Minute)
		defer session.Close()
		r, err = session.Do(q)
		return err
	})
	return r
}

func hash(c *testbed.Cluster, m *testbed.Member) (sum uint32) {
	c.Await(func(ctx context.Context) error {
		r, err := pb.NewMaintenanceClient(m.Conn()).HashKV(ctx, &pb.HashKVRequest{})
		sum = r.GetHash()
		return err
	})
	return sum
}

// Goal: members of both architectures form one cluster, and hold the same data.
// Method: one of each leads, is killed, misses writes, and catches up.
func TestCluster_MixesArchitectures(t *testing.T) {
	program := programs(t)
	c := servers.Processes(t, 0)
	for _, name := range []string{"amd64", "arm64", "arm64-b"} {
		c.Add(name).Program = program[strings.TrimSuffix(name, "-b")]
	}
	c.Found(c.Members...)
	var names []string
	for _, m := range c.Members[:2] {
		move := &pb.MoveLeaderRequest{TargetID: uint64(m.Status().ID)}
		c.Await(func(ctx context.Context) error {
			_, err := pb.NewMaintenanceClient(c.Leader().Conn()).MoveLeader(ctx, move)
			if leader := c.Leader(); leader != m {
				return fmt.Errorf("%s still leads: %w", leader, err)
			}
			return nil
		})
		write(c, m, "with-"+m.Name)
		m.Kill()
		write(c, c.Leader(), "without-"+m.Name)
		names = append(names, "with-"+m.Name, "without-"+m.Name)
		c.StartAll()
	}
	for _, m := range c.Members {
		mustHave(c, m, names...)
		if got, want := hash(c, m), hash(c, c.Members[0]); got != want {
			t.Errorf("%s has the hash %x, and %s has %x", m, got, c.Members[0], want)
		}
	}
}

// Goal: each architecture continues with a data directory of the other.
// Method: the only member of a cluster writes, is killed, and starts as the other program; and then back.
func TestDirectory_MovesBetweenArchitectures(t *testing.T) {
	program := programs(t)
	for first, second := range map[string]string{"amd64": "arm64", "arm64": "amd64"} {
		t.Run("from "+first, func(t *testing.T) {
			c := servers.Processes(t, 0)
			m := c.Add("n1")
			m.Program = program[first]
			c.Found(m)
			var names []string
			for _, next := range []string{second, first} {
				names = append(names, "for-"+next)
				write(c, m, "for-"+next)
				want := hash(c, m)
				m.Kill()
				m.Program = program[next]
				m.Start()
				mustHave(c, m, names...)
				if got := hash(c, m); got != want {
					t.Errorf("the hash is %x on %s, and was %x", got, next, want)
				}
			}
		})
	}
}

const candidate = `
import sys, veche
name, peers, data_dir, program = sys.argv[1:]
with veche.Steward(name=name, peers=peers, data_dir=data_dir, program=program, ttl=10) as steward:
    while True:
        with steward.lead("job") as term:
            print("this master has the token", term.token, file=sys.stderr, flush=True)
            term.ended.wait()
`

// Goal: three Python processes whose voters are the program for arm64 elect a master, and replace it after a kill.
func TestPython_ElectsWithArm64(t *testing.T) {
	program := programs(t)["arm64"]
	source, err := filepath.Abs("../../clients/python/src")
	testenv.Check(t, err)
	c := testbed.Processes(t, 0)
	peers := testbed.List(c.Add("a"), c.Add("b"), c.Add("c"))
	for _, m := range c.Members {
		m.Env = []string{"PYTHONPATH=" + source, "PYTHONDONTWRITEBYTECODE=1"}
		m.Exec("/usr/bin/python3", "-c", candidate, m.Name, peers, m.Dir(), program)
	}
	const announcement = "this master has the token "
	awaitMaster := func(among []*testbed.Member) (*testbed.Member, int64) {
		leads := func(m *testbed.Member) bool { return strings.Contains(m.Log(), announcement) }
		c.Until("a master", func() bool { return slices.ContainsFunc(among, leads) })
		m := among[slices.IndexFunc(among, leads)]
		token, err := strconv.ParseInt(strings.TrimPrefix(m.MustLog(announcement), announcement), 10, 64)
		testenv.Check(t, err)
		return m, token
	}
	master, first := awaitMaster(c.Members)
	master.Kill()
	if _, next := awaitMaster(c.Others(master)); next <= first {
		t.Errorf("the token %d follows %d", next, first)
	}
}
