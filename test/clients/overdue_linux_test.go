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

	"veche/internal/dev/beam"
	"veche/internal/dev/child"
	"veche/internal/dev/pgserver"
	"veche/internal/dev/testenv"
)

// asProcess1 runs a command as process 1, without privileges outside its namespaces.
var asProcess1 = []string{"unshare", "--map-root-user", "--pid", "--mount-proc", "--kill-child"}

// killOverdue sets the flag in each puppet.
var killOverdue = []string{settingsVariable + `={"args": ["--kill-overdue"]}`, `ERL_FLAGS=-veche args '["--kill-overdue"]'`}

// stickKeeper suspends the keeper of the election job, so that its job outlasts the term, and prints "stuck".
const stickKeeper = `spawn(fun Wait() ->
	case veche_registry:lookup(<<"job">>) of
		{_, Keeper, Job} when is_pid(Job) -> sys:suspend(Keeper), port_command(veche_puppet, "stuck\n");
		_ -> timer:sleep(10), Wait()
	end
end)`

// allPuppets returns the puppet of each language.
func allPuppets(t *testing.T) map[string]puppetProgram {
	must(t, beam.Installed())
	self, err := os.Executable()
	must(t, err)
	others := packages("../../clients").puppets(t)
	return map[string]puppetProgram{"Go": {nil, []string{self, "puppet"}}, "Python": others[0], "Erlang": others[1]}
}

// Goal: with --kill-overdue, a package ends its process where the steward cannot, and only while a job is overdue.
func TestOverdue_APackageEndsItsOwnProcess(t *testing.T) {
	t.Parallel()
	var all overlapping
	defer all.Wait()
	killSteward := func(c *container) { signalAll(syscall.SIGKILL, c.steward()) }
	freeze := func(c *container) { signalAll(syscall.SIGSTOP, descendant(c.pid, "")) }
	for language, p := range allPuppets(t) {
		env := slices.Concat(p.env, killOverdue)
		for name, way := range map[string]struct {
			prefix []string
			fault  func(*container)
		}{"dead steward": {nil, killSteward}, "process 1, dead steward": {asProcess1, killSteward}, "process 1, frozen": {asProcess1, freeze}} {
			all.run(t, language+"/"+name, func(t *testing.T, started func()) {
				command := slices.Concat(way.prefix, p.command)
				if language == "Erlang" {
					command = slices.Insert(command, slices.Index(command, "-s"), "-eval", stickKeeper)
				}
				c := startContainer(t, 4*time.Second, env, command)
				if language == "Erlang" {
					c.next("stuck")
				}
				way.fault(c)
				started()
				c.await("the application's end", func() bool { return !runs(strconv.Itoa(c.pid)) })
				if !strings.Contains(name, "frozen") {
					c.process.Log.Await("veche: ending this", "has outlasted the term 2 of the election", "job", "verdue")
				}
				if log := c.process.Log.String(); language != "Erlang" && !strings.Contains(name, "frozen") &&
					(!strings.Contains(log, "after its steward had ended") || strings.Contains(log, "TTL")) {
					t.Errorf("the advice does not fit:\n%s", log)
				}
				if log := c.stewardLog(); strings.Contains(log, "beside the next master") {
					t.Errorf("the steward has not waited for that:\n%s", log)
				}
			})
		}
		all.run(t, language+"/in time", func(t *testing.T, started func()) {
			play := newPlayer(t, env, p.command)
			play.steps("begin $hour 100", "call lead job", "recv campaign job", "send elected job 7", "recv ask $a", "send valid $a 3000",
				"event started job 7", "send stop job 7 unfit", "event ended job 7", "call finish job", "released job 7")
			started()
			play.steps("wait 3500", "quiet")
		})
	}
}

// Goal: Python as process 1 ends before the next master starts, although no thread or greenlet of the package can run.
func TestOverdue_PythonNeedsNoGIL(t *testing.T) {
	t.Parallel()
	var all overlapping
	defer all.Wait()
	for name, code := range map[string][2]string{
		"C call": {"import ctypes", "ctypes.PyDLL(None).sleep(600)"},
		"gevent": {"from time import sleep; from gevent import monkey; monkey.patch_all()", "sleep(600)"},
	} {
		all.run(t, name, func(t *testing.T, started func()) {
			s := startService(t)
			cmd := exec.Command(asProcess1[0], slices.Concat(asProcess1[1:], []string{python, "-uc", code[0] + `
import sys, veche
with veche.Steward(program=sys.argv[1], endpoints=sys.argv[2], ttl=4, kill_overdue=True) as steward, steward.lead("job"):
	print("started")
	` + code[1], s.program, s.endpoint})...)
			cmd.Env = append(os.Environ(), pythonEnv...)
			application := child.Start(t, cmd)
			application.Out.Expect("started")
			pid := descendant(cmd.Process.Pid, "")
			started()
			maps := runIn(t, ".", nil, s.program, "elect", "job", "--endpoints", s.endpoint, "--log-level=error", "--",
				"sh", "-c", "cat /proc/$0/maps; true", strconv.Itoa(pid))
			if strings.Contains(maps, "[stack]") {
				t.Fatal("the application runs beside the next master")
			}
			application.MustExit(75)
		})
	}
}

// Goal: by default, the long step of a master that is cut off ends before the next master starts, and standard error
// says why. That includes a program of the step. Method: the server is stopped until the master has died.
func TestOverdue_EndsALongStepByDefault(t *testing.T) {
	t.Parallel()
	var all overlapping
	defer all.Wait()
	self, err := os.Executable()
	must(t, err)
	env := []string{"PYTHONPATH=" + absolute(t, pythonPackage+"/src"), "PYTHONDONTWRITEBYTECODE=1"}
	for language, command := range map[string][]string{
		"Go": {self, "master"}, "Python": {python, absolute(t, "testdata/master.py")},
	} {
		all.run(t, language, func(t *testing.T, started func()) {
			s, w := startService(t), testenv.NewWorkers(t, t.TempDir())
			m := s.startMaster(t, w, env, command, []string{"outsider"})
			started()
			s.server.Pause()
			m.log.Await("the application was killed", "election=job token=2", "kill_overdue=False", "Config.Overdue")
			m.log.Await("programs were killed, since their application has ended")
			s.server.Resume()
			runIn(t, w.Dir, nil, s.program, "elect", "job", "--endpoints", s.endpoint, "--", "sh", "-c", testenv.Successor)
			if w.Overlap(); runs(strconv.Itoa(m.pid)) {
				t.Error("the application runs beside the next master")
			}
		})
	}
}

// Goal: Python's log and standard error name the cause of a kill, and advise what fits it. The log needs no steward.
func TestOverdue_PythonNamesTheCause(t *testing.T) {
	t.Parallel()
	var all overlapping
	defer all.Wait()
	for name, c := range map[string]struct{ fault, cause, remedy string }{
		"close":  {`with contextlib.suppress(TimeoutError): steward.close(0)`, "close had run out of time", "give close"},
		"yield":  {`with veche.Steward(**place).lead("job", priority=2): pass`, "yield", "raise yield_grace"},
		"outage": {`os.kill(int(sys.argv[3]), signal.SIGSTOP)`, "its lease could not be renewed", "term.remaining()"},
	} {
		all.run(t, name, func(t *testing.T, started func()) {
			s := startService(t)
			cmd := exec.Command(python, "-uc", `
import contextlib, logging, os, signal, sys, threading, time, veche
logging.basicConfig(stream=sys.stdout)
place, begun = dict(program=sys.argv[1], endpoints=sys.argv[2], ttl=20), threading.Event()
steward = veche.Steward(**place, yield_grace=0.1, grace=5)
def job():
	with steward.lead("job", priority=1):
		begun.set()
		time.sleep(600)
threading.Thread(target=job).start()
begun.wait()
`+c.fault, s.program, s.endpoint, strconv.Itoa(s.server.Process().Process.Pid))
			cmd.Env = append(os.Environ(), pythonEnv...)
			application := child.Start(t, cmd)
			started()
			application.Out.Await("ERROR:veche:this process is about to be killed", "'job'", c.cause, c.remedy)
			application.Log.Await("has outlasted", c.cause)
			application.MustExit(-1)
			s.server.Resume()
		})
	}
}

// Goal: the line that explains a kill reaches the user of pytest, which has redirected standard error twice.
func TestOverdue_IsExplainedUnderPytest(t *testing.T) {
	t.Parallel()
	var all overlapping
	defer all.Wait()
	for name, c := range map[string]struct{ fault, line string }{
		"by the steward": {`steward.depose("job")`, "the application was killed"},
		"by the package": {`steward._state.link.process.kill()`, "veche: ending this process"},
	} {
		all.run(t, name, func(t *testing.T, started func()) {
			s, file := startService(t), filepath.Join(t.TempDir(), "test_job.py")
			must(t, os.WriteFile(file, fmt.Appendf(nil, `import time, veche
def test_job(capfd):
	with veche.Steward(program=%q, endpoints=%q, ttl=4) as steward, steward.lead("job"):
		%s
		time.sleep(600)
`, s.program, s.endpoint, c.fault), 0o600))
			cmd := exec.Command(python, "-m", "pytest", "-p", "no:cacheprovider", file)
			cmd.Env = append(os.Environ(), pythonEnv...)
			pytest := child.Start(t, cmd)
			started()
			pytest.Log.Await(c.line, "job", "kill_overdue=False")
			pytest.MustExit(-1)
		})
	}
}

// Goal: a write that gets no answer does not make its job overdue. Method: the store is down.
// A write that meets the broken connection fails at once, and is repeated.
func TestOverdue_PythonGivesUpAWriteInTime(t *testing.T) {
	t.Parallel()
	db, program := pgserver.For(t), testenv.Veche(t)
	cmd := exec.Command(python, "-uc", `
import sys, veche
with veche.Steward(program=sys.argv[1], store=sys.argv[2], ttl=8) as steward:
	with steward.lead("job") as term:
		input("started\n")
		while term.valid():
			try:
				term.put("key", "value")
			except veche.OutcomeUnknown as error:
				print(error)
	input()
`, program, db.URL())
	cmd.Env = append(os.Environ(), pythonEnv...)
	application := child.Start(t, cmd)
	application.Out.Expect("started")
	must(t, db.Stop())
	application.Say("")
	application.Out.Await("the term has ended before")
	must(t, db.Start())
	runIn(t, ".", nil, program, "elect", "job", "--store", db.URL(), "--", "true") // so the promise has run out
	application.Say("")
	application.MustExit(0)
}
