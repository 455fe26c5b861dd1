package etcd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// awaitKeys waits until a member answers, and wants it to have some number of keys.
func (m *mover) awaitKeys(i, want int) {
	m.t.Helper()
	for late := time.After(readyMax); ; {
		if a := m.ctl(i, "", "get", "", "--prefix", "--keys-only"); a.code == 0 {
			if keys := strings.Fields(a.out); len(keys) != want {
				m.t.Fatalf("member %d has %q, want %d keys", i, keys, want)
			}
			return
		}
		select {
		case <-late:
			m.t.Fatalf("member %d does not serve:\n%s", i, m.servers.Log(i))
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// Goal: a move from each member's own database loses no key that a majority has, and a snapshot of
// etcdctl restores without the first machine. Method: etcd's first member stops early, and is one of
// the two that are moved first. Then all disks are lost, and the other two are restored.
func TestRestore_NoMemberIsPrivileged(t *testing.T) {
	t.Parallel()
	p, dir := built(t), t.TempDir()
	m := &mover{cluster: start(t, "etcd"), t: t}
	put := func(i int, key string) {
		for late := time.Now().Add(readyMax); m.ctl(i, "", "put", key, "1").code != 0; {
			if time.Now().After(late) {
				t.Fatalf("%s is not taken", key)
			}
		}
	}
	stop := func(i int) { m.awaitKeys(i, min(i+1, 2)); _ = m.servers.Stop(i) } // etcd ends by the signal
	put(0, "old")
	stop(0)
	put(1, "new")
	m.awaitKeys(2, 2)
	stop(1)
	_ = m.servers.Stop(2)

	m.servers.Opts.Program = filepath.Join(dir, "etcd")
	if err := os.Symlink(p.veche, m.servers.Opts.Program); err != nil {
		t.Fatal(err)
	}
	for i, n := range m.servers.Nodes[:members] {
		kept := filepath.Join(n.Dir, "before-veche")
		if err := os.Rename(filepath.Join(n.Dir, "member"), kept); err != nil {
			t.Fatal(err)
		}
		m.program(p.veche, "restore", filepath.Join(kept, "snap", "db"), "--name", n.Name, "--data-dir", n.Dir, "--keep-members")
		if m.run(t, i); i > 0 {
			m.awaitKeys(0, 2)
			m.awaitKeys(i, 2)
		}
	}
	if kept, _ := filepath.Glob(filepath.Join(m.servers.Dir, "*", "not-adopted-*")); len(kept) > 0 {
		t.Errorf("data that are not newer were kept: %q", kept)
	}

	saved := filepath.Join(dir, "nightly.db")
	if a := m.ctl(0, "", "snapshot", "save", saved); a.code != 0 {
		t.Fatal(a.err)
	}
	for i := range members {
		m.kill(i)
	}
	for i := 1; i < members; i++ {
		n := m.servers.Nodes[i]
		if err := os.RemoveAll(n.Dir); err != nil {
			t.Fatal(err)
		}
		m.program(p.veche, "restore", saved, "--name", n.Name, "--data-dir", n.Dir, "--keep-members")
		m.run(t, i)
	}
	m.awaitKeys(1, 2)
	put(2, "later")
}
