//go:build linux

package pgserver

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"veche/internal/dev/child"
	"veche/internal/dev/testenv"
	"veche/internal/local/loopback"
)

// unprivileged is the user and group of the servers under root, as which neither PostgreSQL nor PgBouncer runs.
const unprivileged = 65534

// programs is the directory of another PostgreSQL than Debian's, or "".
var programs = os.Getenv("VECHE_TEST_POSTGRES")

// A process is a program that listens, with its directory and its log. It can be started again.
type process struct {
	Dir        string // its files and its socket
	Host, Port string

	netns string
	claim io.Closer // keeps the port from other tests; nil if the port was given
	cmd   *exec.Cmd
	ended chan struct{}
}

// newProcess makes the directory, and takes a free port of loopback if addr is empty.
func newProcess(addr, netns string) (p process, err error) {
	if addr == "" {
		held, claims, err := loopback.HoldPorts(1)
		if err != nil {
			return p, err
		}
		addr, p.claim = held[0].Addr().String(), claims[0]
		loopback.Release(held[0])
	}
	p.netns = netns
	if p.Host, p.Port, err = net.SplitHostPort(addr); err == nil {
		p.Dir, err = tempDir()
	}
	return p, err
}

// Addr returns its host and port.
func (p *process) Addr() string { return net.JoinHostPort(p.Host, p.Port) }

// URL returns the URL with which User reaches Database.
func (p *process) URL() string { return p.URLOf(User, Password, Database) }

// URLOf returns the URL with which a user reaches a database.
func (p *process) URLOf(user, password, database string) string {
	u := url.URL{Scheme: "postgres", User: url.UserPassword(user, password), Host: p.Addr(), Path: database}
	return u.String()
}

// Log returns what it has logged in all its runs.
func (p *process) Log() string {
	text, _ := os.ReadFile(filepath.Join(p.Dir, "log")) // the first start creates it
	return string(text)
}

// Runs reports whether it has been started and has not ended.
func (p *process) Runs() bool {
	select {
	case <-p.ended:
		return false
	default:
		return p.ended != nil
	}
}

// WriteFile writes a file into Dir that only its user can read.
func (p *process) WriteFile(name, text string) error {
	path := filepath.Join(p.Dir, name)
	return errors.Join(os.WriteFile(path, []byte(text), 0o600), handOver(path))
}

// Close ends it at once, and removes its files.
func (p *process) Close() {
	_ = p.end(syscall.SIGQUIT) // there is no other way to end it in order
	_ = os.RemoveAll(p.Dir)
	if p.claim != nil {
		p.claim.Close()
	}
}

// start runs a command, and waits until it logs the text ready.
func (p *process) start(cmd *exec.Cmd, ready string) error {
	if p.Runs() {
		return fmt.Errorf("%s runs already", cmd.Path)
	}
	log, err := os.OpenFile(filepath.Join(p.Dir, "log"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	defer log.Close()
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr.Pdeathsig = log, log, syscall.SIGQUIT
	before, started, ended := len(p.Log()), make(chan error), make(chan struct{})
	go func() {
		defer close(ended)
		runtime.LockOSThread() // for good: the thread may change its namespace, and the process dies with it
		err := enter(p.netns)
		if err == nil {
			err = cmd.Start()
		}
		if started <- err; err == nil {
			_ = cmd.Wait() // the log has the reason
		}
	}()
	if err := <-started; err != nil {
		return err
	}
	p.cmd, p.ended = cmd, ended
	isReady := func() bool { return strings.Contains(p.Log()[before:], ready) }
	if await(func() bool { return isReady() || !p.Runs() }); !isReady() {
		return fmt.Errorf("%s has not started:\n%s", cmd.Path, p.Log()[before:])
	}
	return nil
}

// end sends a signal, and waits for the end of the process.
func (p *process) end(signal syscall.Signal) error {
	if !p.Runs() {
		return nil
	}
	_ = p.cmd.Process.Signal(signal) // it may have ended
	select {
	case <-p.ended:
		return nil
	case <-time.After(child.Timeout):
		return fmt.Errorf("%s does not end at the signal %q", p.cmd.Path, signal)
	}
}

func await(done func() bool) bool { return testenv.Await(child.Timeout, 10*time.Millisecond, done) }

// enter moves this thread into the network namespace at a path, unless that is empty.
func enter(netns string) error {
	if netns == "" {
		return nil
	}
	f, err := os.Open(netns)
	if err != nil {
		return err
	}
	defer f.Close()
	return unix.Setns(int(f.Fd()), unix.CLONE_NEWNET)
}

// command returns a command that runs in dir as the servers' user, without the caller's variables.
func command(dir, program string, args ...string) *exec.Cmd {
	found, _ := filepath.Glob(cmp.Or(programs, "/usr/lib/postgresql/*/bin") + "/" + program) // none if it is malformed
	cmd := exec.Command(cmp.Or(append(found, "/usr/sbin/"+program)...), args...)
	if _, err := os.Stat(cmd.Path); err != nil {
		cmd.Err = fmt.Errorf("%s is missing; install Debian's packages postgresql, pgbouncer and pgpool2", program)
	}
	cmd.Dir, cmd.Env, cmd.SysProcAttr = dir, []string{"LC_ALL=C", "PGCLIENTENCODING=UTF8"}, &syscall.SysProcAttr{}
	if os.Geteuid() == 0 {
		cmd.SysProcAttr.Credential = &syscall.Credential{Uid: unprivileged, Gid: unprivileged}
	}
	return cmd
}

// output runs a command, and returns its output without the last end of line.
func output(cmd *exec.Cmd) (string, error) {
	var log strings.Builder
	cmd.Stderr = &log
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", filepath.Base(cmd.Path), err, &log)
	}
	return strings.TrimSuffix(string(out), "\n"), nil
}

// tempDir makes a directory for the servers' user, who cannot enter that of a test.
func tempDir() (string, error) {
	dir, err := os.MkdirTemp("", "veche")
	if err != nil {
		return "", err
	}
	return dir, handOver(dir)
}

// handOver changes the owner of a file to the servers' user.
func handOver(path string) error {
	if os.Geteuid() != 0 {
		return nil
	}
	return os.Chown(path, unprivileged, unprivileged)
}
