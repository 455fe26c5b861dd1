//go:build clients

package clients

import (
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"veche/internal/dev/testenv"
)

const (
	python        = "/usr/bin/python3" // Debian's, which has pip, venv and setuptools
	pythonPackage = "../../clients/python"
)

var pythonEnv = []string{"PYTHONPATH=" + pythonPackage + "/src", "PYTHONDONTWRITEBYTECODE=1"}

func absolute(t *testing.T, path string) string {
	path, err := filepath.Abs(path)
	must(t, err)
	return path
}

// The Python package passes the transcripts with threads.
func TestPython_Transcripts(t *testing.T) {
	t.Parallel()
	playTranscripts(t, pythonEnv, python, pythonPackage+"/tests/puppet.py")
}

// It also passes them with asyncio.
func TestPython_TranscriptsInTasks(t *testing.T) {
	t.Parallel()
	playTranscripts(t, pythonEnv, python, pythonPackage+"/tests/puppet.py", "--async")
}

// Its locks say that they are locks.
func TestPython_LocksSaySo(t *testing.T) {
	t.Parallel()
	playFiles(t, []string{"testdata/locks.txt"}, pythonEnv, python, pythonPackage+"/tests/puppet.py")
}

// The package installs from a git URL into a project outside the checkout, and works there with real
// stewards: its own tests, its README, the recipes and the example of fencing.
func TestPython_Installed(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	t.Run("own tests", func(t *testing.T) {
		tests, err := filepath.Abs(pythonPackage + "/tests/test_steward.py")
		must(t, err)
		p.run(t, `test -f venv/lib/python3*/site-packages/veche/py.typed`)
		t.Log(p.run(t, `ENDPOINT="$2" PEER="$3" timeout 5m python3 -W error "$1"`, tests, p.endpoint, testenv.FreeAddr(t)))
	})
	t.Run("interrupts", func(t *testing.T) {
		tests, err := filepath.Abs(pythonPackage + "/tests/test_interrupts.py")
		must(t, err)
		t.Log(p.run(t, `ENDPOINT="$2" timeout 5m python3 "$1"`, tests, p.endpoint))
	})
	for _, file := range []string{
		"test_locks.py", "test_local.py", "test_fork.py", "test_popen.py", "test_jobs.py", "test_log.py",
		"test_gevent.py", "test_uwsgi.py", "test_overdue.py", "test_threads.py", "test_pools.py",
	} {
		t.Run(file, func(t *testing.T) {
			tests, err := filepath.Abs(pythonPackage + "/tests/" + file)
			must(t, err)
			p.run(t, `ENDPOINT="$2" PEER="$3" CLIENT="$4" timeout 5m python3 "$1"`, tests, p.endpoint, testenv.FreeAddr(t), testenv.FreeAddr(t))
		})
	}
	t.Run("unit test of the README", func(t *testing.T) {
		code := p.blocks(t, pythonPackage+"/README.md#testing", 1)[0]
		p.run(t, `mkdir unit && cd unit && printf %s "$1" >test_job.py && timeout 5m python3 -m unittest 2>log && grep "Ran 1 test" log || { cat log; false; }`, code)
	})
	t.Run("README", func(t *testing.T) {
		code := p.blocks(t, pythonPackage+"/README.md#a-first-program", 1)[0]
		first := p.startPython(t, code)
		old, _ := strconv.Atoi(first.await(`master with token (\d+)`))
		second := p.startPython(t, code)
		first.process.Signal(syscall.SIGKILL)
		if next, _ := strconv.Atoi(second.await(`master with token (\d+)`)); next <= old {
			t.Errorf("the token %d follows %d", next, old)
		}
	})
	t.Run("recipes", p.recipes)
	t.Run("fencing", p.fencing)
}
