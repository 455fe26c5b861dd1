//go:build faults && linux

package faults

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"veche/internal/dev/testenv"
	"veche/internal/local/cluster"
)

// node is a machine that runs one server, steward or application at a time.
type node struct {
	name string
	num  byte // of its machine, from 1
	*machine
	dir  string
	logs string
	args []string // of its own, after the cluster's

	mu   sync.Mutex // guards: all below
	away bool       // it is no member: it has not joined yet, or was removed
	seen int64      // bytes of its log that health has looked at
	runs int        // how often it was started
	proc *cluster.Process
	// asked: the test ended the process or expects its end.
	asked bool
}

// newNode makes the machine with a number, whose files are in dir. Its process ends with the test,
// and a failed test shows the end of its log.
func newNode(t *testing.T, w *wire, num byte, dir string) *node {
	t.Helper()
	name := fmt.Sprint("n", num)
	x := &node{name: name, num: num, machine: newMachine(t, w, num), dir: filepath.Join(dir, name), logs: filepath.Join(dir, name+".log")}
	t.Cleanup(func() {
		if x.kill(); t.Failed() {
			t.Logf("the log of %s ends with\n%s", name, x.tail(logTail))
		}
	})
	return x
}

// at is an address of the node.
func (x *node) at(port int) string { return x.addr.String() + ":" + strconv.Itoa(port) }

// launch starts a command as the node's process, and appends its output to the log.
func (x *node) launch(cmd *exec.Cmd) error {
	logs, err := os.OpenFile(x.logs, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer logs.Close()
	cmd.Stdout, cmd.Stderr = logs, logs
	x.mu.Lock()
	defer x.mu.Unlock()
	if err := x.start(cmd); err != nil {
		return fmt.Errorf("start %s: %w", x.name, err)
	}
	x.proc, x.asked = cluster.Started(cmd), false
	x.runs++
	return nil
}

// up reports whether the process runs.
func (x *node) up() bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.proc != nil && !x.proc.Ended()
}

// signal sends a signal; ends tells that the process will end of it.
func (x *node) signal(sig syscall.Signal, ends bool) *cluster.Process {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.proc == nil || x.proc.Ended() {
		return nil
	}
	if ends {
		x.asked = true
	}
	_ = x.proc.Cmd.Process.Signal(sig) // it may just have ended
	return x.proc
}

// end ends the process with a signal, if it runs, and waits for that.
func (x *node) end(sig syscall.Signal) {
	if p := x.signal(sig, true); p != nil {
		<-p.Done
	}
}

func (x *node) kill() { x.end(syscall.SIGKILL) }

// expectEnd waits until the process ends by itself, and gives what it
// wrote last. A good end is an error too.
func (x *node) expectEnd(max time.Duration) (string, error) {
	x.mu.Lock()
	p := x.proc
	x.asked = true
	x.mu.Unlock()
	select {
	case <-p.Done:
	case <-time.After(max):
		return "", fmt.Errorf("%s should have stopped within %v", x.name, max)
	}
	if p.Err == nil {
		return "", fmt.Errorf("%s stopped, but with exit code 0", x.name)
	}
	return x.tail(3), nil
}

// log returns what all processes of the node have written.
func (x *node) log() string {
	text, _ := os.ReadFile(x.logs) // it is missing before the first
	return string(text)
}

// tail is the end of a node's log.
func (x *node) tail(lines int) string {
	all := strings.Split(strings.TrimRight(x.log(), "\n"), "\n")
	return strings.Join(all[max(0, len(all)-lines):], "\n")
}

// troubles are the signs in a log that something went wrong that no scenario
// asks for.
var troubles = []string{"panic", "DATA RACE", "broken invariant", "a bug", "fatal error"}

// readOn looks for troubles in the whole lines that the log has got since the last look.
func (x *node) readOn() error {
	x.mu.Lock()
	defer x.mu.Unlock()
	f, err := os.Open(x.logs)
	if errors.Is(err, os.ErrNotExist) {
		return nil // it was never started
	}
	if err != nil {
		return err
	}
	defer f.Close()
	b, err := io.ReadAll(io.NewSectionReader(f, x.seen, math.MaxInt64-x.seen))
	if err != nil {
		return err
	}
	for _, s := range troubles {
		if i := strings.Index(string(b), s); i >= 0 {
			return fmt.Errorf("the log of %s speaks of %q: %.600s", x.name, s, b[i:])
		}
	}
	x.seen += int64(bytes.LastIndexByte(b, '\n') + 1)
	return nil
}

// await waits until ok.
func await(what string, max time.Duration, ok func() bool) error {
	if !testenv.Await(max, lookEvery, ok) {
		return fmt.Errorf("waited %v in vain until %s", max, what)
	}
	return nil
}
