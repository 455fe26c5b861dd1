package veche

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"veche/internal/dev/testenv"
	"veche/secure/securetest"
)

func inDir(dir string, args ...string) *exec.Cmd {
	cmd := exec.Command("sh", args...)
	cmd.Dir = dir
	return cmd
}

// Goal: the programs of Term.Start end with the job, however they hide, and no other program does.
func TestTermStart_ProgramsEndWithTheJob(t *testing.T) {
	n, w := openSole(t, t.TempDir(), freePeers(t, "a"), Config{}), testenv.NewWorkers(t, t.TempDir())
	workers, outsider := inDir(w.Dir, "workers"), inDir(w.Dir, "-c", "while echo outsider >>steps; do sleep 0.05; done")
	var ended Term
	succeed(t, n.Lead(t.Context(), func(_ context.Context, term Term) error {
		ended = term
		succeed(t, term.Start(workers), outsider.Start())
		t.Cleanup(func() { _, _ = outsider.Process.Kill(), outsider.Wait() })
		w.Await("outsider")
		return nil
	}))
	succeed(t, inDir(w.Dir, "-c", testenv.Successor).Run())
	w.Overlap("outsider")
	if err := workers.Wait(); err == nil || err.Error() != "signal: killed" {
		t.Errorf("the program has ended with %v", err)
	}
	if err := ended.Start(exec.Command("true")); !errors.Is(err, ErrDeposed) {
		t.Errorf("a start after the term returns %v", err)
	}
}

// Goal: a program ends before its term does, although the job ignores its context. Method: the leader is
// cut off in virtual time, which stands still while the job waits for the program.
func TestTermStart_ProgramEndsWithTheLease(t *testing.T) {
	withPrograms(t, Config{}, func(t *testing.T, w *programs) {
		ctx, cancel := context.WithCancel(w.ctx)
		_ = w.a.Lead(ctx, func(ctx context.Context, term Term) error { // it returns the error of ctx
			defer cancel()
			cmd := exec.Command("sleep", "60")
			succeed(t, term.Start(cmd))
			w.Member("a").Cut()
			<-ctx.Done()
			<-time.After(w.a.cfg.StopGrace * 3 / 4)
			if err := cmd.Wait(); err == nil || !term.Valid() {
				t.Errorf("the program has ended with %v; the term is valid: %v", err, term.Valid())
			}
			return nil
		})
	})
}

// Goal: a program has its mark from its first instruction.
func TestTermStart_MarksBeforeTheProgramRuns(t *testing.T) {
	n := openSole(t, t.TempDir(), freePeers(t, "a"), Config{})
	succeed(t, n.Lead(t.Context(), func(_ context.Context, term Term) error {
		for range 20 {
			cmd := exec.Command("grep", "-q", "file locks  *[0-9]", "/proc/self/limits")
			succeed(t, term.Start(cmd), cmd.Wait())
		}
		return nil
	}))
}

// Goal: Start warns of a program that the death of this process may not kill.
func TestTermStart_WarnsOfProcess1(t *testing.T) {
	var log securetest.Log
	n := openSole(t, t.TempDir(), freePeers(t, "a"), Config{Logger: log.Logger()})
	cmd := exec.Command("sleep", "600")
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWUSER | syscall.CLONE_NEWPID}
	if err := n.Lead(t.Context(), func(_ context.Context, term Term) error { return term.Start(cmd) }); cmd.Process == nil {
		t.Log("this user may create no namespaces:", err)
		return
	}
	if err := cmd.Wait(); fmt.Sprint(err) != "signal: killed" {
		t.Errorf("the program has ended with %v", err)
	}
	if !testenv.Await(time.Minute, time.Millisecond, func() bool { return strings.Contains(log.String(), "process 1 of a PID namespace") }) {
		t.Errorf("the log has no warning:\n%s", log.String())
	}
}

// Goal: even without life lanes, the two threads whose files close early kill a program, and keep no file
// of it afterwards. Method: count their sockets. Each has one for its orders.
func TestTermStart_TiesProgramsToBothThreads(t *testing.T) {
	awaitNoLifeThreads(t)
	n := openSole(t, t.TempDir(), freePeers(t, "a"), Config{NoLifeLanes: true})
	sockets := func() (counts []int) {
		for _, thread := range lifeThreads(t) {
			counts = append(counts, strings.Count(fmt.Sprint(openFiles(t, thread+"/fd/*")), "socket:"))
		}
		return counts
	}
	cmd := exec.Command("sleep", "600")
	succeed(t, n.Lead(t.Context(), func(_ context.Context, term Term) error {
		if err := term.Start(cmd); !slices.Equal(sockets(), []int{3, 3}) {
			return fmt.Errorf("the threads have %v sockets; Start: %v", sockets(), err)
		}
		return nil
	}))
	_ = cmd.Wait()
	if !testenv.Await(time.Minute, time.Millisecond, func() bool { return slices.Equal(sockets(), []int{1, 1}) }) {
		t.Errorf("after the term, the threads have %v sockets", sockets())
	}
}

var (
	deaths       = flag.Int("deaths", 2, "leaders that TestTermStart_ProgramDiesWithItsLeader ends")
	deathHeap    = flag.Int("death-heap-mib", 256, "their memory")
	deathTimeout = flag.Duration("death-timeout", time.Second, "their election timeout, which a busy machine must not pause them for")
	deathNoLanes = flag.Bool("death-no-lanes", false, "whether they have NoLifeLanes")
	deathFirst   = flag.Bool("death-as-process-1", false, "whether each has a PID namespace, which needs root")
)

// asProcessOne gives a command a PID namespace and its /proc, if the flag says so.
func asProcessOne(cmd *exec.Cmd) {
	if *deathFirst {
		cmd.Path, cmd.Err = exec.LookPath("unshare")
		cmd.Args = append([]string{"unshare", "--mount-proc"}, cmd.Args...)
		cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID}
	}
}

// Goal: no step of a dead leader's program follows one of the next leader's, however long its memory
// takes to free. Method: leaders with a large heap are killed and panic in turn. All programs append to one file.
func TestTermStart_ProgramDiesWithItsLeader(t *testing.T) {
	t.Setenv("GODEBUG", "disablethp=1") // huge pages are freed sooner
	file := t.TempDir() + "/steps"
	c := startRealCluster(t, memberSettings{Steps: file, HeapMiB: *deathHeap, Timeout: *deathTimeout, NoLifeLanes: *deathNoLanes, prepare: asProcessOne}, true)
	turns := func() []string { // the tokens, once for each run of steps
		text, _ := os.ReadFile(file) // the first step creates it
		return slices.Compact(strings.Fields(string(text)))
	}
	await := func(what string, done func() bool) {
		if !testenv.Await(time.Minute, 10*time.Millisecond, done) {
			t.Fatal("no", what)
		}
	}
	var leads sight
	works := func() bool { leads = c.next(0); return slices.Contains(turns(), fmt.Sprint(leads.Token)) }
	for round := range *deaths {
		for name := range c.procs {
			await("connections", func() bool { _, err := os.Stat(file + name); return err == nil })
		}
		await("program", works)
		p, at := c.procs[leads.Name], time.Now()
		succeed(t, p.Process.Signal([]syscall.Signal{syscall.SIGKILL, syscall.SIGUSR1}[round%2]))
		c.next(leads.Token)
		takeover, end := time.Since(at), p.Wait()
		t.Logf("%d: %v; the next job began after %v, and the process was gone after %v", round+1, end, takeover, time.Since(at))
		succeed(t, os.Remove(file+leads.Name))
		c.start(leads.Name)
	}
	await("last program", works)
	if all := turns(); len(all) <= *deaths || len(slices.Compact(slices.Sorted(slices.Values(all)))) != len(all) {
		t.Errorf("the programs took their steps in this order: %v", all)
	}
}
