//go:build system || clients

package clients

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"veche/elect"
	"veche/internal/dev/child"
	"veche/internal/dev/testenv"
)

// master is an application whose job has started the workers, and which has started the worker
// "outsider" without binding it to the term.
type master struct {
	input        io.Writer
	pid, steward int
	log          *child.Lines // its standard error
}

// masterFaults are the ways in which a term ends.
var masterFaults = map[string]func(master){
	"resign":             func(m master) { _, _ = io.WriteString(m.input, "resign\n") },
	"crash":              func(m master) { _, _ = io.WriteString(m.input, "crash\n") },
	"exit at once":       func(m master) { _, _ = io.WriteString(m.input, "exit\n") },
	"application killed": func(m master) { signalAll(syscall.SIGKILL, m.pid) },
	"application frozen": func(m master) { signalAll(syscall.SIGSTOP, m.pid) },
	"steward killed":     func(m master) { signalAll(syscall.SIGKILL, m.steward) },
	"both frozen":        func(m master) { signalAll(syscall.SIGSTOP, m.pid, m.steward) },
	"both killed": func(m master) {
		signalAll(syscall.SIGSTOP, m.pid, m.steward)
		signalAll(syscall.SIGKILL, m.pid, m.steward)
	},
}

// killedByDefault has the faults at which the outsider of a master in Python or Go ends too, and the line that says so.
var killedByDefault = map[string]string{
	"application killed": "programs were killed, since their application has ended",
	"application frozen": "the application was killed",
	"steward killed":     "ending this process and its programs",
}

func signalAll(sig syscall.Signal, pids ...int) {
	for _, pid := range pids {
		_ = syscall.Kill(pid, sig) // if it fails, there is no successor
	}
}

func children(pid int) (all []string) {
	lists, _ := filepath.Glob("/proc/" + strconv.Itoa(pid) + "/task/*/children") // the pattern is valid
	for _, list := range lists {
		ids, _ := os.ReadFile(list) // the thread may have ended
		all = append(all, strings.Fields(string(ids))...)
	}
	return all
}

// descendant returns the nearest process below another whose command line contains a text, or 0.
func descendant(pid int, text string) int {
	for below := children(pid); len(below) > 0; below = below[1:] {
		id := below[0]
		child, _ := strconv.Atoi(id)
		if line, _ := os.ReadFile("/proc/" + id + "/cmdline"); strings.Contains(string(line), text) {
			return child
		}
		below = append(below, children(child)...)
	}
	return 0
}

// endPrograms ends the term of a master in each way, and expects that only the outsider runs beside the
// successor. The master gets the endpoint as its last argument, and has further workers of the given names.
// At the faults in kills, the outsider must have ended too.
func endPrograms(
	t *testing.T, faults map[string]func(master), kills map[string]string, env, workers []string, command ...string,
) {
	var all overlapping
	defer all.Wait()
	for name, fault := range faults {
		all.run(t, name, func(t *testing.T, next func()) {
			s, w := startService(t), testenv.NewWorkers(t, t.TempDir())
			m := s.startMaster(t, w, env, command, append([]string{"outsider"}, workers...))
			successor := s.queueSuccessor(t, w) // first, since the master may campaign again
			next()
			fault(m)
			successor.MustExit(0)
			if name == "both killed" {
				m.log.Await("(veche elect) has died, so all programs of the term", `"job"`)
			}
			if line, killed := kills[name]; killed {
				w.Overlap()
				// If the kernel's timer beats Python's thread, the sweeper kills, and knows no election.
				got := m.log.Await("job", "verdue")
				for !child.HasAll(got, line, "election") && !child.HasAll(got, "were killed", "had died") {
					got = m.log.Await("job", "verdue")
				}
			} else {
				w.Overlap("outsider")
			}
		})
	}
}

// queueSuccessor returns the next master of the election job, once it waits.
func (s service) queueSuccessor(t *testing.T, w testenv.Workers) *child.Process {
	cmd := exec.Command(s.program, "elect", "job", "--endpoints", s.endpoint, "--ttl=10m",
		"--", "sh", "-c", testenv.Successor)
	cmd.Dir = w.Dir
	successor := child.Start(t, cmd)
	awaitState(t, s.start(t, elect.Config{}).Observe(bounded(t), "job"),
		func(queue []elect.Member) bool { return len(queue) == 2 })
	return successor
}

func (s service) startMaster(t *testing.T, w testenv.Workers, env, command, workers []string) master {
	const parent = `exec 3<&0; "$@" <&3 3<&- & echo master=$!; exec sleep 600` // it leaves a dead master as a zombie
	cmd := exec.Command("sh", slices.Concat([]string{"-c", parent, "sh"}, command, []string{s.endpoint})...)
	cmd.Dir, cmd.Env = w.Dir, append(append(os.Environ(), env...), "VECHE_PROGRAM="+s.program)
	p := child.Start(t, cmd)
	_, id, _ := strings.Cut(p.Out.Await("master="), "master=")
	pid, err := strconv.Atoi(id)
	must(t, err)
	t.Cleanup(func() {
		signalAll(syscall.SIGKILL, pid)
		awaitGone(t, id)
	})
	w.Await(workers...)
	m := master{p.In, pid, descendant(pid, "--stdio"), p.Log}
	if m.steward == 0 {
		t.Fatal("the master has no steward")
	}
	var size, resident int
	sizes, _ := os.ReadFile(fmt.Sprintf("/proc/%d/statm", m.pid)) // without it, the scan fails
	if _, err := fmt.Sscan(string(sizes), &size, &resident); err != nil || resident*os.Getpagesize() < masterMiB()<<20 {
		t.Fatalf("the master has only %d pages: %v", resident, err)
	}
	return m
}

// The programs that a job starts with Term.Start end with its term.
func TestGo_ProgramsEndWithTheTerm(t *testing.T) {
	t.Parallel()
	self, err := os.Executable()
	must(t, err)
	endPrograms(t, masterFaults, killedByDefault, nil, []string{"orphan"}, self, "master")
}

// holdPrograms stops the steward before a job starts a program. That program writes down its limits first.
func holdPrograms(t *testing.T, env []string, puppet ...string) {
	begin := func(t *testing.T) (c *container, held string, limits func() string) {
		dir := t.TempDir()
		script := `#!/bin/sh\nwhile read -r line; do echo "$line"; done </proc/$$/limits >"$0.limits"; kill -STOP $$`
		must(t, exec.Command("sh", "-c", `printf "$1" >"$0" && chmod +x "$0"`, dir+"/sleep", script).Run())
		c = startContainer(t, time.Hour, append([]string{"PATH=" + dir + ":" + os.Getenv("PATH")}, env...), puppet)
		steward := c.steward()
		signalAll(syscall.SIGSTOP, steward)
		t.Cleanup(func() { signalAll(syscall.SIGCONT, steward) })
		c.write("run job")
		c.await("the new process", func() bool {
			held = strings.Join(slices.DeleteFunc(children(c.pid), func(id string) bool { return id == strconv.Itoa(steward) }), " ")
			return runs(held)
		})
		return c, held, func() string {
			text, _ := os.ReadFile(dir + "/sleep.limits") // it exists once the program has run
			return string(text)
		}
	}
	t.Run("both killed before the mark", func(t *testing.T) {
		c, held, limits := begin(t)
		c.kill()
		if c.await("the end of the process", func() bool { return !runs(held) || limits() != "" }); limits() != "" {
			t.Error("the program has run")
		}
	})
	t.Run("both killed at the first step", func(t *testing.T) {
		c, held, limits := begin(t)
		signalAll(syscall.SIGCONT, c.steward())
		c.await("the first step", func() bool { return strings.Contains(limits(), "file locks") })
		c.kill()
		if !regexp.MustCompile(`file locks +\d{19}`).MatchString(limits()) {
			t.Errorf("the program has begun without a mark:\n%s", limits())
		}
		c.server.MustLog("proves nothing")
		c.await("the end of the program", func() bool { return !runs(held) })
	})
}

// Goal: a program runs only once it is marked, the watchdog runs, and the life lanes are disarmed.
func TestGo_MarksAProgramBeforeItRuns(t *testing.T) {
	t.Parallel()
	self, err := os.Executable()
	must(t, err)
	holdPrograms(t, nil, self, "puppet")
}
