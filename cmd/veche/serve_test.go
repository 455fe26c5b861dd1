//go:build system

package main

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/cli/view"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

func TestServe_ThreeProcessesKeepTheirWord(t *testing.T) {
	// The smoke test of everything together: three real processes elect, take a
	// write through a follower, lose their leader to kill -9, take a write again,
	// hold both, show their status, and leave cleanly on SIGTERM.
	t.Parallel()
	c := testbed.Processes(t, 3)
	var before view.Member
	var old *testbed.Member
	c.Until("one status shows the leader and its term", func() bool {
		old = c.Leader()
		before = c.Views()[slices.Index(c.Members, old)]
		return before.Role == view.RoleLeader
	})
	c.Others(old)[0].Put("first", "1", 0)
	old.Kill()
	next := c.Leader()
	if now := next.Status().Term; now <= before.Term {
		t.Fatalf("%s led in term %d; now %s is said to lead in term %d", old, before.Term, next, now)
	}
	c.Others(old, next)[0].Put("second", "2", 0)

	old.Start()
	c.Settle()
	old.MustHave("first", "1")
	old.MustHave("second", "2")
	c.Until("the status is healthy", func() bool { code, _ := runAt(c, old, "status"); return code == statusHealthy })
	c.StopAll()
}

// Goal: a flag of etcd that does not exist here says what to do instead. Method: one on the
// command line; addresses and a data directory of etcd.
func TestServe_SaysWhatToDoInsteadOfEtcdFlags(t *testing.T) {
	addr := testenv.FreeAddr(t)
	call := func(want string, args ...string) {
		t.Helper()
		says(t, cli.Usage, want, append([]string{"serve", "--name", "n1", "--listen-client", "127.0.0.1:0", "--listen-peer", addr, "--listen-http", "127.0.0.1:0"}, args...)...)
	}
	call("--discovery is refused: without a discovery service", "--discovery", "https://"+addr+"/1")
	call("n1=https://"+addr+" asks for TLS, and this server has no keys", "--initial-cluster", "n1=https://"+addr)
	call("unknown flag: --snapshot-counts", "--snapshot-counts", "10000")
	dir := t.TempDir()
	if err := os.MkdirAll(filepath.Join(dir, "member", "snap", "db"), 0o700); err != nil {
		t.Fatal(err)
	}
	call("is one of etcd", "--data-dir", dir, "--initial-cluster", "n1="+addr)
}
