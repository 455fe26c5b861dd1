package process

import (
	"cmp"
	"context"
	"io"
	"os"
	"os/signal"
	"strconv"
	"sync"
	"syscall"
	"time"
)

// SweepArg is the first argument with which this program must call SweepAfterInput.
const SweepArg = "elect-sweep"

// watchdogScript waits for the end of its input, and sweeps an enclosure with the program in file 3.
// It is a shell's, and has its parameters in variables, so that it survives when every process with
// this program or its name is killed. If that hits the sweep, it sweeps again.
const watchdogScript = `trap '' HUP INT QUIT TERM; cd /; read line
[ -z "$CGROUP" ] || echo 1 >"$CGROUP/cgroup.kill"
while /proc/self/fd/3 "$SWEEP"; [ $? = 137 ]; do :; done`

const (
	// restartPause is the time between attempts to replace a watchdog.
	restartPause = 100 * time.Millisecond
	// sweeperPause precedes the replacement of a sweeper. At a limit of threads or memory, each one would end at once.
	sweeperPause = time.Second
)

// Watchdog is a process that sweeps an enclosure when this process dies. It is replaced if it ends.
type Watchdog struct {
	// Shell is false if there is no /bin/sh. The watchdog then runs this program, and is killed with it.
	Shell bool

	family        *Family
	enclosure     Enclosure
	notes, stderr *os.File // see notes.go
	dismissed     chan struct{}
	keepers       sync.WaitGroup
	sweeper       bool // AddSweeper has been called
}

// NewWatchdog starts a watchdog, which prints its notes to stderr.
func (f *Family) NewWatchdog(e Enclosure, stderr *os.File) (*Watchdog, error) {
	w := &Watchdog{Shell: true, family: f, enclosure: e, stderr: stderr, dismissed: make(chan struct{})}
	w.notes = memoryFile("notes")
	if w.start(true) == nil {
		return w, nil
	}
	w.Shell = false
	if err := w.start(false); err != nil {
		return nil, err
	}
	return w, nil
}

// AddSweeper adds a process of this program that waits beside the shell, and sweeps at once. The shell
// has to start the program first, which on a busy machine can take longer than a lease has left.
func (w *Watchdog) AddSweeper() error {
	w.sweeper = true
	if !w.Shell {
		return nil // the watchdog is such a process
	}
	return w.start(false)
}

// Outgrown reports whether there is no sweeper, although this process has become so large that the shell would learn of its death late.
func (w *Watchdog) Outgrown() bool { return !w.sweeper && large(os.Getpid()) }

// Dismiss ends the watchdog without a sweep, and waits for that.
func (w *Watchdog) Dismiss() {
	close(w.dismissed)
	w.keepers.Wait()
	_ = w.notes.Close() // it may be nil
}

// start starts a process, and replaces it whenever it ends.
func (w *Watchdog) start(shell bool) error {
	begin := func() (*Child, *os.File, error) { return w.startProcess(shell) }
	child, input, err := begin()
	if err != nil {
		return err
	}
	w.keepers.Go(func() {
		var err error
		for w.keep(child, input) && (shell == w.Shell || w.wait(sweeperPause)) {
			for child, input, err = begin(); err != nil; child, input, err = begin() {
				if !w.wait(restartPause) {
					return
				}
			}
		}
	})
	return nil
}

// wait pauses, and reports false if the watchdog is dismissed first.
func (w *Watchdog) wait(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-w.dismissed:
		return false
	}
}

// keep holds the input of a watchdog open until it has ended, and reports whether another is needed.
func (w *Watchdog) keep(child *Child, input *os.File) bool {
	defer input.Close()
	select {
	case <-child.Done:
		return true
	case <-w.dismissed:
		child.Signal(syscall.SIGKILL, false)
		<-child.Done
		return false
	}
}

func (w *Watchdog) startProcess(shell bool) (*Child, *os.File, error) {
	e := w.enclosure
	program, err := openSelf()
	if err != nil {
		return nil, nil, err
	}
	defer program.Close()
	null, err := os.OpenFile(os.DevNull, os.O_WRONLY, 0)
	if err != nil {
		return nil, nil, err
	}
	defer null.Close()
	r, input, err := os.Pipe()
	if err != nil {
		return nil, nil, err
	}
	defer r.Close()
	s := Start{
		Path: "/bin/sh", Args: []string{"sh", "-c", watchdogScript, "watchdog"},
		Env:   []string{"ENCLOSURE=" + e.String(), "CGROUP=" + e.Cgroup, "SWEEP=" + SweepArg},
		Files: []*os.File{r, null, null, program, cmp.Or(w.notes, null), w.stderr}, Session: true, Spare: true, Wakes: true,
	}
	if !shell {
		s.Path, s.Args = program.Name(), []string{"sweeper", SweepArg}
		s.Env = append(s.Env, "STEWARD="+strconv.Itoa(os.Getpid()))
	}
	child, err := w.family.Start(s)
	if err != nil {
		input.Close()
		return nil, nil, err
	}
	_ = watchdogMark.set(child.pid) // it fails only where there are no marks
	return child, input, nil
}

// SweepAfterInput is the program of a watchdog, or of an application's sweeper, and returns its exit code.
func SweepAfterInput() int {
	signal.Ignore(syscall.SIGHUP, syscall.SIGINT, syscall.SIGQUIT, syscall.SIGTERM)
	if pid, err := strconv.Atoi(os.Getenv("APPLICATION")); err == nil {
		return sweepOffspring(pid)
	}
	e, ok := ParseEnclosure(os.Getenv("ENCLOSURE"))
	if !ok {
		return 2
	}
	ctx, dead := context.WithCancel(context.Background())
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin) // an error is an end too
		dead()
	}()
	go func() {
		if awaitSteward(ctx) {
			dead()
		}
	}()
	<-ctx.Done()
	e.Sweep()
	printNotes()
	return 0
}

// awaitSteward reports whether a sweeper's steward has died. The input ends only after its memory is freed.
func awaitSteward(ctx context.Context) bool {
	pid, err := strconv.Atoi(os.Getenv("STEWARD"))
	if err != nil {
		return false // the shell has started this process
	}
	steward, err := OpenAncestor(pid)
	if err != nil {
		return os.Getppid() != pid
	}
	return steward.AwaitDeath(ctx, func() bool { return large(pid) })
}
