package testbed

import (
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"

	"veche/internal/daemon/cli"
	"veche/internal/dev/child"
	"veche/internal/dev/testenv"
)

// A program is a real process of a member.
type program struct {
	*child.Process
	paused  bool
	steward bool // it leaves when its input ends
}

// Exec starts any command line as the member's process, such as an etcd or a script. It runs in the parent of Dir,
// with Env, Memory and Starter but without Flags.
func (m *Member) Exec(words ...string) *child.Process {
	m.c.Helper()
	m.again = func() { m.Exec(words...) }
	return m.exec(words).Process
}

// Process returns the latest process, which must be a real one.
func (m *Member) Process() *child.Process { return m.process.(*program).Process }

func (m *Member) exec(words []string) *program {
	m.c.Helper()
	return m.start(m.command(words))
}

// execSteward runs veche elect --stdio, and returns its input and output.
func (m *Member) execSteward(args []string) (io.Writer, io.Reader) {
	m.c.Helper()
	r, w, err := os.Pipe()
	testenv.Check(m.c, err)
	defer w.Close()
	m.c.Cleanup(func() { r.Close() })
	cmd := m.command(append([]string{m.Program, "elect", "--stdio"}, args...))
	cmd.Stdout = w
	p := m.start(cmd)
	p.steward = true
	return p.In, r
}

func (m *Member) command(words []string) *exec.Cmd {
	m.c.Helper()
	m.c.needProcesses("Exec")
	words = slices.Concat(m.Starter, words)
	if m.Memory > 0 {
		limit, err := m.c.MemoryGroup().Starter(m.Memory)
		testenv.Check(m.c, err)
		words = append(limit, words...)
	}
	cmd := exec.Command(words[0], words[1:]...)
	cmd.Dir = m.root
	cmd.Env = append(cmd.Environ(), m.Env...)
	return cmd
}

func (m *Member) start(cmd *exec.Cmd) *program {
	m.c.Helper()
	m.must(false, "start")
	if m.Prepare != nil {
		m.Prepare(cmd)
	}
	p := &program{Process: m.c.history.Start(m.Name, cmd)}
	m.begin(p, p.Log)
	return p
}

func (p *program) runs() bool             { return p.Runs() }
func (p *program) isPaused() bool         { return p.paused }
func (p *program) kill()                  { p.Kill() }
func (p *program) ended() <-chan struct{} { return p.Ended }

func (p *program) pause(paused bool) {
	if p.paused = paused; paused {
		p.Signal(syscall.SIGSTOP)
	} else {
		p.Signal(syscall.SIGCONT)
	}
}

func (p *program) leave() {
	if p.steward {
		p.In.Close()
	} else {
		p.Signal(syscall.SIGTERM)
	}
}

func (p *program) result() error {
	if p.ProcessState.Success() {
		return nil
	}
	const prefix = "\nveche: "
	log, text := "\n"+p.Log.String(), p.ProcessState.String()
	if at := strings.LastIndex(log, prefix); at >= 0 {
		text = strings.TrimSuffix(log[at+len(prefix):], "\n")
	}
	return &cli.Error{Code: p.ProcessState.ExitCode(), Text: text}
}
