package elect

import (
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"veche/internal/dev/testenv"
)

// Goal: after each kind of restore, a steward that has never seen the old cluster begins its term only when the old
// master has ended, also at a member that has joined since. Keys are served at once, and a restart brings no new wait.
// Method: the new cluster has other addresses, so the old master learns nothing. Both commands take one lock.
func TestSuccession_NoTermBesideTheOldMaster(t *testing.T) {
	for name, repair := range map[string][]string{
		"restore":       {"restore", "own", "--name=n1", "--data-dir=new"},
		"etcd's format": {"restore", "etcd", "--name=n1", "--data-dir=new"},
		"recover":       {"recover", "--data-dir=old", "--to=new", "--yes"},
	} {
		t.Run(name, func(t *testing.T) {
			s, at := emptyStage(t, 5)
			job := []string{"job", "--ttl=4s", "--", "sh", "-c", "exec 9>lock; flock -n 9 && echo alone || echo second; read line"}
			join := func(dir, cluster string) *proc {
				return s.start(s.veche, "serve", "--name=n2", "--data-dir", dir, "--join", cluster,
					"--listen-client", at[3], "--listen-peer", at[4], "--listen-http=127.0.0.1:0")
			}
			old, lost := s.server("found", "old", at), join("lost", at[0])
			if !testenv.Await(time.Minute, 50*time.Millisecond, func() bool {
				members, _ := exec.Command(s.veche, "member", "list", "--endpoints", at[0]).Output()
				return strings.Count(string(members), " voter ") == 2
			}) {
				t.Fatal("the second member does not vote")
			}
			s.run("backup", "--endpoints", at[0], "own")
			s.run("backup", "--endpoints", at[0], "--format=etcd", "etcd")
			s.endpoints = at[0]
			s.elect(job...).out.expect("alone")
			old.kill()
			lost.kill()

			s.run(repair...)
			s.server("serve", "new", []string{at[2], at[1]})
			joined := join("joined", at[2])
			s.endpoints = at[3]
			next, patient := s.elect(job...), s.elect("other", "--ttl=10m", "--", "true")
			patient.log.await("beginning no term yet", "restored or recovered", "for=12m")
			s.run("put", "--endpoints", at[2], "key", "value")
			next.out.expect("alone")

			joined.signal(syscall.SIGTERM)
			joined.exits(0)
			join("joined", at[2])
			later := s.elect("third", "--ttl=4s", "--", "true")
			if later.exits(0); strings.Contains(later.log.String(), "no term yet") {
				t.Error("a steward has waited again after a restart")
			}
		})
	}
}
