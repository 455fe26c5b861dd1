package etcd

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"veche/internal/dev/child"
)

// talker is a program whose output is read line by line.
type talker struct {
	*child.Process
	c *cluster
}

// talk starts a program, whose messages go to its output.
func (c *cluster) talk(words ...string) talker {
	return talker{c.Spawn(exec.Command("sh", append([]string{"-c", `exec "$0" "$@" 2>&1`}, words...)...)), c}
}

// await reads up to a line that contains text, and fails at one that is forbidden.
func (p talker) await(text, forbidden string) {
	p.c.Helper()
	for line := ""; !strings.Contains(line, text); {
		if line = p.Out.Await(); line == forbidden {
			p.c.Fatalf("%q wrote %q before %q", p.Args, line, text)
		}
	}
}

// Goal: etcdctl elect observes veche elect and takes turns with it, on Veche and on etcd.
func TestElect_SharesItsQueueWithEtcdctl(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"veche", "etcd"} {
		t.Run(kind, func(t *testing.T) {
			c := start(t, kind)
			endpoints := "--endpoints=" + strings.Join(c.endpoints, ",")
			elect := func(name string) talker {
				return c.talk(c.veche, "elect", "/svc/job", endpoints, "--ttl=10m", "--name", name, "--", "sh", "-c", "echo runs; cat")
			}
			first := elect("first")
			first.await("runs", "-")
			observer := c.talk(c.etcdctl, endpoints, "elect", "--listen", "/svc/job")
			observer.await("first", "second")
			second := c.talk(c.etcdctl, endpoints, "elect", "/svc/job", "second")
			queue := c.talk(c.veche, "elections", "/svc/job", endpoints, "--watch")
			queue.await("second", "-")
			third := elect("third")
			third.await("ahead=2", "runs")

			first.In.Close()
			second.await("second", "-")
			observer.await("second", "third")
			third.await("master=second", "runs")
			second.Signal(os.Interrupt)
			third.await("runs", "-")
			observer.await("third", "-")
			history := map[string]string{"veche": "the command ended with code 0", "etcd": "keeps no history"}
			c.talk(c.veche, "elections", "--history", endpoints).await(history[kind], "-")
			alert := c.talk(c.veche, "elections", "/svc/job", "--succeeded-within=1h", endpoints)
			if alert.MustExit(map[string]int{"veche": 0, "etcd": 1}[kind]); kind == "etcd" {
				alert.await(history[kind], "-")
			}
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
				return c.talk(c.veche, "elect", "job", endpoints, "--ttl=10m", "--name", name, "--priority", priority, "--", "sh", "-c", "echo runs; cat")
			}
			low := elect("low", "1")
			low.await("runs", "-")
			observer := c.talk(c.etcdctl, endpoints, "elect", "--listen", "job")
			observer.await("low", "-")
			plain := c.talk(c.etcdctl, endpoints, "elect", "job", "plain")
			queue := c.talk(c.veche, "elections", "job", endpoints, "--watch")
			queue.await("plain", "-")
			elect("middle", "2").await("ahead=2", "runs")
			high := elect("high", "3")
			queue.await("plain, high (priority 3), middle (priority 2)", "-")

			plain.Signal(os.Interrupt)
			high.await("runs", "-")
			observer.await("high", "plain")
			queue.await("middle (priority 2), low (priority 1)", "-")
		})
	}
}
