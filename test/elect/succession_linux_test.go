//go:build system

package elect

import (
	"path/filepath"
	"strings"
	"testing"

	"veche/internal/dev/testbed"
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
			s := newShell(t, 0, testbed.Options{})
			job := []string{"job", "--ttl=4s", "--", "sh", "-c", "exec 9>lock; flock -n 9 && echo alone || echo second; read line"}
			old, second, heir := s.Add("n1"), s.Add("n2"), s.Add("n1")
			old.Found("--data-dir", filepath.Join(s.dir, "old"))
			old.MustLog("LEADS")
			second.Serve("--join", old.ClientAddr())
			old.AwaitVoters(old, second)
			s.run("backup", "--endpoints", old.ClientAddr(), "own")
			s.run("backup", "--endpoints", old.ClientAddr(), "--format=etcd", "etcd")
			s.endpoints = old.ClientAddr()
			s.elect(job...).Out.Expect("alone")
			old.Kill()
			second.Kill()
			second.Wipe()

			s.run(repair...)
			heir.Serve("--data-dir", filepath.Join(s.dir, "new"), "--listen-peer", old.PeerAddr())
			heir.MustLog("LEADS")
			second.Serve("--join", heir.ClientAddr())
			s.endpoints = second.ClientAddr()
			next, patient := s.elect(job...), s.elect("other", "--ttl=10m", "--", "true")
			patient.Log.Await("beginning no term yet, since an earlier master may still run",
				"restored or recovered", "for=12m")
			s.run("put", "--endpoints", heir.ClientAddr(), "key", "value")
			next.Out.Expect("alone")

			second.Stop()
			second.Start()
			later := s.elect("third", "--ttl=4s", "--", "true")
			if later.MustExit(0); strings.Contains(later.Log.String(), "no term yet") {
				t.Error("a steward has waited again after a restart")
			}
		})
	}
}
