//go:build zookeeper && linux

package zookeeper

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"veche/internal/dev/child"
	"veche/internal/dev/testenv"
	"veche/internal/local/zktest"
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
	if out, err := exec.Command("javac", "-J-XX:TieredStopAtLevel=1", "-Xlint:all,-path,-classfile", "-Werror", "-cp", zktest.ClassPath, "-d", dir, file).CombinedOutput(); err != nil {
		t.Fatalf("javac: %v\n%s", err, out)
	}
	return []string{"java", "-XX:TieredStopAtLevel=1", "-cp", dir + ":" + zktest.ClassPath, strings.TrimSuffix(filepath.Base(file), ".java")}
}

func command(words []string) *exec.Cmd { return exec.Command(words[0], words[1:]...) }

// ask sends a line to a client's program, and returns the answer.
func ask(p *child.Process, line string) string {
	p.Say(line)
	return p.Out.Await()
}
