package main

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"veche/internal/daemon/cli"
	"veche/internal/dev/child"
	"veche/internal/dev/testbed"
)

// loneFounder starts a voter with a list of one, which is a candidate.
func loneFounder(m *testbed.Member) *testbed.Worker { return startVoter(m, peersFlag(m)).Work("job") }

// A grownCluster was founded by a with a list of one. Then b and c have joined it, which are no candidates.
type grownCluster struct {
	a, b, c *testbed.Member
	master  *testbed.Worker // of a
	token   int64           // of its first job
	warning string          // the latest of a
}

func growFromOne(bed *testbed.Cluster) (g grownCluster) {
	bed.Helper()
	g.a, g.b, g.c = addABC(bed)
	g.master = loneFounder(g.a)
	g.token = g.master.NextToken()
	startVoter(g.b, "--join="+g.a.ClientAddr(), "--listen-peer="+g.b.PeerAddr())
	g.a.MustLog("WARN", "further voters: b.")
	startVoter(g.c, "--join="+g.a.ClientAddr(), "--listen-peer="+g.c.PeerAddr())
	g.warning = g.a.MustLog("WARN", "further voters: b, c.")
	g.b.MustLog("can vote now")
	g.c.MustLog("can vote now")
	return g
}

// mustNotFound starts a lone founder, which must exit with some words before any job.
func mustNotFound(bed *testbed.Cluster, m *testbed.Member, words ...string) {
	bed.Helper()
	w := loneFounder(m)
	m.MustExitWith(exitRefused, words...)
	if jobs := w.Jobs(); len(jobs) > 0 {
		bed.Fatalf("it has run the jobs %v", jobs)
	}
}

// mustBeDated fails unless a token lies between a date and the present, in microseconds.
func mustBeDated(bed *testbed.Cluster, token int64, since time.Time) {
	bed.Helper()
	if token < since.UnixMicro() {
		bed.Fatalf("the first token is %d, and the date was already %d", token, since.UnixMicro())
	}
	if now := time.Now().UnixMicro(); token > now {
		bed.Fatalf("the first token is %d, and the date is only %d", token, now)
	}
}

// Goal: a founder that has lost its disk starts no second master beside the cluster that has grown
// from it, now or at a later start, and joins that. The list that it has advised is safe and works.
func TestFounding_LoneFounderListensFirst(t *testing.T) {
	t.Parallel()
	testbed.Virtual(t, 0, func(bed *testbed.Cluster) {
		g := growFromOne(bed)
		a, list := g.a, peersFlag(g.a, g.b, g.c)
		if !strings.Contains(g.warning, list+", which is the setting peers") {
			bed.Errorf("the warning lacks the safe list: %s", g.warning)
		}
		awaitSaying(bed, g.b, "status", "warning from a", "second cluster", list)

		g.master.Leave()
		safe := startVoter(a, list).Work("job")
		safe.NextToken()
		if safe.Leave(); strings.Contains(a.Log(), "further voters") {
			bed.Error("the safe list gets the warning")
		}

		a.Wipe()
		g.c.Kill() // b alone cannot take it in
		first := loneFounder(a)
		a.MustLog("ERROR", "no quorum to take it in")
		a.Kill()
		g.b.Kill() // it needs no second dial
		second := loneFounder(a)
		if a.MustLog("ERROR", "bootstraps no other", "claimed"); len(first.Jobs())+len(second.Jobs()) > 0 {
			bed.Fatalf("it has run the jobs %v and %v", first.Jobs(), second.Jobs())
		}
		g.b.Start()
		g.c.Start()
		if token := second.NextToken(); token <= g.token || token > g.token+1000 {
			bed.Errorf("the token %d is not of the cluster that has given out %d", token, g.token)
		}
		a.AwaitVoters(a, g.b, g.c)
	})
}

// Goal: if the others were out of reach, the second cluster ends for good when they return.
func TestFounding_SecondClusterGivesWay(t *testing.T) {
	t.Parallel()
	testbed.Virtual(t, 0, func(bed *testbed.Cluster) {
		g := growFromOne(bed)
		g.c.Stop()
		g.b.Stop()
		g.master.Leave()
		g.a.Wipe()
		second := loneFounder(g.a)
		second.NextToken()
		second.Leave()
		loneFounder(g.a).NextToken() // the rule outlasts the process that has founded
		g.b.Start()
		g.a.MustExitWith(exitRefused, "is a second one", "has ended for good")
		g.b.Stop()
		mustNotFound(bed, g.a)
	})
}

// Goal: a recovered voter with a list of one goes on, although its old cluster dials it.
func TestFounding_RecoveryIsDeliberate(t *testing.T) {
	t.Parallel()
	testbed.Virtual(t, 0, func(bed *testbed.Cluster) {
		g := growFromOne(bed)
		g.c.Stop()
		g.master.Leave()
		says(bed, cli.OK, "", "recover", "--data-dir", g.a.Dir(), "--yes")
		next := loneFounder(g.a).NextToken()
		if next <= g.token {
			bed.Errorf("the token %d follows %d", next, g.token)
		}
		if now := time.Now().UnixMicro(); next > now+1000 {
			bed.Errorf("the token %d is ahead of the date %d", next, now)
		}
		g.a.MustLog("refused a connection", "another cluster")
		mustRunAt(bed, g.a, "put", "still", "running")
	})
}

// Goal: a voter sets the first token if a voter of another cluster had begun that, as after a recovery.
// Method: a server writes the claim of that one into a new store.
func TestFounding_GoesOnWithoutAForeignOpener(t *testing.T) {
	t.Parallel()
	testbed.Virtual(t, 1, func(bed *testbed.Cluster) {
		m := bed.Members[0]
		m.Put("/veche/opener", "b2", 0)
		m.Stop()
		before := time.Now()
		mustBeDated(bed, loneFounder(m).NextToken(), before)
	})
}

// Goal: tokens rise when all voters have lost their disks, and a voter logs why its list is not in effect.
func TestFounding_TokensBeginFromTheDate(t *testing.T) {
	t.Parallel()
	testbed.Virtual(t, 0, func(bed *testbed.Cluster) {
		a, b, c := addABC(bed)
		two, three := peersFlag(a, b), peersFlag(a, b, c)
		found := func() *testbed.Worker {
			before := time.Now()
			master := startVoter(a, three).Work("job")
			startVoter(b, three)
			startVoter(c, three)
			mustBeDated(bed, master.NextToken(), before)
			return master
		}
		found().Leave()
		bed.StopAll()
		for _, m := range bed.Members {
			m.Wipe()
		}
		master := found()

		b.MustLog("can vote now")
		b.Stop()
		startVoter(b, two)
		b.MustLog("the list a, b is not in effect; it waits for a to get that list")

		b.Stop()
		c.Stop()
		master.Leave()
		text := says(bed, cli.OK, "", "recover", "--data-dir", a.Dir(), "--yes", "--bump-revision=3600000000")
		if !child.HasAll(text, "warning", "ahead of this machine's date") {
			bed.Errorf("the recovery does not warn of the date:\n%s", text)
		}
		startVoter(a, two)
		a.MustLog("waits for b to run and join")
		b.Start() // with its directory of the old cluster, which has no quorum without c
		a.AwaitVoters(a, b)
	})
}

// Goal: any two of three restored voters elect a master, with a higher token. Method: restore the
// backup of a lone voter for a list of three, and start the last two.
func TestFounding_RestoredVotersElect(t *testing.T) {
	t.Parallel()
	testbed.Virtual(t, 0, func(bed *testbed.Cluster) {
		a, b, c := addABC(bed)
		old, backup := loneFounder(a), filepath.Join(bed.TempDir(), "backup")
		before := old.NextToken()
		mustRunAt(bed, a, "backup", backup)
		old.Leave()
		for _, m := range bed.Others(a) {
			says(bed, cli.OK, "", "restore", backup, "--name", m.Name, "--data-dir", m.Dir(),
				"--initial-cluster", testbed.List(a, b, c))
		}
		next := startVoter(b, peersFlag(a, b, c)).Work("job")
		b.MustLog("waits until 2 of the 3 voters")
		startVoter(c, peersFlag(a, b, c))
		if after := next.NextToken(); after <= before {
			bed.Errorf("the token %d follows %d", after, before)
		}
	})
}

// Goal: an operator can replace a voter that has lost its disk by hand, and it then counts.
func TestPeers_ReplaceALostDisk(t *testing.T) {
	t.Parallel()
	testbed.Virtual(t, 0, func(bed *testbed.Cluster) {
		a, b, c := addABC(bed)
		list, join := peersFlag(a, b, c), "--join="+a.ClientAddr()
		master := startVoter(a, list, longTTL).Work("job")
		startVoter(b, list, longTTL)
		startVoter(c, list, longTTL)
		master.NextToken()
		c.AwaitVoters(a, b, c)
		c.Stop()
		c.Wipe()

		mustRunAt(bed, a, "member", "replace", "c", "--detach")
		elsewhere := addAtLocalhost(bed, "c")
		startVoter(elsewhere, join, longTTL)
		elsewhere.MustExit("has a member named c", "--listen-peer")
		joined := startVoter(c, join, longTTL, "--listen-peer="+c.PeerAddr()).Work("job")
		c.MustLog("msg=waiting", "master=a")
		bed.Until("c has replaced the old member", func() bool {
			_, table := runAt(bed, a, "member", "list")
			return strings.Count(table, "\n") == 4 && strings.Count(table, " voter ") == 3
		})
		joined.Leave()
		heir := startVoter(c, list, longTTL).Work("job")
		c.MustLog("msg=waiting", "master=a")
		b.Stop()
		master.Leave()
		c.MustLog("msg=elected")
		heir.NextToken()
	})
}
