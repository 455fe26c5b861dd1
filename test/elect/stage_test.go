package elect

import (
	"bufio"
	"encoding/json"
	"errors"
	"flag"
	"io"
	"os"
	"os/exec"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"veche/cluster"
	"veche/internal/dev/loopback"
	"veche/internal/dev/testenv"
)

const (
	hang = time.Minute
	// short is a TTL that a test waits for, and that survives a stall of two seconds.
	short = "--ttl=4s"
)

// TestMain runs more tests at once than there are cores, since they mostly wait.
func TestMain(m *testing.M) {
	testenv.Isolate()
	if err := errors.Join(flag.Set("test.parallel", "6"), os.Setenv("GORACE", "halt_on_error=1 atexit_sleep_ms=0")); err != nil {
		panic(err)
	}
	m.Run()
}

// program returns the veche that is tested, with the race detector if this test has it.
func program(t *testing.T) string {
	if info, _ := debug.ReadBuildInfo(); slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		return testenv.Program(t, "veche-race", ".", "-race", "veche/cmd/veche")
	}
	return testenv.Veche(t)
}

func must[T any](v T, err error) T { testenv.Must(err); return v }

// stage is a cluster, and a directory in which processes run.
type stage struct {
	*testing.T
	*cluster.Cluster
	veche, dir, endpoints string
}

func newStage(t *testing.T, opts cluster.Options) *stage {
	t.Helper()
	t.Parallel()
	s := &stage{T: t, veche: program(t), dir: t.TempDir()}
	s.Cluster = s.startCluster(opts)
	s.endpoints = strings.Join(s.Endpoints(), ",")
	return s
}

func (s *stage) startCluster(opts cluster.Options) *cluster.Cluster {
	opts.Program, opts.Nodes = testenv.Veche(s.T), max(1, opts.Nodes)
	opts.Founders = opts.Nodes
	c := must(cluster.New(opts))
	s.Cleanup(c.Close)
	if err := c.StartAll(); err != nil {
		s.Fatal(err)
	}
	if _, _, err := c.AwaitAll(c.Context(s.T.Context()), "the start"); err != nil {
		s.Fatal(err)
	}
	return c
}

// proxy returns an address of the first server, and the network before it, with the link "client" to "server".
func (s *stage) proxy() (string, *loopback.Proxy) {
	held, claims, err := loopback.HoldPorts(1)
	if err != nil {
		s.Fatal(err)
	}
	p := loopback.NewProxy(func(io.Reader) (string, []byte, error) { return "client", nil, nil })
	p.Serve(held[0], "server", s.Endpoints()[0])
	s.Cleanup(func() { p.Close(); claims[0].Close() })
	return held[0].Addr().String(), p
}

// proc is a running process.
type proc struct {
	*exec.Cmd
	t        *testing.T
	in       io.WriteCloser
	out, log *stream
	ended    chan struct{}
}

// stream collects the lines of a pipe.
type stream struct {
	t     *testing.T
	lines chan string
	mu    sync.Mutex
	all   strings.Builder
}

func (s *stage) stream() (*stream, *os.File) {
	r, w, err := os.Pipe()
	if err != nil {
		s.Fatal(err)
	}
	st := &stream{t: s.T, lines: make(chan string, 1<<16)}
	go func() {
		defer close(st.lines)
		defer r.Close()
		for in := bufio.NewReader(r); ; {
			line, err := in.ReadString('\n')
			if err != nil {
				return
			}
			st.mu.Lock()
			st.all.WriteString(line[:min(len(line), 1000)])
			st.mu.Unlock()
			st.lines <- strings.TrimSuffix(line, "\n")
		}
	}()
	return st, w
}

func (st *stream) String() string {
	st.mu.Lock()
	defer st.mu.Unlock()
	return st.all.String()
}

// await returns the next line that contains all parts.
func (st *stream) await(parts ...string) string {
	st.t.Helper()
	for limit := time.After(hang); ; {
		select {
		case line, more := <-st.lines:
			if !more {
				st.t.Fatalf("the output has ended without %q", parts)
			}
			found := true
			for _, part := range parts {
				found = found && strings.Contains(line, part)
			}
			if found {
				return line
			}
		case <-limit:
			st.t.Fatalf("no line with %q", parts)
		}
	}
}

// expect fails unless the next line is want.
func (st *stream) expect(want string) {
	st.t.Helper()
	if got := st.await(); got != want {
		st.t.Fatalf("got the line %.200q, want %.200q", got, want)
	}
}

func (s *stage) start(program string, args ...string) *proc {
	p := &proc{Cmd: exec.Command(program, args...), t: s.T, ended: make(chan struct{})}
	var out, log *os.File
	p.out, out = s.stream()
	p.log, log = s.stream()
	defer out.Close()
	defer log.Close()
	p.Dir, p.Stdout, p.Stderr, p.in = s.dir, out, log, must(p.StdinPipe())
	if err := p.Start(); err != nil {
		s.Fatal(err)
	}
	go func() { _ = p.Wait(); close(p.ended) }()
	s.Cleanup(func() {
		_ = p.Process.Kill()
		<-p.ended
		if s.Failed() {
			s.Logf("%.300q wrote:\n%s\n%s", args, p.out, p.log)
		}
	})
	return p
}

// elect starts veche elect with a long TTL, unless args name another one.
func (s *stage) elect(args ...string) *proc {
	return s.start(s.veche, append([]string{"elect", "--endpoints", s.endpoints, "--ttl=10m"}, args...)...)
}

func (p *proc) signal(sig syscall.Signal) {
	if err := p.Process.Signal(sig); err != nil {
		p.t.Fatal(err)
	}
}

func (p *proc) say(line string) { must(io.WriteString(p.in, line+"\n")) }

// exits waits for the process, and fails unless it has an exit code.
func (p *proc) exits(want int) {
	p.t.Helper()
	select {
	case <-p.ended:
	case <-time.After(hang):
		p.t.Fatal("the process does not end")
	}
	if got := p.ProcessState.ExitCode(); got != want {
		p.t.Fatalf("the exit code is %d, want %d", got, want)
	}
}

type election struct {
	Name  string
	Queue []struct {
		Value, Lease string
		Token        int64
	}
}

// elections returns what veche elections shows.
func (s *stage) elections(name ...string) (all []election) {
	p := s.start(s.veche, append([]string{"elections", "--endpoints", s.endpoints, "-o", "json"}, name...)...)
	if err := json.Unmarshal([]byte(p.out.await()), &all); err != nil {
		s.Fatal(err)
	}
	return all
}
