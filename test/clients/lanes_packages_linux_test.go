//go:build clients

package clients

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"veche/elect"
	"veche/internal/dev/beam"
)

// Goal and method: those of TestGo_HoldsTheLanes.
func TestPython_HoldsTheLanes(t *testing.T) {
	t.Parallel()
	holdLanes(t, pythonEnv, python, pythonPackage+"/tests/puppet.py")
}

// erlWithPuppet compiles the package and its puppet, and returns the environment and the command of such a node.
func erlWithPuppet(t *testing.T) (env, erl []string) {
	must(t, beam.Installed())
	ebin := t.TempDir()
	must(t, beam.Compile(ebin, erlangApp, erlangApp+"/test/veche_puppet.erl"))
	return []string{"ERL_CRASH_DUMP_SECONDS=0"}, []string{"erl", "-noinput", "-pa", ebin, "+sbwt", "none",
		"-kernel", "logger", "[{handler, default, logger_std_h, #{config => #{type => standard_error}}}]"}
}

// crashOwners waits for the file crash. Then it kills each process that could own the descriptor, collects
// all garbage, and deletes the file.
const crashOwners = `spawn(fun Wait() ->
	File = os:getenv("TMPDIR") ++ "/crash",
	case filelib:is_file(File) of
		false -> timer:sleep(10), Wait();
		true ->
			[Holder] = [P || P <- processes(), {current_function, {veche_hold, _, _}} <- [process_info(P, current_function)]],
			[begin M = monitor(process, P), exit(P, kill), receive {'DOWN', M, _, _, _} -> ok end end || P <- [Holder, whereis(veche_steward)]],
			[garbage_collect(P) || P <- processes()],
			file:delete(File)
	end
end)`

// Goal and method: those of TestGo_HoldsTheLanes. The lane also outlasts the Erlang processes that have received it.
func TestErlang_HoldsTheLanes(t *testing.T) {
	t.Parallel()
	env, erl := erlWithPuppet(t)
	holdLanes(t, env, append(erl, "-s", "veche_puppet", "main")...)

	t.Run("owners killed", func(t *testing.T) {
		c := startContainer(t, time.Hour, env, append(erl, "-eval", crashOwners, "-s", "veche_puppet", "main"))
		steward, file := c.steward(), filepath.Join(c.dir, "crash")
		signalAll(syscall.SIGSTOP, steward) // so that it cannot disarm the lane
		must(t, os.WriteFile(file, nil, 0o600))
		c.await("the crash", func() bool { _, err := os.Stat(file); return err != nil })
		signalAll(syscall.SIGKILL, steward)
		c.await("the steward's end", func() bool { return syscall.Kill(steward, 0) != nil })
		if !c.laneIsOpen() {
			t.Fatal("the lane has ended while the node lives")
		}
		signalAll(syscall.SIGKILL, c.pid)
		awaitQueue(t, c.start(t, elect.Config{}), "job")
	})
}
