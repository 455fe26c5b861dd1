package etcd

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// clientMax is the time of one program with all its cases.
const clientMax = 3 * time.Minute

// runClient runs a program that uses a client of etcd, and returns how many cases have
// passed. Whenever it asks for that, the leader is killed, and started again.
func runClient(t *testing.T, c *cluster, cmd *exec.Cmd) int {
	t.Helper()
	p, late, passed := c.Spawn(cmd), time.After(clientMax), 0
	for line, more := p.Out.Next(late); more; line, more = p.Out.Next(late) {
		if name, ok := strings.CutPrefix(line, "passed: "); ok {
			passed++
			cases.Add(1)
			t.Log(name)
			continue
		}
		if line != "kill" {
			t.Errorf("the program printed %q", line)
			continue
		}
		leader := c.Settle()
		leader.Kill()
		p.Say("killed")
		leader.Start()
	}
	p.MustExit(0)
	return passed
}

// Goal: programs that use Node's etcd3 need no change. Method: the package as it is in the
// registry does what its documentation shows, while leaders die.
func TestClients_NodesEtcd3(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	install := exec.Command(program(t, "npm", "npm"), "install", "--prefer-offline", "--no-save", "--no-audit", "--no-fund", "--ignore-scripts", "--prefix", dir, "etcd3@1.1.2")
	if out, err := install.CombinedOutput(); err != nil {
		t.Fatalf("install etcd3: %v\n%s", err, out)
	}
	c := start(t, "veche")
	cmd := exec.Command(program(t, "node", "nodejs"), append([]string{"testdata/etcd3.js"}, c.endpoints...)...)
	cmd.Env = append(os.Environ(), "NODE_PATH="+filepath.Join(dir, "node_modules"))
	if passed := runClient(t, c, cmd); passed != 7 {
		t.Errorf("%d cases have passed, not 7", passed)
	}
}

// debians is the Python that has Debian's packages.
const debians = "/usr/bin/python3"

// hasModule fails unless a package of Debian is installed.
func hasModule(t *testing.T, module, pkg string) {
	t.Helper()
	if out, err := exec.Command(debians, "-c", "import "+module).CombinedOutput(); err != nil {
		t.Fatalf("%v; install it: apt-get install %s\n%s", err, pkg, out)
	}
}

// Goal: programs that use Debian's python3-etcd3 need no change. Method: the same as for
// Node. The package knows only one server, and elections not at all.
func TestClients_PythonEtcd3(t *testing.T) {
	t.Parallel()
	hasModule(t, "etcd3", "python3-etcd3")
	c := start(t, "veche")
	if passed := runClient(t, c, exec.Command(debians, append([]string{"testdata/etcd3.py"}, c.endpoints...)...)); passed != 6 {
		t.Errorf("%d cases have passed, not 6", passed)
	}
}

// Goal: Patroni keeps PostgreSQL's leader in Veche as in etcd. Method: its own module sends the
// requests, over the JSON gateway, for two servers, while Veche's leaders die.
func TestClients_Patroni(t *testing.T) {
	t.Parallel()
	hasModule(t, "patroni.dcs.etcd3", "patroni python3-etcd")
	c := start(t, "veche")
	if passed := runClient(t, c, exec.Command(debians, append([]string{"testdata/patroni.py"}, c.endpoints...)...)); passed != 10 {
		t.Errorf("%d cases have passed, not 10", passed)
	}
}

// Goal: services that coordinate themselves by OpenStack's tooz can use Veche. Method: its own
// tests pass, while a leader dies. Those of elections and of watches skip themselves, since the
// driver has neither.
func TestClients_Tooz(t *testing.T) {
	t.Parallel()
	hasModule(t, "tooz, etcd3gw, fixtures, testtools", "python3-tooz python3-fixtures python3-testtools")
	c := start(t, "veche")
	if passed := runClient(t, c, exec.Command(debians, "testdata/tooz.py", c.Leader().ClientAddr())); passed != 50 {
		t.Errorf("%d tests have passed, not 50", passed)
	}
}
