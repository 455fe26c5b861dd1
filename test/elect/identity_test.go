//go:build system

package elect

import (
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"veche/internal/dev/child"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// reportsToken is a command that prints its token, and runs until it is ended.
var reportsToken = []string{"--", "sh", "-c", "echo $VECHE_TOKEN; read line"}

// tokenOf returns the next token that reportsToken prints.
func tokenOf(p *child.Process) int64 { return must(strconv.ParseInt(p.Out.Await(), 10, 64)) }

// Goal: while its own cluster is silent, a steward uses no other one at its endpoints, whether that
// is empty or further ahead.
func TestIdentity_AnotherClusterIsRefused(t *testing.T) {
	for _, other := range []string{"found", "elect"} {
		t.Run(other, func(t *testing.T) {
			s := newShell(t, 0, testbed.Options{})
			own, x := s.Add("n1"), s.Add("n1")
			own.Found()
			own.MustLog("LEADS")
			s.run("put", "--endpoints", own.ClientAddr(), "a", "b")
			s.endpoints = testbed.Endpoints(own, x)
			a := s.elect(append([]string{"job", short}, reportsToken...)...)
			first := tokenOf(a)
			if other == "found" {
				x.Found()
				x.MustLog("LEADS")
			} else {
				x.Name = "x"
				tokenOf(s.founder(x))
			}
			own.Pause()
			a.Log.Await("refusing an endpoint", x.ClientAddr(), "another cluster", "Correct the endpoints")
			a.Log.Await("lost the lease", "could not be renewed")
			own.Resume()
			if next := tokenOf(a); next <= first || next > first+10 {
				t.Errorf("the token %d follows %d", next, first)
			}
			if leases := s.run("elections", "--endpoints", x.ClientAddr()).Out.Await(); strings.Contains(leases, must(os.Hostname())) {
				t.Errorf("the other cluster has %s", leases)
			}
		})
	}
}

// Goal: a steward refuses data that went back, and follows each deliberate successor with a larger
// token. Method: replace its only server by an old copy, by the same backup in both formats, and by
// a new cluster.
func TestIdentity_OnlyASuccessorIsFollowed(t *testing.T) {
	s := newShell(t, 0, testbed.Options{})
	server, older := s.Add("n1"), filepath.Join(s.dir, "copy")
	s.endpoints = server.ClientAddr()
	server.Found()
	server.MustLog("LEADS")
	server.Kill()
	testenv.Check(t, os.CopyFS(older, os.DirFS(server.Dir())))
	server.Start()
	server.MustLog("LEADS")
	a := s.elect(append([]string{"job", short}, reportsToken...)...)
	token := tokenOf(a)
	s.run("backup", "--endpoints", s.endpoints, "own")
	s.run("backup", "--endpoints", s.endpoints, "--format=etcd", "etcd")
	id := regexp.MustCompile(`cluster ([0-9a-f]{32})`).FindStringSubmatch(s.run("status", "--endpoints", s.endpoints).Out.Await("cluster "))[1]

	server.Kill()
	server.Serve("--data-dir", older)
	server.MustLog("LEADS")
	a.Log.Await("refusing an endpoint", "its revision 1 is below 2", "--bump-revision")
	for _, file := range []string{"etcd", "own", "etcd"} {
		server.Kill()
		server.Wipe()
		s.run("restore", file, "--name=n1", "--data-dir", server.Dir())
		server.Serve()
		server.MustLog("LEADS")
		a.Log.Await("following a cluster that was restored")
		next := tokenOf(a)
		if next <= token {
			t.Fatalf("after a restore of the file %q the token %d follows %d", file, next, token)
		}
		token = next
	}
	s.elect("other", short, "--cluster-id", id, "--", "true").MustExit(0)

	server.Kill()
	server.Wipe()
	server.Found()
	server.MustLog("LEADS")
	a.Log.Await("refusing an endpoint", "another cluster")
	late := s.elect("job", "--cluster-id", id, "--wait=3s", "--", "true")
	late.MustExit(124)
	late.Log.Await("refusing an endpoint", "another cluster")
}

// Goal: what a steward knows of its cluster binds the application's next steward.
func TestIdentity_OutlivesTheSteward(t *testing.T) {
	s := newShell(t, 0, testbed.Options{})
	server := s.Add("n1")
	steward := func(known string) *child.Process {
		p := s.start("env", "VECHE_KNOWN="+known, s.veche, "elect", "--stdio", "--ttl=10m", "--endpoints", server.ClientAddr())
		p.Say("hello 1 0\ncampaign job")
		return p
	}
	server.Found()
	server.MustLog("LEADS")
	first := steward("nothing")
	first.Out.Await("known ", "@2")
	first.Out.Expect("elected job 2")
	first.Say("follow key")
	s.run("put", "--endpoints", server.ClientAddr(), "key", "value")
	known := strings.TrimPrefix(first.Out.Await("known ", "@3"), "known ") // which is no token of its own
	first.Signal(os.Kill)
	first.MustExit(-1)
	server.Kill()
	server.Wipe()
	server.Found()
	server.MustLog("LEADS")
	steward(known).Log.Await("refusing an endpoint", "another cluster")
	steward("garbage").Out.Await("fatal", "VECHE_KNOWN")
}
