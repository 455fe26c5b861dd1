//go:build zookeeper && linux

package zookeeper

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testenv"
)

// debianPython is the interpreter that sees Debian's packages.
const debianPython = "/usr/bin/python3"

// contained precedes a command whose processes all end when it is killed.
var contained = []string{"unshare", "--ipc", "--pid", "--kill-child", "--mount-proc", "sh", "-c", `"$@"; exit`, "sh"}

// inOwnNetwork reports whether the test runs in a network namespace that has only loopback. Otherwise it runs the test again in one.
func inOwnNetwork(t *testing.T) bool {
	const mark = "IN_OWN_NETWORK"
	if os.Getenv(mark) != "" {
		testenv.Check(t, exec.Command("ip", "link", "set", "lo", "up").Run())
		return true
	}
	args := slices.Concat([]string{"--net"}, contained[1:], []string{must(os.Executable()), "-test.run=^" + t.Name() + "$", "-test.v"})
	flag.Visit(func(f *flag.Flag) {
		if !strings.HasPrefix(f.Name, "test.") {
			args = append(args, fmt.Sprintf("-%s=%s", f.Name, f.Value))
		}
	})
	cmd := exec.CommandContext(t.Context(), contained[0], args...)
	cmd.Env = append(os.Environ(), mark+"=1", "VECHE_PROGRAMS="+filepath.Dir(testenv.Veche(t))) // a build could need the network
	cmd.Stdout, cmd.Stderr = t.Output(), t.Output()
	if err := cmd.Run(); err != nil {
		t.Errorf("the test in its namespace, which needs root: %v", err)
	}
	return false
}

// compileJava compiles a file without a warning, and returns the command that runs its class.
func compileJava(t *testing.T, file string) []string {
	t.Helper()
	dir := t.TempDir()
	// Debian's jars name other jars and annotations that are not installed.
	if out, err := exec.Command("javac", "-J-XX:TieredStopAtLevel=1", "-Xlint:all,-path,-classfile", "-Werror", "-cp", classPath, "-d", dir, file).CombinedOutput(); err != nil {
		t.Fatalf("javac: %v\n%s", err, out)
	}
	return []string{"java", "-XX:TieredStopAtLevel=1", "-cp", dir + ":" + classPath, strings.TrimSuffix(filepath.Base(file), ".java")}
}

// A dialog is a client's program, which reads and prints lines.
type dialog struct {
	t     *testing.T
	in    io.Writer
	out   *os.File
	lines *bufio.Reader
	kill  func()
}

func startDialog(t *testing.T, words ...string) *dialog {
	t.Helper()
	out, theirs, err := os.Pipe()
	testenv.Check(t, err)
	ctx, kill := context.WithCancel(t.Context())
	cmd := exec.CommandContext(ctx, words[0], words[1:]...)
	cmd.Stdout, cmd.Stderr = theirs, t.Output()
	d := &dialog{t, must(cmd.StdinPipe()), out, bufio.NewReader(out), kill}
	testenv.Check(t, cmd.Start())
	_ = theirs.Close()
	t.Cleanup(func() { _, _ = cmd.Wait(), out.Close() }) // it was killed
	return d
}

// next returns the program's next line.
func (d *dialog) next() string {
	d.t.Helper()
	testenv.Check(d.t, d.out.SetReadDeadline(time.Now().Add(hang)))
	line, err := d.lines.ReadString('\n')
	testenv.Check(d.t, err)
	return strings.TrimSuffix(line, "\n")
}

// ask sends a line, and returns the answer.
func (d *dialog) ask(words ...any) string {
	d.t.Helper()
	_, err := fmt.Fprintln(d.in, words...)
	testenv.Check(d.t, err)
	return d.next()
}

// awaitClient ends the test unless a client's program reaches a state.
func awaitClient(t *testing.T, what string, reached func() bool) {
	t.Helper()
	if !testenv.Await(hang, 50*time.Millisecond, reached) {
		t.Fatalf("waited in vain for %s", what)
	}
}
