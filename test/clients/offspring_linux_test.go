//go:build clients

package clients

import (
	"io"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"veche/internal/dev/child"
	"veche/internal/dev/testenv"
	"veche/internal/sys/pgroup"
)

func offspringEnv(t *testing.T) []string {
	return []string{"PYTHONPATH=" + absolute(t, pythonPackage+"/src"), "PYTHONDONTWRITEBYTECODE=1"}
}

// Goal: what a job starts in the ordinary ways dies with a master that dies in its term, whatever has become of the
// steward. That includes a fork server's worker in a second term, and processes with locks of their own. A program of
// an earlier term lives on, and so does one that has dropped its mark. All live on if the job leaves in time.
// Method: a job that hangs keeps the GIL, so the kernel's timer ends the process, and no thread of the package runs.
func TestPython_OffspringDiesWithTheMaster(t *testing.T) {
	t.Parallel()
	spared, doomed := []string{"earlier", "exempt"}, []string{"served", "session", "locked", "unlocked", "nested"}
	failSteward := func(sig syscall.Signal, job string) func(master) {
		return func(m master) {
			_, _ = io.WriteString(m.input, job+"\n")
			signalAll(sig, m.steward)
		}
	}
	for name, c := range map[string]struct {
		fault func(master)
		line  []string
		live  []string
	}{
		"application killed": {masterFaults["application killed"], []string{"programs were killed", "prlimit"}, spared},
		"steward killed":     {failSteward(syscall.SIGKILL, "hang"), []string{"were killed", "had died"}, spared},
		"steward frozen":     {failSteward(syscall.SIGSTOP, "hang"), []string{"were killed", "was paused"}, spared},
		"left in time": {func(m master) {
			failSteward(syscall.SIGKILL, "leave")(m)
			m.log.Await("left")
			signalAll(syscall.SIGKILL, m.pid)
		}, nil, slices.Concat(spared, doomed)},
	} {
		t.Run(name, func(t *testing.T) {
			s, w := startService(t), testenv.NewWorkers(t, t.TempDir())
			command := []string{python, absolute(t, "testdata/offspring.py"), "lead"}
			m := s.startMaster(t, w, offspringEnv(t), command, slices.Concat(spared, doomed))
			successor := s.queueSuccessor(t, w)
			c.fault(m)
			if successor.MustExit(0); c.line != nil {
				m.log.Await(c.line...)
			}
			w.Overlap(c.live...)
		})
	}
}

// Goal: the resource trackers of multiprocessing and joblib outlive a killed master, and remove its shared memory.
func TestPython_ACrashLeaksNoSharedMemory(t *testing.T) {
	t.Parallel()
	s := startService(t)
	for _, library := range []string{"multiprocessing", "joblib"} {
		t.Run(library, func(t *testing.T) { s.crashWithSharedMemory(t, library) })
	}
}

func (s service) crashWithSharedMemory(t *testing.T, library string) {
	cmd := exec.Command(python, "testdata/offspring.py", "share", library, s.endpoint)
	cmd.Env = slices.Concat(os.Environ(), offspringEnv(t), []string{"VECHE_PROGRAM=" + s.program})
	master := child.Start(t, cmd)
	segment, tracker := "/dev/shm/"+master.Out.Await(), 0
	t.Cleanup(func() { _ = os.Remove(segment) })
	if !testenv.Await(hang, 10*time.Millisecond, func() bool {
		tracker = descendant(cmd.Process.Pid, "resource_tracker")
		return tracker != 0 && pgroup.MarkOf(tracker) == 0
	}) {
		t.Fatal("the tracker keeps its mark")
	}
	if _, err := os.Stat(segment); err != nil || pgroup.MarkOf(cmd.Process.Pid) == 0 {
		t.Fatalf("the master has no mark, or no segment: %v", err)
	}
	master.Signal(syscall.SIGKILL)
	awaitGone(t, strconv.Itoa(tracker))
	if _, err := os.Stat(segment); err == nil {
		t.Error("the segment is left")
	}
}

// Goal: a steward warns once if /proc hides its application, and only then.
// Method: the application gives up root, and takes two locks.
func TestPython_WarnsOfHiddenForks(t *testing.T) {
	t.Parallel()
	s := startService(t)
	const application = `
import os, sys, veche
os.setgroups([]), os.setgid(65534), os.setuid(65534)
with veche.Steward(program="/tmp/veche", endpoints=sys.argv[1], ttl=600) as steward:
	for name in "ab":
		with steward.lead(name):
			pass`
	// The package and the program are copied to where that user may read them.
	const hide = `exec 3<"$1"; mount -t proc -o hidepid=$0 proc /proc && mount -t tmpfs none /tmp && umask 022 &&
cp -r --no-preserve=mode . /tmp/src && cd /tmp/src && cat <&3 >/tmp/veche && chmod 755 /tmp/veche && shift && exec "$@"`
	for hidepid, want := range map[string]int{"0": 0, "1": 1, "2": 1} {
		log := runIn(t, pythonPackage+"/src", nil, "unshare", "--mount", "sh", "-c", hide, hidepid, s.program,
			python, "-c", application, s.endpoint)
		if got := strings.Count(log, "(hidepid)"); got != want {
			t.Errorf("hidepid=%s: %d warnings, want %d:\n%s", hidepid, got, want, log)
		}
	}
}
