package etcd

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"veche/internal/dev/beam"
	"veche/internal/dev/child"
	"veche/internal/dev/testenv"
)

const (
	masterTTL  = 5 * time.Second // of the leases in examples/erlang
	masterMore = 5 * time.Second // what make bench allows beyond the lease
	fewLines   = 3               // a master writes one each second
)

// A wire is the connections of one candidate to all servers. After cut it loses what both
// sides send, and closes nothing.
type wire struct {
	endpoints []string
	cut       atomic.Bool
}

func newWire(t *testing.T, servers []string) *wire {
	w := &wire{}
	for _, server := range servers {
		l := testenv.Listen(t)
		w.endpoints = append(w.endpoints, l.Addr().String())
		go func() {
			for {
				from, err := l.Accept()
				if err != nil {
					return
				}
				to, err := net.Dial("tcp", server)
				if err != nil {
					from.Close()
					continue
				}
				go w.pass(from, to)
				go w.pass(to, from)
			}
		}()
	}
	return w
}

func (w *wire) pass(from, to net.Conn) {
	defer to.Close()
	buf := make([]byte, 4096)
	for {
		n, err := from.Read(buf)
		if err != nil {
			return
		}
		if !w.cut.Load() {
			if _, err := to.Write(buf[:n]); err != nil {
				return
			}
		}
	}
}

// masters are three processes that run one program of examples/erlang. All append their
// lines to one file, so that the kernel puts these in order.
type masters struct {
	kind    string
	command func(name string, endpoints []string) *exec.Cmd
	lines   string // the file
	wires   map[string]*wire
	procs   map[string]*child.Process
}

// run starts a process, or starts it again if it has ended.
func (m *masters) run(c *cluster, name string) {
	c.Helper()
	out, err := os.OpenFile(m.lines, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	testenv.Check(c, err)
	defer out.Close()
	cmd := m.command(name, m.wires[name].endpoints)
	cmd.Stdout, cmd.SysProcAttr = out, &syscall.SysProcAttr{Setpgid: true}
	m.procs[name] = c.Spawn(cmd)
	c.Cleanup(func() { _ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }) // also what a script has left behind
}

// A claim is a line of a master.
type claim struct {
	name  string
	token int
}

var claimed = regexp.MustCompile(`^([abc])\S* leads, token (\d+)$`)

// claims returns all lines. It fails if a master has worked after a later one, or two have
// the same token.
func (m *masters) claims(t *testing.T) []claim {
	t.Helper()
	text, err := os.ReadFile(m.lines)
	if err != nil {
		t.Fatal(err)
	}
	var all []claim
	for line := range strings.Lines(string(text)) {
		found := claimed.FindStringSubmatch(strings.TrimSuffix(line, "\n"))
		if found == nil {
			continue // Erlang's logger writes to the same file
		}
		token, _ := strconv.Atoi(found[2])
		c := claim{found[1], token}
		if n := len(all); n > 0 && (c.token < all[n-1].token || c.token == all[n-1].token && c.name != all[n-1].name) {
			t.Fatalf("%s: %v works after %v:\n%s", m.kind, c, all[n-1], text)
		}
		all = append(all, c)
	}
	return all
}

// await waits until the last few lines are of a master whose token is least or larger, and
// come after the first n. It returns the first of them.
func (m *masters) await(t *testing.T, late <-chan time.Time, n, least int) claim {
	t.Helper()
	for {
		all := m.claims(t)
		if first := len(all) - fewLines; first >= n && all[first].token >= least {
			return all[first]
		}
		select {
		case <-late:
			t.Fatalf("%s: no master has a token of %d or more; lines: %v", m.kind, least, all)
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// program returns the path of a program, which must be there.
func program(t *testing.T, name, pkg string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	if err != nil {
		t.Fatalf("%v; install it: apt-get install %s", err, pkg)
	}
	return path
}

// threeKinds returns candidates in Erlang, Python and shell, of which none runs.
func threeKinds(t *testing.T, servers []string) []*masters {
	t.Helper()
	examples, err := filepath.Abs("../../examples/erlang")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	erl, python, sh := program(t, "erl", "erlang-base"), program(t, "python3", "python3"), program(t, "sh", "dash")
	program(t, "curl", "curl")
	if out, err := exec.Command(program(t, "erlc", "erlang-base"), "-Wall", "-Werror", "-o", dir, filepath.Join(examples, "master.erl")).CombinedOutput(); err != nil {
		t.Fatalf("compile master.erl: %v\n%s", err, out)
	}
	network, err := beam.NewNetwork(dir)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(network.Close)
	all := []*masters{
		{kind: "erlang", command: func(name string, endpoints []string) *exec.Cmd {
			p := exec.Command(erl, slices.Concat([]string{"-noinput", "-sname", name + "@localhost", "-pa", dir, "-run", "master", "main", "erlang"}, endpoints)...)
			p.Env = network.Env
			return p
		}},
		{kind: "python", command: func(name string, endpoints []string) *exec.Cmd {
			return exec.Command(python, slices.Concat([]string{filepath.Join(examples, "master.py"), "python", name}, endpoints)...)
		}},
		{kind: "sh", command: func(name string, endpoints []string) *exec.Cmd {
			return exec.Command(sh, slices.Concat([]string{filepath.Join(examples, "master.sh"), "sh", name}, endpoints)...)
		}},
	}
	for _, m := range all {
		m.lines = filepath.Join(dir, m.kind+".lines")
		m.wires, m.procs = map[string]*wire{}, map[string]*child.Process{}
		for _, name := range []string{"a", "b", "c"} {
			m.wires[name] = newWire(t, servers)
		}
	}
	return all
}

// Goal: the programs of examples/erlang have one master at a time, whatever ends it, and the
// next one within the time of its lease. Method: three processes of each kind; Veche's leader
// is killed, then a master is killed, another one cut off from all servers, and another one
// suspended. The order of the lines that they write shows whether two have worked at once.
func TestExamples_OneMasterAtATime(t *testing.T) {
	t.Parallel()
	c := start(t, "veche")
	kinds := threeKinds(t, c.endpoints)
	current := make([]claim, len(kinds))
	// work waits until every kind has written lines of a master whose token is larger than the
	// last one's by more at least.
	work := func(what string, more int) {
		t.Helper()
		limit := time.Minute
		if bench {
			limit = masterTTL + fewLines*time.Second + masterMore
		}
		began, late := time.Now(), time.After(limit)
		seen := make([]int, len(kinds))
		for i, m := range kinds {
			seen[i] = len(m.claims(t))
		}
		for i, m := range kinds {
			now := m.await(t, late, seen[i], current[i].token+more)
			if more == 0 && now != current[i] {
				t.Errorf("%s, %s: %v has taken over from %v", what, m.kind, now, current[i])
			}
			t.Logf("%s, %s: %s leads with token %d after %v", what, m.kind, now.name, now.token, time.Since(began).Round(time.Millisecond))
			current[i] = now
		}
	}
	each := func(do func(m *masters, master string)) {
		for i, m := range kinds {
			do(m, current[i].name)
		}
	}
	restart := func(m *masters, name string) {
		m.procs[name].Kill()
		m.run(c, name)
	}
	signal := func(s syscall.Signal) func(*masters, string) {
		return func(m *masters, name string) { m.procs[name].Signal(s) }
	}

	for _, m := range kinds {
		for name := range m.wires {
			m.run(c, name)
		}
	}
	work("at the start", 1)
	leader := c.Leader()
	leader.Kill()
	work("after the death of Veche's leader", 0)
	leader.Start()
	each(restart)
	work("after the death of the master", 1)
	cut := slices.Clone(current)
	each(func(m *masters, name string) { m.wires[name].cut.Store(true) })
	work("after a break of the master's network", 1)
	for i, m := range kinds {
		m.wires[cut[i].name].cut.Store(false)
		restart(m, cut[i].name) // the one in Python has ended itself
	}
	stopped := slices.Clone(current)
	each(signal(syscall.SIGSTOP))
	work("while the master is suspended", 1)
	for i, m := range kinds {
		signal(syscall.SIGCONT)(m, stopped[i].name)
	}
	work("after it has continued", 0)
}
