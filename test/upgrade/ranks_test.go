//go:build upgrade

package upgrade

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"veche/cluster"
	"veche/internal/dev/testenv"
)

// rank matches what releases after a98f0ad print behind a name.
var rank = regexp.MustCompile(` \(priority \d+\)`)

// Goal: priorities work on the server of a release, and beside its stewards. Those read the queue
// rightly, keep their place, and get no term from a master that gives way.
func TestRanks_BesideARelease(t *testing.T) {
	fromEach(t, "a98f0ad", func(t *testing.T, released string) {
		t.Parallel()
		c, err := cluster.New(cluster.Options{Nodes: 1, Founders: 1, Program: released})
		testenv.Check(t, err)
		t.Cleanup(c.Close)
		testenv.Check(t, c.StartAll())
		v, endpoints := &voters{t: t, dir: t.TempDir()}, "--endpoints="+c.Endpoints()[0]
		queue := func(want string) {
			t.Helper()
			var out []byte
			if !testenv.Await(hangs, 20*time.Millisecond, func() bool {
				out, _ = exec.Command(released, "elections", "job", endpoints).Output() // the table tells
				return regexp.MustCompile(`(?m)^job +` + want + ` *$`).Match(rank.ReplaceAll(out, nil))
			}) {
				t.Fatalf("the queue is not %q:\n%s", want, out)
			}
		}
		elect := func(program string, name int, flags ...string) (stop func()) {
			args := slices.Concat([]string{"elect", "job", endpoints, "--ttl=10m", "--log-level=warn", "--name", "c" + strconv.Itoa(name)}, flags)
			cmd := exec.Command(program, append(args, "--", "sh", "-c", job, strconv.Itoa(name))...)
			cmd.Dir, cmd.Stderr = v.dir, t.Output()
			testenv.Check(t, cmd.Start())
			stop = func() { _ = cmd.Process.Signal(syscall.SIGTERM); _ = cmd.Wait() } // it may have been stopped
			t.Cleanup(stop)
			return stop
		}
		end := time.Now().Add(hangs)
		elect(current, 1, "--priority=1", "--spread")
		v.awaitTerm(0, end)
		stopOld := elect(released, 0)
		queue(`c1 +\d+ +c0`)
		elect(current, 2, "--priority=2")
		queue(`c1 +\d+ +c0, c2`)
		stopBest := elect(current, 3, "--priority=3")
		queue(`c1 +\d+ +c0, c3, c2`)
		stopOld()
		v.awaitTerm(1, end)
		queue(`c3 +\d+ +c2, c1`)
		stopBest()
		if got := v.awaitTerm(2, end); !slices.Equal(got, []int{1, 3, 2}) {
			terms, _ := os.ReadFile(filepath.Join(v.dir, "terms"))
			t.Fatalf("the terms are:\n%s", terms)
		}
	})
}
