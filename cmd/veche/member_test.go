package main

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"veche/internal/daemon"
	"veche/internal/daemon/cli"
	"veche/internal/daemon/server"
	"veche/internal/dev/child"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

func TestJoin_OneCommandMakesAVoter(t *testing.T) {
	// A server that is started with --join gets the data and comes to vote, in an
	// idle cluster too; the same command starts it again; after its removal it
	// stops with a code of its own and a sentence, and says so again.
	testbed.Virtual(t, 0, func(c *testbed.Cluster) {
		n1 := c.Add("n1")
		n1.Found("--cluster-token", clusterToken) // which the others are not told
		n1.Put("before", "1", 0)
		n2, n3 := addVoter(c, "n2", n1), addVoter(c, "n3", n1)
		n3.MustHave("before", "1")
		n1.Kill()
		c.Settle(n2, n3)
		n3.Put("without the founder", "1", 0)
		n3.Kill()
		n1.Start()
		n3.Start()
		c.Settle()
		n1.MustHave("without the founder", "1")
		mustRunAt(c, n1, "member", "remove", "n3")
		for range 2 {
			n3.MustExitWith(daemon.ExitRemoved, "n3 was removed from the cluster")
			n3.Start()
		}
	})
}

// Goal: a server joins although the list names, before a member, an address that
// accepts and says nothing, and the server's own. Method: a cluster, and such a list.
func TestJoin_GoesOnWhereSeedsAreSilent(t *testing.T) {
	testbed.Virtual(t, 1, func(c *testbed.Cluster) {
		n1 := c.Members[0]
		n2, silent := c.Add("n2"), c.Add("silent")
		_, err := silent.Sockets().Listen(silent.ClientAddr())
		testenv.Check(c, err)
		n2.Serve("--join", testbed.Endpoints(silent, n2, n1))
		n1.AwaitVoters(n1, n2)
		n2.Stop()
	})
}

func TestJoin_WipedDiskDoesNotComeBack(t *testing.T) {
	// A server that joined and lost its disk must not take its old place: the
	// sentence says what to do, and doing it works.
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		n1 := c.Members[0]
		n4 := addVoter(c, "n4", c.Members...)
		n4.Kill()
		n4.Wipe()
		n4.Start()
		n4.MustExitWith(cli.Failed)
		last := lastLine(n4.Exit())
		if !strings.HasPrefix(last, "  veche member replace n4 --detach") {
			c.Fatalf("it ended with %q", last)
		}
		if code, text := runAt(c, n1, "member", "replace", "n3"); code != cli.Usage || !strings.Contains(text, "n3 runs at") {
			c.Errorf("a running member: %d %s", code, text)
		}
		says(c, cli.OK, "", strings.Fields(last)[1:]...)
		if code, text := runAt(c, n1, "member", "remove", "n4"); code != cli.Usage || !strings.Contains(text, "name the id") {
			c.Errorf("two members have the name: %d %s", code, text)
		}
		n4.Start()
		c.Until("it has taken the old place", func() bool {
			v := c.Views()[0]
			if v.Voters < 4 {
				c.Errorf("the cluster has only %d voters", v.Voters)
			}
			return len(v.Members) == 4
		})
		if n4.AwaitVoters(c.Members...)["n4"] != n4.Status().ID {
			c.Error("the old member has stayed")
		}
	})
}

func TestMember_ReplaceIsOneStep(t *testing.T) {
	// veche member replace, begun before the new server runs: it waits, shows how
	// far it is, and swaps the two at once; also when the one that goes leads.
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		leader, follower, founders := c.Leader(), c.Follower(), testbed.Endpoints(c.Members...)
		leader.Put("k", "1", 0)
		n4 := c.Add("n4")
		said := awaitingNewcomer(c.Context(), c, follower, "member", "replace", leader.Name, n4.PeerAddr())
		c.Until("it is added", func() bool { return len(follower.Status().Members) == 4 })
		n4.Serve("--join", founders)
		if text := <-said; !strings.HasPrefix(text, "0 ") || !strings.Contains(text, "n4 has taken the place of "+leader.Name) {
			c.Fatalf("it said %s", text)
		}
		leader.MustExitWith(daemon.ExitRemoved)
		c.Settle(c.Others(leader)...)
		n4.AwaitVoters(c.Others(leader)...)
		n4.MustHave("k", "1")
	})
}

func TestMember_InterruptedAddSaysHowToGoOn(t *testing.T) {
	// Ctrl-C while the newcomer does not run: what is left is a learner, and the
	// command that is printed goes on with it.
	testbed.Virtual(t, 1, func(c *testbed.Cluster) {
		n1 := c.Members[0]
		ctx, cancel := context.WithCancel(c.Context())
		n2 := c.Add("n2")
		said := awaitingNewcomer(ctx, c, n1, "member", "add", n2.PeerAddr())
		c.Until("it is added", func() bool { return len(n1.Status().Members) == 2 })
		cancel()
		if text := <-said; !strings.HasPrefix(text, fmt.Sprint(cli.Failed, " ")) ||
			!child.HasAll(text, "interrupted", "veche member add "+n2.PeerAddr()+" --endpoints "+n1.ClientAddr(), "veche member remove ") {
			c.Fatalf("it said %s", text)
		}
		said = awaitingNewcomer(c.Context(), c, n1, "member", "add", n2.PeerAddr())
		n2.Serve("--join", n1.ClientAddr())
		if text := <-said; !strings.HasPrefix(text, "0 ") || !child.HasAll(text, "is a member already, as learner", "n2 has caught up, and votes now") {
			c.Fatalf("going on said %s", text)
		}
		if text := mustRunAt(c, n1, "member", "add", n2.PeerAddr()); !strings.Contains(text, "votes already") {
			c.Fatalf("once more said %s", text)
		}
	})
}

func TestMember_ListUpdateAndMistakes(t *testing.T) {
	// The small commands on one server, and that what cannot be is told in a
	// sentence with what there is instead.
	testbed.Virtual(t, 1, func(c *testbed.Cluster) {
		n1 := c.Members[0]
		if text := mustRunAt(c, n1, "member", "update", "n1", "--priority", "7"); !strings.Contains(text, "n1 has been updated") {
			c.Error(text)
		}
		mustRunAt(c, n1, "member", "add", "127.0.0.1:9", "--detach", "--name", "late")
		list := mustRunAt(c, n1, "member", "list")
		for _, want := range []string{"n1    ", "voter    yes             7", "learner  no", "127.0.0.1:9", "late"} {
			if !strings.Contains(list, want) {
				c.Errorf("the list lacks %q:\n%s", want, list)
			}
		}
		for _, x := range []struct {
			args, want string
			code       int
		}{
			{"member promote late", "it has not caught up", cli.Failed},
			{"member promote n1", "it is no learner", cli.Failed},
			{"member remove nobody", `no member is called "nobody"; there are `, cli.Usage},
			{"member remove n1", "too few of the voters", cli.Failed},
			{"member add 127.0.0.1", "host:port", cli.Usage},
			{"member add 127.0.0.1:" + strings.Repeat("0", 249) + "1", "at most 259 bytes", cli.Usage},
			{"member add 0.0.0.0:1", "host:port", cli.Usage},
			{"member add 127.0.0.1:8 --name n/1", "cannot be used", cli.Usage},
			{"member update n1", "there is nothing to change", cli.Usage},
			{"member update late --peer " + n1.PeerAddr(), "another member has that peer address", cli.Failed},
			{"member update late --name n1", "another member is named n1", cli.Failed},
			{"member replace n1 " + n1.PeerAddr(), "n1 runs at", cli.Usage},
			{"member replace n1 127.0.0.1:7 --detach", "at another one, this command has to wait", cli.Usage},
			{"transfer --to late", "is a learner", cli.Usage},
			{"transfer --to n1", "n1 leads already", cli.OK},
			{"transfer", "did not take over", cli.Failed},
			{"member list -o xml", "text or json", cli.Usage},
		} {
			if code, text := runAt(c, n1, strings.Fields(x.args)...); code != x.code || !strings.Contains(text, x.want) {
				c.Errorf("veche %s ended with %d and said %q; want %d and %q", x.args, code, text, x.code, x.want)
			}
		}
		// A refusal says nothing about an attempt that had no answer.
		silent := fakePort(c, func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
		var out bytes.Buffer
		both := silent + "," + n1.ClientAddr()
		if code := run(c.Context(), []string{"member", "remove", "n1", "--endpoints", both}, &out, &out); code != cli.Failed ||
			!strings.Contains(out.String(), "too few of the voters") || !strings.Contains(out.String(), "an earlier attempt had no answer") {
			c.Errorf("with an endpoint that does not answer: %d, %q", code, &out)
		}
		mustRunAt(c, n1, "member", "remove", "late")
		// Each of these changes was made durable, and the metrics tell how long it took.
		if !regexp.MustCompile(`(?m)^etcd_disk_wal_fsync_duration_seconds_count [1-9]`).MatchString(fetch(c, "GET", n1.HTTPAddr()+"/metrics", "")) {
			c.Error("no sync was counted")
		}
	})
}

func TestTransfer_MovesLeadership(t *testing.T) {
	// To a named member and to the best one, asked of a follower.
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		leader, to := c.Leader(), c.Follower()
		if text := mustRunAt(c, c.Others(leader, to)[0], "transfer", "--to", to.Name); !strings.Contains(text, "handed over to "+to.Name) {
			c.Error(text)
		}
		if now := c.Settle(); now != to {
			c.Errorf("%s leads", now.Name)
		}
		if text := mustRunAt(c, leader, "transfer"); !strings.Contains(text, to.Name+" handed over to ") {
			c.Error(text)
		}
	})
}

func TestServe_TimingPriorityAndLeasesAreSeen(t *testing.T) {
	// One of three has other election timing and a higher priority, all have lease
	// reads: it comes to lead, holds a lease, and veche status tells all of that.
	testbed.Options{Flags: []string{"--lease-reads", "--clock-drift", "0.1%"}}.Virtual(t, 1, func(c *testbed.Cluster) {
		n1 := c.Members[0]
		n2, n3 := c.Add("n2"), c.Add("n3")
		n2.Serve("--join", n1.ClientAddr())
		n3.Serve("--join", n1.ClientAddr(), "--election-timeout", "200ms-400ms", "--priority", "9")
		c.Until("the preferred one leads, by a lease", func() bool { return c.Settle() == n3 && n3.Status().Lease })
		_, text := runAt(c, n1, "status")
		for _, want := range []string{"the election timeouts of n1 differ from the leader's", "the leader holds a lease for reads", "priorities n3 9", "election timeout 200-400 ms"} {
			if !strings.Contains(text, want) {
				c.Errorf("%q is not in\n%s", want, text)
			}
		}
		n2.Put("k", "1", 0)
		n3.MustHave("k", "1")
		n1.MustHave("k", "1")

		n3.Cut(n1, n2) // its lease expires before it steps down
		for ms := 0; ms < 1000 && n3.Status().Confirmed; ms++ {
			c.Pass(time.Millisecond)
		}
		if r := n3.Status(); r.Role != "leader" || r.Lease {
			c.Errorf("without a majority it is the %s, and has a lease: %v", r.Role, r.Lease)
		}
	})
}

func TestProgress_TellsHowLong(t *testing.T) {
	// The line of a newcomer from what is known of it, with rates over two looks.
	at := time.Unix(0, 0)
	var r rateMeter
	for _, x := range []struct {
		c     catchUp
		after time.Duration
		want  string
	}{
		{catchUp{}, 0, "waits for its server to be started"},
		{catchUp{started: true}, 0, "there is no leader; waiting"},
		{catchUp{started: true, led: true}, 0, "the leader does not hear it; is its server still running?"},
		{catchUp{started: true, led: true, heard: true, bytes: 1 << 20, total: 10 << 20}, 0, "snapshot, 1.0 MiB of 10.0 MiB"},
		{catchUp{started: true, led: true, heard: true, bytes: 3 << 20, total: 10 << 20}, time.Second, "snapshot, 3.0 MiB of 10.0 MiB, 2.0 MiB/s, 4s left"},
		{catchUp{started: true, led: true, heard: true, match: 1000, last: 12345}, 2 * time.Second, "entry 1_000 of 12_345"},
		{catchUp{started: true, led: true, heard: true, match: 2000, last: 12345}, 3 * time.Second, "entry 2_000 of 12_345, 1_000 entries/s, 10s left"},
		{catchUp{started: true, led: true, heard: true, match: 2000, last: 2000}, 3 * time.Second, "entry 2_000 of 2_000"},
	} {
		if got := x.c.text(&r, at.Add(x.after)); got != x.want {
			t.Errorf("got  %s\nwant %s", got, x.want)
		}
	}
	if got := leftText(1e9); got != "more than a day" {
		t.Error(got)
	}
}

func TestFindMember_NameBeforeIdBeforeAddress(t *testing.T) {
	// A member may be named as another one's id is spelled.
	r := &server.StatusReport{Members: []server.MemberReport{
		{ID: 0xbee, Name: "n1", Peer: "h:1", Client: "h:2"}, {ID: 2, Name: "bee", Peer: "h:3"}, {ID: 3, Peer: "h:4"},
	}}
	for who, want := range map[string]server.ID{"n1": 0xbee, "bee": 2, "0xBEE": 0xbee, "h:2": 0xbee, "http://h:3": 2, "3": 3, "h:4": 3} {
		if m, err := findMember(r, who); err != nil || m.ID != want {
			t.Errorf("%s is %v, %v", who, m, err)
		}
	}
	if _, err := findMember(r, ""); err == nil {
		t.Error("an empty name is somebody's")
	}
}
