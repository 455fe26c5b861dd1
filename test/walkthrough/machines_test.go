//go:build system

package walkthrough

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

const hang = time.Minute

// certified matches an address in an argument of veche certs.
var certified = regexp.MustCompile(`=10\.0\.0\.\d`)

// machines stand in for those of the manual, which are 10.0.0.1 to 10.0.0.4 and the operator's. Each has a
// home directory, and scp copies between those.
type machines struct {
	*testbed.Cluster
	operator, n1, n2, n3, n4 *testbed.Member
	founders                 []*testbed.Member // the first three
	dir                      string
	addresses                *strings.Replacer
}

func newMachines(t *testing.T) *machines {
	m := &machines{Cluster: testbed.Processes(t, 0), dir: t.TempDir()}
	m.n1, m.n2, m.n3, m.n4, m.operator = m.Add("n1"), m.Add("n2"), m.Add("n3"), m.Add("n4"), m.Add("operator")
	m.founders = m.Members[:3]
	for _, n := range m.Members {
		must(t, os.Mkdir(m.home(n), 0o700))
		n.Env = []string{"PATH=" + filepath.Dir(n.Program) + ":" + os.Getenv("PATH")}
	}
	var pairs []string
	for k, n := range m.Others(m.operator) {
		// With this timeout a stall of the machine causes no election in the middle of a command.
		n.Env = append(n.Env, "VECHE_ELECTION_TIMEOUT=2s-2500ms",
			"VECHE_LISTEN_CLIENT="+n.ClientAddr(), "VECHE_LISTEN_PEER="+n.PeerAddr(), "VECHE_LISTEN_HTTP="+n.HTTPAddr())
		ip := fmt.Sprint("10.0.0.", k+1)
		pairs = append(pairs, ip+":2379", n.ClientAddr(), ip+":2380", n.PeerAddr(), ip+":2381", n.HTTPAddr(),
			ip+":7000", n.ClientAddr()) // of veche elect
	}
	m.addresses = strings.NewReplacer(pairs...)
	return m
}

func (m *machines) home(n *testbed.Member) string { return filepath.Join(m.dir, n.Name) }

// local returns a script of the manual as it runs on machine n.
func (m *machines) local(n *testbed.Member, script string) string {
	const scp = `scp() { to=${3%:}; cp -R "$2" "../n${to#10.0.0.}"; }`
	return "cd '" + m.home(n) + "'\n" + scp + "\n" + certified.ReplaceAllString(m.addresses.Replace(script), "=127.0.0.1")
}

// try runs a script on machine n, and returns its output.
func (m *machines) try(n *testbed.Member, script string) (string, error) {
	ctx, cancel := context.WithTimeout(m.Context(), hang)
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-ec", m.local(n, script))
	cmd.Env, cmd.WaitDelay = append(os.Environ(), n.Env...), hang
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// run is try for a script that must succeed.
func (m *machines) run(n *testbed.Member, script string) string {
	m.Helper()
	out, err := m.try(n, script)
	if err != nil {
		m.Fatalf("%s\n%v\n%s", script, err, out)
	}
	return out
}

// await waits until a script of the operator succeeds with want in its output, which it returns.
func (m *machines) await(script, want string) (out string) {
	m.Helper()
	m.Await(func(context.Context) (err error) {
		if out, err = m.try(m.operator, script); err != nil || !strings.Contains(out, want) {
			return fmt.Errorf("%s\n%v, want %q in:\n%s", script, err, want, out)
		}
		return nil
	})
	return out
}

// start makes the last line of a script the process of machine n.
func (m *machines) start(n *testbed.Member, script string) {
	m.Helper()
	last := strings.LastIndex(strings.TrimSpace(script), "\n") + 1
	p := n.Exec("sh", "-ec", m.local(n, script[:last]+"exec "+script[last:]))
	m.Cleanup(func() { p.Kill(); p.Log.AwaitEnd() }) // a steward outlives its parent, and still writes files
}

// shows checks that a command has printed what the page shows.
func (m *machines) shows(got, shown string) {
	m.Helper()
	if line := missingLine(got, shown); line != "" {
		m.Fatalf("the page shows\n%sbut the output is\n%s", line, got)
	}
}

// awaitShown repeats a script on machine n until it prints what the page shows, whatever its exit code.
func (m *machines) awaitShown(n *testbed.Member, script, shown string) {
	m.Helper()
	m.Await(func(context.Context) error {
		got, _ := m.try(n, script)
		if line := missingLine(got, shown); line != "" {
			return fmt.Errorf("the page shows\n%sbut the output is\n%s", line, got)
		}
		return nil
	})
}

// blocks returns the n shell blocks of a page.
func blocks(t *testing.T, page string, n int) []string { return unindented(t, page, "sh", n) }

// outputs returns the n blocks of a page that show what is printed.
func outputs(t *testing.T, page string, n int) []string { return unindented(t, page, "text", n) }

// unindented returns blocks without the indentation that they have in a numbered step.
func unindented(t *testing.T, page, language string, n int) []string {
	t.Helper()
	all := testenv.CodeBlocks(t, "../../docs/"+page, language, n)
	for k, block := range all {
		indent := block[strings.LastIndex(block, "\n"):] // of the closing fence
		all[k] = strings.ReplaceAll("\n"+block, indent, "\n")[1:]
	}
	return all
}

var must = testenv.Check
