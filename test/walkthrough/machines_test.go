package walkthrough

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/loopback"
	"veche/internal/dev/testenv"
)

const (
	hang     = time.Minute
	operator = 0 // the machine that runs no server
	servers  = 4 // the machines 10.0.0.1 to 10.0.0.4
)

// certified matches an address in an argument of veche certs.
var certified = regexp.MustCompile(`=10\.0\.0\.\d`)

// machines stand in for those of the manual. Each has a home directory and three ports on
// loopback, and scp copies between the directories.
type machines struct {
	t         *testing.T
	dir       string
	addresses *strings.Replacer
	env       [servers + 1][]string
}

func newMachines(t *testing.T) *machines {
	m := &machines{t: t, dir: t.TempDir()}
	held, claims, err := loopback.HoldPorts(3 * servers)
	must(t, err)
	for k := range held {
		must(t, held[k].Close())
		t.Cleanup(func() { claims[k].Close() })
	}
	env := slices.DeleteFunc(os.Environ(), func(v string) bool {
		return strings.HasPrefix(v, "VECHE_") || strings.HasPrefix(v, "ETCD_")
	})
	env = append(env, "PATH="+filepath.Dir(testenv.Veche(t))+":"+os.Getenv("PATH"))
	m.env[operator] = env
	must(t, os.Mkdir(m.home(operator), 0o700))
	var pairs []string
	for n := 1; n <= servers; n++ {
		must(t, os.Mkdir(m.home(n), 0o700))
		// With this timeout a stall of the machine causes no election in the middle of a command.
		m.env[n] = append(slices.Clone(env), "VECHE_ELECTION_TIMEOUT=2s-2500ms")
		for k, port := range []string{"CLIENT", "PEER", "HTTP"} {
			address := held[3*(n-1)+k].Addr().String()
			pairs = append(pairs, fmt.Sprintf("10.0.0.%d:%d", n, 2379+k), address)
			m.env[n] = append(m.env[n], "VECHE_LISTEN_"+port+"="+address)
		}
		pairs = append(pairs, fmt.Sprintf("10.0.0.%d:7000", n), held[3*(n-1)].Addr().String()) // of veche elect
	}
	m.addresses = strings.NewReplacer(pairs...)
	return m
}

func (m *machines) home(n int) string { return filepath.Join(m.dir, fmt.Sprintf("10.0.0.%d", n)) }

func (m *machines) command(ctx context.Context, n int, script string) *exec.Cmd {
	script = certified.ReplaceAllString(m.addresses.Replace(script), "=127.0.0.1")
	cmd := exec.CommandContext(ctx, "sh", "-ec", `scp() { cp -R "$2" "../${3%:}"; }`+"\n"+script)
	cmd.Dir, cmd.Env, cmd.WaitDelay = m.home(n), m.env[n], hang
	return cmd
}

// try runs a script on machine n, and returns its output.
func (m *machines) try(n int, script string) (string, error) {
	ctx, cancel := context.WithTimeout(m.t.Context(), hang)
	defer cancel()
	out, err := m.command(ctx, n, script).CombinedOutput()
	return string(out), err
}

// run is try for a script that must succeed.
func (m *machines) run(n int, script string) string {
	m.t.Helper()
	out, err := m.try(n, script)
	if err != nil {
		m.t.Fatalf("%s\n%v\n%s", script, err, out)
	}
	return out
}

// await waits until a script of the operator succeeds with want in its output, which it returns.
func (m *machines) await(script, want string) string {
	m.t.Helper()
	for deadline := time.Now().Add(hang); ; <-time.After(50 * time.Millisecond) {
		out, err := m.try(operator, script)
		if err == nil && strings.Contains(out, want) {
			return out
		}
		if time.Now().After(deadline) {
			m.t.Fatalf("%s\n%v, want %q in:\n%s", script, err, want, out)
		}
	}
}

// server is a running script whose last line has started a server.
type server struct {
	cancel context.CancelFunc
	done   chan struct{}
	output strings.Builder // complete when done is closed
}

// start runs a script on machine n in the background.
func (m *machines) start(n int, script string) *server {
	m.t.Helper()
	ctx, cancel := context.WithCancel(m.t.Context())
	s := &server{cancel: cancel, done: make(chan struct{})}
	last := strings.LastIndex(strings.TrimSpace(script), "\n") + 1
	cmd := m.command(ctx, n, script[:last]+"exec "+script[last:])
	cmd.Stdout, cmd.Stderr = &s.output, &s.output
	must(m.t, cmd.Start())
	go func() {
		_ = cmd.Wait() // servers are killed or refused
		close(s.done)
	}()
	m.t.Cleanup(func() {
		if s.kill(); m.t.Failed() {
			m.t.Logf("on machine %d: %s%s", n, script, &s.output)
		}
	})
	return s
}

func (s *server) kill() {
	s.cancel()
	<-s.done
}

// awaitExit waits until the server ends by itself, and checks that it has printed want.
func (s *server) awaitExit(t *testing.T, want string) {
	t.Helper()
	select {
	case <-s.done:
	case <-time.After(hang):
		t.Fatal("the server keeps running")
	}
	if !strings.Contains(s.output.String(), want) {
		t.Fatalf("the server has ended without printing %q", want)
	}
}

var must = testenv.Check
