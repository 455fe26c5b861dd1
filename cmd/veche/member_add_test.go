package main

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"veche/internal/dev/child"
	"veche/internal/dev/testbed"
)

// awaitingNewcomer starts a command at a member, and returns when that waits for a new server. The channel gets its exit code and output.
func awaitingNewcomer(ctx context.Context, c *testbed.Cluster, m *testbed.Member, args ...string) <-chan string {
	c.Helper()
	out, said := child.NewLines(c, "the command", func(line string) { c.Notef("%s", line) }), make(chan string, 1)
	go func() {
		code := run(ctx, append(args, "--endpoints", m.ClientAddr()), out, out)
		said <- fmt.Sprint(code, " ", out)
	}()
	out.Await("waits for its server to be started")
	return said
}

// Goal: add and replace finish if the newcomer is promoted while they wait, as one that was started with --join
// promotes itself. Method: promote it by force.
func TestMember_NewcomerPromotedMeanwhile(t *testing.T) {
	for _, x := range []struct {
		command []string
		want    string
		members int
	}{{[]string{"member", "add"}, "votes now", 4}, {[]string{"member", "replace", "n3"}, "has taken the place of n3", 3}} {
		t.Run(x.command[1], func(t *testing.T) {
			testbed.Virtual(t, 3, func(c *testbed.Cluster) {
				n1 := c.Members[0]
				mustRunAt(c, n1, "transfer", "--to", "n1")
				said := awaitingNewcomer(c.Context(), c, n1, append(x.command, c.Add("n4").PeerAddr(), "--name", "n4")...)
				mustRunAt(c, n1, "member", "promote", "n4", "--force")
				if text := <-said; !strings.HasPrefix(text, "0 ") || !strings.Contains(text, x.want) {
					c.Fatal(text)
				}
				c.Until("the members are right", func() bool { return len(n1.Status().Members) == x.members })
			})
		})
	}
}

// Goal: an interrupted addition reports the present state of the newcomer if users are enabled.
func TestMember_InterruptedAddKeepsItsUser(t *testing.T) {
	testbed.Options{Flags: []string{"--bcrypt-cost=4"}}.Virtual(t, 1, func(c *testbed.Cluster) {
		n1 := c.Members[0]
		enableUsers(c, n1)
		ctx, interrupt := context.WithCancel(c.Context())
		said := awaitingNewcomer(ctx, c, n1, "member", "add", c.Add("n2").PeerAddr(), "--user=root:secret")
		interrupt()
		if text := <-said; !strings.Contains(text, "is a learner: it receives the data") {
			c.Fatal(text)
		}
	})
}

// Goal: the command line for a successor comes with a reminder of ZooKeeper's port, if the cluster has that.
func TestMember_ReplaceRecallsZooKeepersPort(t *testing.T) {
	t.Parallel()
	testbed.Options{ZooKeeper: true}.Virtual(t, 3, func(c *testbed.Cluster) {
		n1, n2, n3 := c.Members[0], c.Members[1], c.Members[2]
		n3.Kill()
		n3.Wipe()
		c.Settle(n1, n2)
		said := mustRunAt(c, n1, "member", "replace", "n3", "--detach")
		if !regexp.MustCompile("(?s)n3.*other settings too.*--listen-zookeeper").MatchString(said) {
			c.Errorf("the advice lacks the port:\n%s", said)
		}
		n3.Serve("--join", testbed.Endpoints(n1, n2))
		n1.AwaitVoters(n1, n2, n3)
	})
}
