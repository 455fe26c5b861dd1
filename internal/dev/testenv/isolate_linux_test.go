//go:build system

package testenv

import (
	"errors"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// TestMain lets the test binary play one that starts the command after the word "run".
func TestMain(m *testing.M) {
	Isolate()
	if len(os.Args) > 2 && os.Args[1] == "run" {
		path, err := exec.LookPath(os.Args[2])
		must(err)
		must(unix.Exec(path, os.Args[2:], os.Environ()))
	}
	m.Run()
}

// awkwardly runs a command with signals ignored and blocked, a strict umask and foreign variables.
func awkwardly(command ...string) (string, error) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var before, blocked unix.Sigset_t
	blocked.Val[0] = 1<<(unix.SIGUSR1-1) | 1<<(unix.SIGCHLD-1)
	must(unix.PthreadSigmask(unix.SIG_BLOCK, &blocked, &before))
	defer func() { must(unix.PthreadSigmask(unix.SIG_SETMASK, &before, nil)) }()
	cmd := exec.Command("sh", append([]string{"-c", `trap '' HUP INT QUIT PIPE TERM TSTP; umask 077; exec "$@"`, "sh"}, command...)...)
	cmd.Env = append(slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, isolatedVariable) }),
		"VECHE_NAME=x", "ETCD_NAME=x", "LC_TIME=C", "TMPDIR=/a b", "VECHE_TEST_SEED=7", "no_proxy=", "NO_PROXY=example.test")
	out, err := cmd.Output()
	return string(out), err
}

// Goal: a process that a test starts inherits nothing from the test's caller, and the verdict gets
// through. Method: the process prints what it has inherited, without and with Isolate.
func TestIsolate_ChildrenInheritNothing(t *testing.T) {
	self, err := os.Executable()
	must(err)
	report := []string{"cat", "/proc/self/status", "/proc/self/environ"}
	plain, errPlain := awkwardly(report...)
	isolated, err := awkwardly(append([]string{self, "run"}, report...)...)
	if err = errors.Join(errPlain, err); err != nil {
		t.Fatal(err)
	}
	// The C library reserves the signals 32 and 33. make leaves them ignored, and no test uses them.
	for _, clean := range []string{"SigIgn:\t0000000[01][08]0000000", "SigBlk:\t0000000000000000", "Umask:\t0022", "NO_PROXY=localhost,"} {
		if has := regexp.MustCompile(clean).MatchString; has(plain) || !has(isolated) {
			t.Errorf("%q must be there only with Isolate", clean)
		}
	}
	for variable, kept := range map[string]bool{"VECHE_NAME=x": false, "ETCD_NAME=x": false, "LC_TIME=": false, "TMPDIR=/a b": false, "VECHE_TEST_SEED=7": true, "example.test": true} {
		if !strings.Contains(plain, variable) || strings.Contains(isolated, variable) != kept {
			t.Errorf("%q: want it kept: %v", variable, kept)
		}
	}
	var exit *exec.ExitError
	if _, err := awkwardly(self, "run", "sh", "-c", "exit 3"); !errors.As(err, &exit) || exit.ExitCode() != 3 {
		t.Errorf("got %v, want the exit code 3", err)
	}
}
