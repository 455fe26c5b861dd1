//go:build system

package veche

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"veche/internal/dev/child"
	"veche/internal/dev/testenv"
)

func inDir(dir string, args ...string) *exec.Cmd {
	cmd := exec.Command("sh", args...)
	cmd.Dir = dir
	return cmd
}

// Goal: the programs of Term.Start end with the job, however they hide, and no other program does.
func TestTermStart_ProgramsEndWithTheJob(t *testing.T) {
	n, w := openSole(bed.Real(t, "a"), Config{}), testenv.NewWorkers(t, t.TempDir())
	workers, outsider := inDir(w.Dir, "workers"), inDir(w.Dir, "-c", "while echo outsider >>steps; do sleep 0.05; done")
	var ended Term
	succeed(t, n.Lead(t.Context(), func(_ context.Context, term Term) error {
		ended = term
		succeed(t, term.Start(workers))
		child.Start(t, outsider)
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

// Goal: a job that only waits for its program holds up no planned stop.
func TestTermStart_ProgramEndsAtAPlannedStop(t *testing.T) {
	w := bed.Real(t, "a")
	n, started := openSole(w, Config{}), make(chan error, 1)
	w.Tasks.Go(func() {
		_ = n.Lead(t.Context(), func(_ context.Context, term Term) error {
			cmd := exec.Command("sleep", "600")
			started <- term.Start(cmd)
			return cmd.Wait()
		})
	})
	succeed(t, <-started, n.Close(t.Context()))
	if strings.Contains(w.Logs(), "waits no longer") {
		t.Error("Close has waited for the job in vain")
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
	n := openSole(bed.Real(t, "a"), Config{})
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
	w := bed.Real(t, "a")
	n := openSole(w, Config{})
	cmd := exec.Command("sleep", "600")
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWUSER | syscall.CLONE_NEWPID}
	if err := n.Lead(t.Context(), func(_ context.Context, term Term) error { return term.Start(cmd) }); cmd.Process == nil {
		t.Log("this user may create no namespaces:", err)
		return
	}
	if err := cmd.Wait(); fmt.Sprint(err) != "signal: killed" {
		t.Errorf("the program has ended with %v", err)
	}
	w.Log("a").Await("process 1 of a PID namespace")
}

// Goal: even without life lanes, the two threads whose files close early kill a program, and keep no file
// of it afterwards. Method: count their sockets. Each has one for its orders.
func TestTermStart_TiesProgramsToBothThreads(t *testing.T) {
	awaitNoLifeThreads(t)
	n := openSole(bed.Real(t, "a"), Config{NoLifeLanes: true})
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
