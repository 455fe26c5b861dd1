package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"veche/internal/daemon/cli"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/wal"
)

// runRecover runs the subcommand, with what a person types.
func runRecover(c *testbed.Cluster, typed string, args ...string) (int, string) {
	c.Helper()
	var out bytes.Buffer
	root := rootCommand()
	root.SetArgs(append([]string{"recover"}, args...))
	root.SetIn(strings.NewReader(typed))
	root.SetOut(&out)
	root.SetErr(&out)
	code := cli.OK
	if err := root.ExecuteContext(c.Context()); err != nil {
		code = cli.Failed
		if e, ok := err.(*cli.Error); ok {
			code = e.Code
		}
		out.WriteString(err.Error())
	}
	return code, out.String()
}

func TestRecover_SurvivorBeginsAnEpochOfItsOwn(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	// With a log that was cut, and with one that still holds all behind its snapshot.
	for name, maxLog := range map[string]string{"cut": "2MiB", "whole": "64MiB"} {
		t.Run(name, func(t *testing.T) {
			testbed.Options{Flags: []string{"--snapshot-bytes", "1MiB", "--max-log-bytes", maxLog}}.Virtual(t, 3, survive)
		})
	}
}

func survive(c *testbed.Cluster) {
	// Two of three are killed and their disks deleted. The survivor is recovered:
	// it asks, keeps its old directory, has all its data, and serves by the command
	// line that it had. An old member that comes back from a copy of its disk is
	// heard by nobody; two new ones join.
	n1, n2, n3 := c.Members[0], c.Members[1], c.Members[2]
	for _, key := range []string{"a", "b", "c"} {
		n2.Put(key, "1", 0)
	}
	large := strings.Repeat("x", 64<<10)
	for k := range 48 { // 3 MiB: a snapshot, a log that is cut, and some entries behind it
		n2.Put("large/"+string(rune('0'+k)), large, 0)
	}
	n2.Put("behind the snapshot", "1", 0)
	c.Settle()
	for _, m := range c.Members {
		m.Kill()
	}
	copied := copyOfDir(c, n3)
	n2.Wipe()
	n3.Wipe()
	dir := n1.Dir()
	for _, x := range []struct {
		typed, want string
		code        int
		args        []string
	}{
		{"", "n2 (", cli.OK, []string{"--dry-run"}},
		{"no\n", "nothing was changed", cli.Failed, nil},
		{"", "pass --yes to confirm", cli.Usage, nil},
	} {
		if code, text := runRecover(c, x.typed, append(x.args, "--data-dir", dir)...); code != x.code || !strings.Contains(text, x.want) {
			c.Fatalf("recover %v ended with %d: %s", x.args, code, text)
		}
	}
	before, _, err := wal.ReadIdentity(wal.OS(), dir)
	testenv.Check(c, err)
	code, text := runRecover(c, "yes\n", "--data-dir", dir)
	if code != cli.OK {
		c.Fatalf("recover ended with %d: %s", code, text)
	}
	for _, want := range []string{"committed for certain", "n2 (", "n3 (", "a cluster of one now", filepath.Join(dir, "before-recovery")} {
		if !strings.Contains(text, want) {
			c.Errorf("it did not say %q:\n%s", want, text)
		}
	}
	after, _, err := wal.ReadIdentity(wal.OS(), dir)
	if err != nil || after != before {
		c.Fatalf("it was %v, and is %v (%v)", before, after, err)
	}
	if kept, _, err := wal.ReadIdentity(wal.OS(), filepath.Join(dir, "before-recovery")); err != nil || kept != before {
		c.Fatalf("what was kept is %v (%v)", kept, err)
	}

	n1.Start()
	for _, key := range []string{"a", "b", "c"} {
		n1.MustHave(key, "1")
	}
	if !strings.Contains(n1.Logs(), "what=\"veche recover or") {
		c.Error("the log does not say that the cluster was recovered")
	}
	// An old member, from a copy of its disk: to itself it is still of the old cluster.
	testenv.Check(c, os.Rename(copied, n3.Dir()))
	n3.Start()
	n1.Put("after", "1", 0)
	n1.MustLog("another cluster")
	c.Until("the old member has no leader", func() bool { return n3.Status().Leader.ID == 0 })
	n4 := c.Add("n4")
	n4.Serve("--join", testbed.Endpoints(n1, n2, n3))
	n4.MustExitWith(cli.Usage, "the endpoints belong to 2 clusters")
	n3.Kill()
	n4.Start()
	n4.AwaitVoters(n1, n4)
	n5 := addVoter(c, "n5", n1, n2, n3)
	n1.AwaitVoters(n1, n4, n5)
	n1.Kill()
	c.Settle(n4, n5)
	for key, value := range map[string]string{"a": "1", "after": "1", "large/0": large, "large/" + string(rune('0'+47)): large} {
		n5.MustHave(key, value)
	}
}

func TestRecover_RefusesWhatNeedsNone(t *testing.T) {
	// A cluster of one has its majority, a running server its directory, and
	// what is no data directory is none.
	testbed.Virtual(t, 1, func(c *testbed.Cluster) {
		n1 := c.Members[0]
		n1.Put("k", "1", 0)
		if code, text := runRecover(c, "", "--yes", "--data-dir", n1.Dir()); code != cli.Usage || !strings.Contains(text, "in use") {
			c.Errorf("running: %d %s", code, text)
		}
		n1.Kill()
		if code, text := runRecover(c, "", "--yes", "--data-dir", n1.Dir()); code != cli.Usage || !strings.Contains(text, "only voter") {
			c.Errorf("a single voter: %d %s", code, text)
		}
		if code, text := runRecover(c, "", "--yes", "--data-dir", c.TempDir()); code != cli.Usage || !strings.Contains(text, "no identity") {
			c.Errorf("no data directory: %d %s", code, text)
		}
		if code, text := runRecover(c, "", "--yes"); code != cli.Usage || !strings.Contains(text, "--data-dir") {
			c.Errorf("nothing said: %d %s", code, text)
		}
	})
}

// Goal: recover refuses a founder without data, and names the alternative. Method: start one of three, and kill it.
func TestRecover_RefusesAFounderWithoutData(t *testing.T) {
	t.Parallel()
	testbed.Virtual(t, 0, func(c *testbed.Cluster) {
		addFounders(c, 3)
		n1 := c.Members[0]
		n1.Serve()
		n1.MustLog("have not answered: start them")
		n1.Kill()
		if code, text := runRecover(c, "", "--yes", "--data-dir", n1.Dir()); code == 0 || !strings.Contains(text, "found a new cluster") {
			c.Errorf("%d %s", code, text)
		}
	})
}
