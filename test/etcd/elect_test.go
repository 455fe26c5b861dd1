package etcd

import (
	"bufio"
	"context"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"
)

// talker is a program whose output is read line by line.
type talker struct {
	*exec.Cmd
	t   *testing.T
	in  io.Closer
	out *bufio.Scanner
}

func talk(t *testing.T, program string, args ...string) talker {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	p := talker{Cmd: exec.CommandContext(ctx, program, args...), t: t}
	out, err := p.StdoutPipe()
	if err == nil {
		p.in, err = p.StdinPipe()
	}
	if p.Stderr = p.Stdout; err == nil {
		err = p.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cancel(); _ = p.Wait() })
	p.out = bufio.NewScanner(out)
	return p
}

// await reads up to a line that contains text, and fails at one that is forbidden.
func (p talker) await(text, forbidden string) {
	p.t.Helper()
	for p.out.Scan() && p.out.Text() != forbidden {
		if strings.Contains(p.out.Text(), text) {
			return
		}
	}
	p.t.Fatalf("%q wrote %q before %q", p.Args, p.out.Text(), text)
}

// Goal: etcdctl elect observes veche elect and takes turns with it, on Veche and on etcd.
func TestElect_SharesItsQueueWithEtcdctl(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"veche", "etcd"} {
		t.Run(kind, func(t *testing.T) {
			c := start(t, kind)
			endpoints := "--endpoints=" + strings.Join(c.endpoints, ",")
			elect := func(name string) talker {
				return talk(t, built(t).veche, "elect", "/svc/job", endpoints, "--ttl=10m", "--name", name, "--", "sh", "-c", "echo runs; cat")
			}
			first := elect("first")
			first.await("runs", "-")
			observer := talk(t, c.etcdctl, endpoints, "elect", "--listen", "/svc/job")
			observer.await("first", "second")
			second := talk(t, c.etcdctl, endpoints, "elect", "/svc/job", "second")
			queue := talk(t, built(t).veche, "elections", "/svc/job", endpoints, "--watch")
			queue.await("second", "-")
			third := elect("third")
			third.await("ahead=2", "runs")

			first.in.Close()
			second.await("second", "-")
			observer.await("second", "third")
			third.await("master=second", "runs")
			if err := second.Process.Signal(os.Interrupt); err != nil {
				t.Fatal(err)
			}
			third.await("runs", "-")
			observer.await("third", "-")
		})
	}
}

// Goal: priorities work on Veche and on etcd, etcdctl observes them, and a master does not give way while etcdctl would be next.
func TestElect_PrioritiesBesideEtcdctl(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"veche", "etcd"} {
		t.Run(kind, func(t *testing.T) {
			c := start(t, kind)
			endpoints := "--endpoints=" + strings.Join(c.endpoints, ",")
			elect := func(name, priority string) talker {
				return talk(t, built(t).veche, "elect", "job", endpoints, "--ttl=10m", "--name", name, "--priority", priority, "--", "sh", "-c", "echo runs; cat")
			}
			low := elect("low", "1")
			low.await("runs", "-")
			observer := talk(t, c.etcdctl, endpoints, "elect", "--listen", "job")
			observer.await("low", "-")
			plain := talk(t, c.etcdctl, endpoints, "elect", "job", "plain")
			queue := talk(t, built(t).veche, "elections", "job", endpoints, "--watch")
			queue.await("plain", "-")
			elect("middle", "2").await("ahead=2", "runs")
			high := elect("high", "3")
			queue.await("plain, high (priority 3), middle (priority 2)", "-")

			if err := plain.Process.Signal(os.Interrupt); err != nil {
				t.Fatal(err)
			}
			high.await("runs", "-")
			observer.await("high", "plain")
			queue.await("middle (priority 2), low (priority 1)", "-")
		})
	}
}
