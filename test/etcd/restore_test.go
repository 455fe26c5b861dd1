package etcd

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"veche/internal/dev/testbed"
)

// awaitKeys waits until a member answers, and wants it to have some number of keys.
func (m *mover) awaitKeys(n *testbed.Member, want int) {
	m.t.Helper()
	if keys := strings.Fields(m.says(n, "", "get", "", "--prefix", "--keys-only")); len(keys) != want {
		m.t.Fatalf("%s has %q, want %d keys", n, keys, want)
	}
}

// Goal: a move from each member's own database loses no key that a majority has, and a snapshot of
// etcdctl restores without the first machine. Method: etcd's first member stops early, and is one of
// the two that are moved first. Then all disks are lost, and the other two are restored.
func TestRestore_NoMemberIsPrivileged(t *testing.T) {
	t.Parallel()
	p, dir := built(t), t.TempDir()
	m := &mover{cluster: start(t, "etcd"), t: t}
	stop := func(n *testbed.Member) { n.Process().Signal(syscall.SIGTERM); n.Process().Exit() } // etcd ends by the signal
	m.says(m.n1, "OK", "put", "old", "1")
	m.awaitKeys(m.n1, 1)
	stop(m.n1)
	m.says(m.n2, "OK", "put", "new", "1")
	m.awaitKeys(m.n3, 2)
	m.awaitKeys(m.n2, 2)
	stop(m.n2)
	stop(m.n3)

	for _, n := range m.Members {
		n.Program = linkAsEtcd(t)
		kept := filepath.Join(n.Dir(), "before-veche")
		if err := os.Rename(filepath.Join(n.Dir(), "member"), kept); err != nil {
			t.Fatal(err)
		}
		m.program(p.veche, "restore", filepath.Join(kept, "snap", "db"), "--name", n.Name, "--data-dir", n.Dir(), "--keep-members")
		if n.Start(); n != m.n1 {
			m.awaitKeys(m.n1, 2)
			m.awaitKeys(n, 2)
		}
	}
	for _, n := range m.Members {
		if kept, _ := filepath.Glob(filepath.Join(n.Dir(), "not-adopted-*")); len(kept) > 0 {
			t.Errorf("data that are not newer were kept: %q", kept)
		}
	}

	saved := filepath.Join(dir, "nightly.db")
	if a := m.ctl(m.n1, "", "snapshot", "save", saved); a.code != 0 {
		t.Fatal(a.err)
	}
	for _, n := range m.Members {
		n.Kill()
	}
	for _, n := range m.Others(m.n1) {
		n.Wipe()
		m.program(p.veche, "restore", saved, "--name", n.Name, "--data-dir", n.Dir(), "--keep-members")
		n.Start()
	}
	m.awaitKeys(m.n2, 2)
	m.says(m.n3, "OK", "put", "later", "1")
}
