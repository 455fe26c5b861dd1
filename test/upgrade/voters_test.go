//go:build upgrade

package upgrade

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"veche/cluster"
)

// job notes its term in the file terms. It holds a lock while it runs, and notes if another job has that.
const job = `exec 9>lock; flock -n 9 || echo overlap >>terms; echo $0 $VECHE_TOKEN >>terms; exec sleep 600`

// Voters of veche elect roll from a release to this tree and back, one at a time. In each mix of
// programs every voter becomes the master. No two jobs overlap, and the tokens rise.
func TestRolling_Voters(t *testing.T) {
	fromEach(t, "a98f0ad", func(t *testing.T, released string) {
		v := startVoters(t, released)
		v.rotate()
		for _, program := range []string{current, released} {
			for i := range 3 {
				v.programs[i] = program
				v.restart(i)
				v.rotate()
			}
		}
		t.Logf("%d terms", len(v.masters()))
	})
}

// voters are three candidates that are their own cluster.
type voters struct {
	t          *testing.T
	dir, peers string
	inLog      bool     // renewals stay in the log
	flags      []string // further ones for the next start
	programs   [3]string
	running    [3]*exec.Cmd
}

func startVoters(t *testing.T, program string) *voters {
	t.Parallel()
	held, claims, err := cluster.HoldPorts(3)
	if err != nil {
		t.Fatal(err)
	}
	v := &voters{t: t, dir: t.TempDir(), inLog: levelOf(program) < 5, programs: [3]string{program, program, program},
		peers: fmt.Sprintf("v0=%s,v1=%s,v2=%s", held[0].Addr(), held[1].Addr(), held[2].Addr())}
	for i := range 3 {
		_ = held[i].Close()
		t.Cleanup(func() { v.stop(i); _ = claims[i].Close() })
		v.start(i)
	}
	return v
}

func (v *voters) start(i int) {
	cmd := exec.Command(v.programs[i], "elect", "job", "--name", fmt.Sprint("v", i), "--peers", v.peers, "--ttl=4s",
		"--log-level=warn", "--", "sh", "-c", job, fmt.Sprint(i))
	cmd.Args = slices.Insert(cmd.Args, 3, v.flags...)
	cmd.Dir, cmd.Stderr = v.dir, v.t.Output()
	cmd.Env = append(os.Environ(), fmt.Sprint("VECHE_RENEWALS_IN_LOG=", v.inLog)) // as the manual says for a way back
	if err := cmd.Start(); err != nil {
		v.t.Fatal(err)
	}
	v.running[i] = cmd
}

func (v *voters) stop(i int) {
	if cmd := v.running[i]; cmd != nil {
		v.running[i] = nil
		_ = cmd.Process.Signal(syscall.SIGTERM) // if it has ended, the exit code says so
		// A process that gets the signal before it has a handler has the code -1.
		if err := cmd.Wait(); cmd.ProcessState.ExitCode() != 128+int(syscall.SIGTERM) && cmd.ProcessState.Exited() {
			v.t.Errorf("v%d has ended with %v", i, err)
		}
	}
}

func (v *voters) restart(i int) {
	v.stop(i)
	v.start(i)
}

// rotate restarts one master after the other, until every voter has begun a new term.
func (v *voters) rotate() {
	end := time.Now().Add(hangs)
	seen := map[int]bool{}
	all := v.awaitTerm(0, end)
	for len(seen) < 3 {
		v.restart(all[len(all)-1])
		all = v.awaitTerm(len(all), end)
		seen[all[len(all)-1]] = true
	}
}

// awaitTerm returns the masters once there have been more than n terms.
func (v *voters) awaitTerm(n int, end time.Time) []int {
	for ; time.Now().Before(end); <-time.After(10 * time.Millisecond) {
		if all := v.masters(); len(all) > n {
			return all
		}
	}
	v.t.Fatalf("not every voter becomes the master: %v", v.masters())
	return nil
}

// masters returns the voter of each term so far. It fails the test at an overlap, or a token that does not rise.
func (v *voters) masters() (all []int) {
	text, _ := os.ReadFile(filepath.Join(v.dir, "terms")) // the first job makes it
	var last int64
	for line := range strings.Lines(string(text)) {
		var master int
		var token int64
		if _, err := fmt.Sscan(line, &master, &token); err != nil || token <= last {
			v.t.Fatalf("the terms are:\n%s", text)
		}
		all, last = append(all, master), token
	}
	return all
}
