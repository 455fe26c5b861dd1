//go:build clients

package clients

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"veche/internal/dev/testenv"
)

const (
	// withoutKill runs a command that may signal only the processes of its own user.
	withoutKill = "setpriv --bounding-set=-kill "
	// asNobody runs a command as another user.
	asNobody = "setpriv --reuid=65534 "
)

// startScript runs a shell script. Its arguments are the command line of veche elect, without what to run.
func startScript(t *testing.T, prefix []string, ttl, script string) *container {
	c := &container{service: startService(t), dir: t.TempDir()}
	command := slices.Concat(prefix, []string{"sh", "-c", "exec 2>log 3<&0; " + script, "sh", c.program, "elect", "--endpoints", c.endpoint, "--ttl", ttl})
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Dir = c.dir
	c.run(t, cmd)
	return c
}

func (c *container) awaitSteward(text string) {
	c.t.Helper()
	c.await(text, func() bool { return strings.Contains(c.stewardLog(), text) })
}

// Goal: a steward that cannot kill its application says so at the start, serves it, and logs no kill.
// Method: a shell is the application, and does not end itself.
func TestOverdue_AStewardThatCannotKillWarns(t *testing.T) {
	t.Parallel()
	var all overlapping
	defer all.Wait()
	for why, way := range map[string]struct {
		prefix []string
		script string
	}{
		"process 1":     {asProcess1, `"$@" --stdio --kill-overdue <&3 & sh -c 'kill -9 1' && echo pid is $$; wait`},
		"not permitted": {nil, withoutKill + `"$@" --stdio --kill-overdue <&3 & exec ` + asNobody + `sh -c 'echo pid is $$; exec sleep 600'`},
	} {
		all.run(t, why, func(t *testing.T, started func()) {
			c := startScript(t, way.prefix, "4s", way.script)
			c.write("hello 1 " + c.next("pid", "is")[2] + "\ncampaign job")
			c.next("elected", "job")
			c.write("ask 1")
			started()
			c.awaitSteward("term ended")
			log := c.stewardLog()
			if atStart, _, _ := strings.Cut(log, "msg=elected"); !strings.Contains(atStart, why) ||
				!strings.Contains(log, "cannot be killed") || strings.Contains(log, "was killed") || !runs(strconv.Itoa(c.pid)) {
				t.Errorf("the steward wrote:\n%s", log)
			}
		})
	}
}

// Goal: a steward in other namespaces than its application says at the start what it cannot do.
func TestGuards_WarnInAnotherNamespace(t *testing.T) {
	t.Parallel()
	for wrapper, warning := range map[string]string{
		strings.Join(asProcess1, " "):   "cannot find the application's processes",
		"unshare --map-root-user --net": "marked only after their start",
	} {
		c := startScript(t, nil, "1h", "VECHE_BIND=1 "+wrapper+` "$@" --stdio; true`)
		c.write(fmt.Sprint("hello 1 ", c.pid))
		c.next("hello")
		c.awaitSteward(warning)
	}
}

// Goal: a term is not released while a process of its job refuses the kill. Method: that process is another user's.
func TestGuards_ARefusedKillDelaysTheRelease(t *testing.T) {
	t.Parallel()
	const foreign = asNobody + `setsid sh -c 'echo pid is $$; exec sleep 600' &`
	for name, script := range map[string]string{
		"command": `exec ` + withoutKill + `"$@" job --contain=mark -- sh -c "` + strings.ReplaceAll(foreign, "$", `\$`) + ` read line"`,
		"program": withoutKill + `"$@" --stdio <&3 & until [ -e go ]; do sleep 0.01; done; ` + foreign + ` wait`,
	} {
		t.Run(name, func(t *testing.T) {
			c, token := startScript(t, nil, "1h", script), ""
			if name == "program" {
				c.write(fmt.Sprint("hello 1 ", c.pid, "\ncampaign job"))
				token = c.next("elected", "job")[2]
				must(t, os.WriteFile(filepath.Join(c.dir, "go"), nil, 0o600))
			}
			pid, err := strconv.Atoi(c.next("pid", "is")[2])
			must(t, err)
			process, err := os.FindProcess(pid)
			must(t, err)
			defer func() { _ = process.Kill() }()                                    // it has ended, unless the test has failed
			c.write(fmt.Sprintf("program job %s %d %%\ndone job %[1]s", token, pid)) // any line ends the command
			c.awaitSteward("release waits")
			successor := func(wait time.Duration) error {
				return exec.Command(c.program, "elect", "job", "--endpoints", c.endpoint, "--wait", wait.String(), "--", "true").Run()
			}
			if successor(0) == nil || strings.Contains(c.stewardLog(), "term ended") {
				t.Fatal("the term was released")
			}
			c.to.Close()
			must(t, process.Kill())
			must(t, successor(hang))
		})
	}
}

// Goal: the kernel's timer ends the command of a stopped steward although veche elect is process 1.
func TestGuards_ACommandBelowProcess1(t *testing.T) {
	t.Parallel()
	w := testenv.NewWorkers(t, t.TempDir())
	c := startScript(t, append([]string{"env", "WORKERS=" + w.Dir}, asProcess1...), "4s", `cd "$WORKERS"; exec "$@" job --contain=mark -- sh workers`)
	w.Await()
	front := descendant(c.pid, "elect")
	signalAll(syscall.SIGSTOP, front, descendant(front, "elect"))
	runIn(t, w.Dir, nil, c.program, "elect", "job", "--endpoints", c.endpoint, "--", "sh", "-c", testenv.Successor)
	w.Overlap()
}

// Goal: a cgroup kills a process that neither a signal nor a search for the mark would reach. Method: it is another user's.
func TestGuards_ACgroupKillsAnyUser(t *testing.T) {
	t.Parallel()
	c := startScript(t, nil, "1h", withoutKill+`"$@" job --contain=cgroup -- sh -c "`+asNobody+`setsid sh -c 'echo pid is \$\$; exec sleep 600' & read line"`)
	if c.awaitSteward("cgroup"); strings.Contains(c.stewardLog(), "cannot work") {
		t.Log("this machine gives no cgroup:", c.stewardLog())
		return
	}
	pid := c.next("pid", "is")[2]
	if !runs(pid) {
		t.Fatal("the process has ended by itself")
	}
	c.write("end")
	if c.awaitSteward("term ended"); runs(pid) {
		t.Errorf("the process has outlived its term:\n%s", c.stewardLog())
	}
}

// Goal: what the guarantees expect of Linux also holds without privileges, and for process 1. Method: the tests
// of other packages that ask the kernel run again in those conditions. Their programs are where any user can run them.
func TestGuards_HoldUnprivilegedAndAsProcess1(t *testing.T) {
	t.Parallel()
	dir, err := os.MkdirTemp("/tmp", "guards")
	must(t, err)
	defer os.RemoveAll(dir)
	runIn(t, ".", nil, "go", "test", "-c", "-vet=off", "-tags=system", "-o", dir, "veche/test/library", "veche/transport", "veche/internal/sys/process", "veche/internal/sys/pgroup", "veche/test/elect")
	self, err := os.Executable()
	must(t, err)
	here := filepath.Join(dir, "test", "clients")
	runIn(t, ".", nil, "sh", "-c", `mkdir -p "$2" && cp -R testdata "$2" && cp -R ../../clients "$3" && cd "$3" && cp "$0" clients.test && cp "$1" veche && chmod -R a+rX .`,
		self, testenv.Veche(t), here, dir)

	unprivileged := strings.Fields(asNobody + "--regid=65534 --clear-groups")
	withCapabilities := slices.Concat(unprivileged, []string{"--inh-caps=+setuid,+setgid,+kill", "--ambient-caps=+setuid,+setgid,+kill"})
	namespaceRoot := slices.Concat(unprivileged, []string{"unshare", "--map-root-user"})
	process1 := slices.Concat(unprivileged, asProcess1)
	large := slices.Concat(unprivileged, []string{"env", "HOME=/tmp", "MASTER_MIB=256"})
	for _, c := range []struct {
		name    string
		prefix  []string
		command string
		passed  string // the beginnings of tests' names, one for each alternative of the pattern
		says    string
	}{
		{"lanes of members", unprivileged, "transport.test -test.run=^Test(Life_TheDead|Tie_Kills|Direct_WhatProves)", "Life_TheDead Tie_Kills Direct_WhatProves", ""},
		{"lanes of stewards", unprivileged, "clients.test -test.run=^TestGo_HoldsTheLanes/(both_killed$|steward_killed)", "Go_HoldsTheLanes/both Go_HoldsTheLanes/steward", ""},
		{"lanes and marks of Python", unprivileged, "clients.test -test.run=^TestPython_(HoldsTheLanes|MarksAProgram)/^both_killed", "Python_HoldsTheLanes/both Python_MarksAProgramBeforeItRuns/both", ""},
		{"large applications", large, "clients.test -test.run=^Test(Go|Python|Erlang)_ProgramsEnd/killed",
			"Go_ProgramsEndWithTheTerm/both_killed Python_ProgramsEndWithTheTerm/both_killed Erlang_ProgramsEndWithTheTerm/both_killed", ""},
		{"processes", unprivileged, "process.test", "Deadline_Kills", ""},
		{"programs", unprivileged, "pgroup.test", "Groups_Hold", ""},
		{"commands", unprivileged, "elect.test -test.run=^TestContain_NoWorker/(every_veche_killed|all_stopped),_auto",
			"Contain_NoWorkerRunsBesideTheSuccessor/every Contain_NoWorkerRunsBesideTheSuccessor/all", ""},
		{"ties with capabilities", withCapabilities, "pgroup.test -test.run=^TestTie_", "Tie_", "it runs as another user"},
		{"lanes of process 1", namespaceRoot, "transport.test -test.run=^TestLife_TheDead -child-as-process-1", "Life_TheDead", ""},
		{"leader as process 1", namespaceRoot, "library.test -test.run=^TestTermStart_ProgramDies -death-as-process-1", "TermStart_ProgramDies", ""},
		{"marks of process 1", process1, "process.test -test.run=^Test(Enclosure|Programs)_", "Enclosure_Sweeps Programs_", ""},
		{"programs of process 1", process1, "pgroup.test -test.run=^Test(Groups_Hold|Tie_)", "Groups_Hold Tie_", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			env := append(os.Environ(), "TMPDIR=/tmp", "VECHE_PROGRAMS="+dir)
			out := runIn(t, here, env, slices.Concat(c.prefix, strings.Fields(dir+"/"+c.command+" -test.v"))...)
			if wantPassed(t, out, strings.Fields(c.passed)...); !strings.Contains(out, c.says) {
				t.Errorf("want %q in:\n%s", c.says, out)
			}
		})
	}
}

// wantPassed fails unless the output of go test -v shows a passed test for each beginning of a name, given without "Test".
func wantPassed(t *testing.T, out string, names ...string) {
	t.Helper()
	for _, name := range names {
		if !strings.Contains(out, "--- PASS: Test"+name) {
			t.Errorf("no Test%s has passed:\n%s", name, out)
		}
	}
}
