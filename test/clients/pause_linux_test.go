//go:build clients

package clients

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"veche/internal/dev/child"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// Goal: in local mode, no pause ends a term or makes a watchdog kill, and a term that is lost still runs out.
// Method: stop each package, its steward, and both, for three TTLs each. Then kill the steward.
func TestLocal_APauseEndsNoTerm(t *testing.T) {
	t.Parallel()
	const ttl = 500 * time.Millisecond
	program := testbed.Processes(t, 0).Add("a").Program
	settings := []string{
		settingsVariable + `={"args": ["--local", "--ttl=500ms"]}`, `ERL_FLAGS=-veche args '["--local","--ttl=500ms"]'`,
	}
	var all overlapping
	defer all.Wait()
	for language, p := range allPuppets(t) {
		all.run(t, language, func(t *testing.T, started func()) {
			script, steward := recording(t, program)
			cmd := exec.Command(p.command[0], p.command[1:]...)
			cmd.Env = slices.Concat(os.Environ(), p.env, settings, []string{"VECHE_PROGRAM=" + script})
			puppet := child.Start(t, cmd)
			puppet.Out.Expect("ready")
			puppet.Say("lead job")
			awaitTerm := func() int64 {
				token, err := strconv.ParseInt(strings.TrimPrefix(puppet.Out.Await(), "started job "), 10, 64)
				testenv.Check(t, err)
				return token
			}
			token := awaitTerm()
			started()
			first := steward()
			for _, pids := range [][]int{{cmd.Process.Pid}, {first}, {cmd.Process.Pid, first}} {
				signalAll(syscall.SIGSTOP, pids...)
				<-time.After(3 * ttl)
				signalAll(syscall.SIGCONT, pids...)
				puppet.Say("put job k v")
				puppet.Out.Expect("put job ok")
				puppet.Say("valid job")
				puppet.Out.Expect("valid job true")
			}
			signalAll(syscall.SIGKILL, first)
			puppet.Out.Expect(fmt.Sprint("ended job ", token))
			if language == "Erlang" { // it kills the job at the deadline
				if next := awaitTerm(); next <= token {
					t.Errorf("the new steward gives the token %d after %d", next, token)
				}
				return
			}
			<-time.After(ttl)
			puppet.Say("valid job")
			puppet.Out.Expect("valid job false")
		})
	}
}
