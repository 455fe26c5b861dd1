//go:build clients

package clients

import (
	"os"
	"path/filepath"
	"testing"

	"veche/internal/dev/beam"
	"veche/internal/dev/testenv"
)

// The programs that a job starts with Term.popen end with its term.
func TestPython_ProgramsEndWithTheTerm(t *testing.T) {
	t.Parallel()
	env := []string{"PYTHONPATH=" + absolute(t, pythonPackage+"/src"), "PYTHONDONTWRITEBYTECODE=1"}
	endPrograms(t, masterFaults, killedByDefault, env, []string{"orphan"}, python, absolute(t, "testdata/master.py"))
}

// Goal: that of TestGo_MarksAProgramBeforeItRuns.
func TestPython_MarksAProgramBeforeItRuns(t *testing.T) {
	t.Parallel()
	holdPrograms(t, pythonEnv, python, pythonPackage+"/tests/puppet.py")
}

// The programs that a child starts end with its term, also those whose port is closed. So do the tasks
// of the README's supervisor within the child, and not those of another.
func TestErlang_ProgramsEndWithTheTerm(t *testing.T) {
	t.Parallel()
	must(t, beam.Installed())
	ebin := t.TempDir()
	must(t, beam.Compile(ebin, erlangApp, absolute(t, "testdata/master.erl")))
	env := []string{"ERL_CRASH_DUMP_SECONDS=0", "ERL_FLAGS=+sbwt none +sbwtdcpu none +sbwtdio none", "LC_ALL=C.UTF-8"}
	endPrograms(t, masterFaults, nil, env, []string{"orphan", "closed"},
		"erl", "-noshell", "-pa", ebin, "-run", "master", "main")

	rest, err := os.ReadFile("testdata/tasks.exs")
	must(t, err)
	script := filepath.Join(ebin, "tasks.exs")
	job := testenv.CodeBlocks(t, erlangApp+"/../README.md#supervision", "elixir", 1)[0]
	must(t, os.WriteFile(script, append([]byte(job), rest...), 0o600))
	endPrograms(t, map[string]func(master){"tasks": masterFaults["resign"]}, nil, env, []string{"task"},
		"elixir", "-pa", ebin, script)
}
