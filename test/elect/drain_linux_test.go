//go:build system

package elect

import (
	"strings"
	"syscall"
	"testing"

	"veche/internal/dev/child"
	"veche/internal/dev/testbed"
)

// wrapped starts a worker behind a wrapper that ends at the first signal. Once the worker is told to end and the
// wrapper is gone, it prints "drains", and goes on until it reads a line.
func (s *shell) wrapped(signal string, flags ...string) *child.Process {
	const worker = `trap 'while kill -0 $PPID 2>/dev/null; do sleep 0.01; done; echo drains; read -r _; echo drained; exit' $0
echo runs; while :; do sleep 0.01; done`
	const wrapper = `trap exit $1; exec 3<&0; env --default-signal sh -c "$0" $1 <&3 & wait`
	p := s.elect(append(flags, "job", "--", "sh", "-c", wrapper, worker, signal)...)
	p.Out.Expect("runs")
	return p
}

// Goal: a worker may finish its work behind a wrapper, and the next master waits for that.
func TestDrain_OutlastsTheWrapper(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		trap   string
		signal syscall.Signal
		rank   string
	}{
		"SIGTERM":    {"TERM", syscall.SIGTERM, "--priority=1"},
		"SIGINT":     {"INT", syscall.SIGINT, "--priority=1"},
		"giving way": {"TERM", 0, "--priority=2"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newShell(t, 1, testbed.Options{})
			a := s.wrapped(c.trap, "--name=a", "--priority=1", short)
			b := s.elect("job", c.rank, "--", "echo", "runs")
			if b.Log.Await("msg=waiting"); c.signal != 0 {
				a.Signal(c.signal)
			}
			a.Out.Expect("drains")
			if queue := s.elections("job")[0].Queue; queue[0].Value != "a" {
				t.Fatalf("the queue is %+v", queue)
			}
			a.Say("")
			a.Out.Expect("drained")
			if b.Out.Expect("runs"); strings.Contains(a.Log.String(), "killed, since") {
				t.Error("the log tells of a kill")
			}
		})
	}
}

// Goal: a worker that does not end is killed after its drain, and one that ignores the signal at once. The log says so.
func TestDrain_Ends(t *testing.T) {
	s := newShell(t, 1, testbed.Options{})
	stays := s.wrapped("TERM")
	deaf := s.elect("other", "--", "sh", "-c", `(trap "" TERM; echo runs; exec sleep 600) & wait`)
	deaf.Out.Expect("runs")
	stays.Signal(syscall.SIGTERM)
	stays.Out.Expect("drains")
	deaf.Signal(syscall.SIGTERM)
	if deaf.MustExit(143); !stays.Runs() {
		t.Error("the process that ignores the signal was waited for")
	}
	for _, p := range []*child.Process{deaf, stays} {
		p.Log.Await("programs were killed", "token=", "with exec")
		p.Exit()
	}
}
