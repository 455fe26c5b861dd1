package elect

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"veche/internal/dev/loopback"
)

// reportsToken is a command that prints its token, and runs until it is ended.
var reportsToken = []string{"--", "sh", "-c", "echo $VECHE_TOKEN; read line"}

// emptyStage returns a stage without a cluster, and some free addresses.
func emptyStage(t *testing.T, addresses int) (s *stage, addrs []string) {
	t.Helper()
	t.Parallel()
	held, claims, err := loopback.HoldPorts(addresses)
	if err != nil {
		t.Fatal(err)
	}
	for i, l := range held {
		addrs = append(addrs, l.Addr().String())
		l.Close()
		t.Cleanup(func() { claims[i].Close() })
	}
	return &stage{T: t, veche: program(t), dir: t.TempDir()}, addrs
}

// server runs veche found or veche serve with the client address at[0] and the peer address at[1].
func (s *stage) server(verb, dir string, at []string) *proc {
	p := s.start(s.veche, verb, "--name=n1", "--data-dir", dir, "--listen-client", at[0], "--listen-peer", at[1], "--listen-http=127.0.0.1:0")
	p.log.await("LEADS")
	return p
}

func (s *stage) run(args ...string) *proc {
	s.Helper()
	p := s.start(s.veche, args...)
	p.exits(0)
	return p
}

func (p *proc) kill() { p.signal(syscall.SIGKILL); <-p.ended }

// token returns the next token that reportsToken prints.
func (p *proc) token() int64 { return must(strconv.ParseInt(p.out.await(), 10, 64)) }

// Goal: while its own cluster is silent, a steward uses no other one at its endpoints, whether that
// is empty or further ahead.
func TestIdentity_AnotherClusterIsRefused(t *testing.T) {
	for _, other := range []string{"found", "elect"} {
		t.Run(other, func(t *testing.T) {
			s, at := emptyStage(t, 4)
			own := s.server("found", "own", at)
			s.run("put", "--endpoints", at[0], "a", "b")
			s.endpoints = at[0] + "," + at[2]
			a := s.elect(append([]string{"job", short}, reportsToken...)...)
			first := a.token()
			if other == "found" {
				s.server("found", "other", at[2:])
			} else {
				s.voter("x", "--peers=x="+at[3], "--listen-client", at[2]).token()
			}
			own.signal(syscall.SIGSTOP)
			a.log.await("refusing an endpoint", at[2], "another cluster", "Correct the endpoints")
			a.log.await("lost the lease", "could not be renewed")
			own.signal(syscall.SIGCONT)
			if next := a.token(); next <= first || next > first+10 {
				t.Errorf("the token %d follows %d", next, first)
			}
			if leases := s.run("elections", "--endpoints", at[2]).out.await(); strings.Contains(leases, must(os.Hostname())) {
				t.Errorf("the other cluster has %s", leases)
			}
		})
	}
}

// Goal: a steward refuses data that went back, and follows each deliberate successor with a larger
// token. Method: replace its only server by an old copy, by the same backup in both formats, and by
// a new cluster.
func TestIdentity_OnlyASuccessorIsFollowed(t *testing.T) {
	s, at := emptyStage(t, 2)
	s.endpoints = at[0]
	s.server("found", "first", at).kill()
	if err := os.CopyFS(filepath.Join(s.dir, "copy"), os.DirFS(filepath.Join(s.dir, "first"))); err != nil {
		t.Fatal(err)
	}
	server := s.server("serve", "first", at)
	a := s.elect(append([]string{"job", short}, reportsToken...)...)
	token := a.token()
	s.run("backup", "--endpoints", at[0], "own")
	s.run("backup", "--endpoints", at[0], "--format=etcd", "etcd")
	id := regexp.MustCompile(`cluster ([0-9a-f]{32})`).FindStringSubmatch(s.run("status", "--endpoints", at[0]).out.await("cluster "))[1]

	server.kill()
	server = s.server("serve", "copy", at)
	a.log.await("refusing an endpoint", "its revision 1 is below 2", "--bump-revision")
	for _, file := range []string{"etcd", "own", "etcd"} {
		server.kill()
		dir := fmt.Sprint(file, token)
		s.run("restore", file, "--name=n1", "--data-dir", dir)
		server = s.server("serve", dir, at)
		a.log.await("following a cluster that was restored")
		next := a.token()
		if next <= token {
			t.Fatalf("after a restore of the file %q the token %d follows %d", file, next, token)
		}
		token = next
	}
	s.elect("other", short, "--cluster-id", id, "--", "true").exits(0)

	server.kill()
	s.server("found", "new", at)
	a.log.await("refusing an endpoint", "another cluster")
	late := s.elect("job", "--cluster-id", id, "--wait=3s", "--", "true")
	late.exits(124)
	late.log.await("refusing an endpoint", "another cluster")
}

// Goal: what a steward knows of its cluster binds the application's next steward.
func TestIdentity_OutlivesTheSteward(t *testing.T) {
	s, at := emptyStage(t, 2)
	steward := func(known string) *proc {
		p := s.start("env", "VECHE_KNOWN="+known, s.veche, "elect", "--stdio", "--ttl=10m", "--endpoints", at[0])
		p.say("hello 1 0\ncampaign job")
		return p
	}
	server := s.server("found", "first", at)
	first := steward("nothing")
	first.out.await("known ", "@2")
	first.out.expect("elected job 2")
	first.say("follow key")
	s.run("put", "--endpoints", at[0], "key", "value")
	known := strings.TrimPrefix(first.out.await("known ", "@3"), "known ") // which is no token of its own
	first.kill()
	server.kill()
	s.server("found", "second", at)
	steward(known).log.await("refusing an endpoint", "another cluster")
	steward("garbage").out.await("fatal", "VECHE_KNOWN")
}
