package main

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"veche/internal/daemon/cli"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// foundAnew replaces a lone server by one of a new cluster.
func foundAnew(m *testbed.Member) {
	m.Kill()
	m.Wipe()
	m.Found()
	m.MustLog("LEADS")
}

// Goal: while its own cluster is silent, a steward uses no other one at its endpoints, whether that
// is empty or further ahead.
func TestIdentity_AnotherClusterIsRefused(t *testing.T) {
	t.Parallel()
	for name, found := range map[string]func(*testbed.Member){
		"found": func(x *testbed.Member) {
			x.Found()
			x.MustLog("LEADS")
		},
		"elect": func(x *testbed.Member) {
			x.Name = "x"
			loneFounder(x).NextToken()
		},
	} {
		t.Run(name, func(t *testing.T) {
			testbed.Virtual(t, 1, func(bed *testbed.Cluster) {
				own, x, m := bed.Members[0], bed.Add("n1"), bed.Add("candidate")
				own.Put("a", "b", 0)
				w := m.Elect(shortTTL, endpointsFlag(own, x)).Work("job")
				first := w.NextToken()
				found(x)
				own.Pause()
				m.MustLog("refusing an endpoint", x.ClientAddr(), "another cluster", "Correct the endpoints")
				m.MustLog("lost the lease", "could not be renewed")
				own.Resume()
				if next := w.NextToken(); next <= first || next > first+10 {
					bed.Errorf("the token %d follows %d", next, first)
				}
				if queues := mustRunAt(bed, x, "elections"); strings.Contains(queues, m.Name) {
					bed.Errorf("the other cluster has\n%s", queues)
				}
			})
		})
	}
}

// Goal: a steward refuses data that went back, and follows each deliberate successor with a larger
// token. Method: replace its only server by an old copy, by the same backup in both formats, and by
// a new cluster.
func TestIdentity_OnlyASuccessorIsFollowed(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	testbed.Virtual(t, 1, func(bed *testbed.Cluster) {
		n1, m, backups := bed.Members[0], bed.Add("candidate"), bed.TempDir()
		n1.Kill()
		older := copyOfDir(bed, n1)
		n1.Start()
		n1.MustLog("LEADS")
		w := m.Elect(shortTTL, endpointsFlag(n1)).Work("job")
		token := w.NextToken()
		mustRunAt(bed, n1, "backup", filepath.Join(backups, "own"))
		mustRunAt(bed, n1, "backup", "--format=etcd", filepath.Join(backups, "etcd"))
		id := regexp.MustCompile(`cluster ([0-9a-f]{32})`).FindStringSubmatch(mustRunAt(bed, n1, "status"))[1]

		n1.Kill()
		n1.Serve("--data-dir", older)
		n1.MustLog("LEADS")
		m.MustLog("refusing an endpoint", "its revision 1 is below 2", "--bump-revision")
		for _, file := range []string{"etcd", "own", "etcd"} {
			n1.Kill()
			n1.Wipe()
			says(bed, cli.OK, "", "restore", filepath.Join(backups, file), "--name=n1", "--data-dir", n1.Dir())
			n1.Serve()
			n1.MustLog("LEADS")
			m.MustLog("following a cluster that was restored")
			next := w.NextToken()
			if next <= token {
				bed.Fatalf("after a restore of the file %q the token %d follows %d", file, next, token)
			}
			token = next
		}
		electOnce(bed, "other", shortTTL, endpointsFlag(n1), "--cluster-id="+id)

		foundAnew(n1)
		m.MustLog("refusing an endpoint", "another cluster")
		late := bed.Add("late")
		refusing := late.Elect(longTTL, endpointsFlag(n1), "--cluster-id="+id).Work("job")
		late.MustLog("refusing an endpoint", "another cluster")
		if bed.Pass(3 * time.Second); len(refusing.Jobs()) > 0 {
			bed.Errorf("a steward for the old cluster has run %v in the new one", refusing.Jobs())
		}
	})
}

// Goal: what a steward knows of its cluster binds the application's next steward.
func TestIdentity_OutlivesTheSteward(t *testing.T) {
	t.Parallel()
	testbed.Virtual(t, 1, func(bed *testbed.Cluster) {
		n1, m := bed.Members[0], bed.Add("candidate")
		start := func(known string) *testbed.Application {
			m.Env = []string{"VECHE_KNOWN=" + known}
			app := m.Elect(longTTL, endpointsFlag(n1))
			app.Say("campaign job")
			return app
		}
		first := start("nothing")
		first.MustHear("known ", "@2")
		first.Expect("elected job 2")
		first.Say("follow key")
		n1.Put("key", "value", 0)
		known := strings.TrimPrefix(first.MustHear("known ", "@3"), "known ") // which is no token of its own
		m.Kill()
		foundAnew(n1)
		start(known)
		m.MustLog("refusing an endpoint", "another cluster")
		m.Kill()
		start("garbage")
		m.MustExitWith(cli.Usage, "VECHE_KNOWN")
	})
}

// Goal: a voter tells its cluster, also without an election, and is not bound by what an earlier steward knew.
func TestIdentity_IsToldByAVoter(t *testing.T) {
	t.Parallel()
	testbed.Virtual(t, 0, func(bed *testbed.Cluster) {
		const other = "0123456789abcdef"
		m := bed.Add("a")
		m.Env = []string{"VECHE_KNOWN=" + other + "@1"}
		if line := m.Elect(longTTL, peersFlag(m)).MustHear("known ", "@"); strings.Contains(line, other) {
			bed.Errorf("the voter of a new cluster says %q", line)
		}
	})
}
