package main

import (
	"context"
	"os"
	"strings"
	"testing"
	"time"

	"veche/cluster"
	"veche/internal/daemon/cli"
	"veche/internal/daemon/cli/view"
)

// says waits until a node has logged a text.
func (w *town) says(i int, text string) {
	w.t.Helper()
	w.until(w.Nodes[i].Name+" says: "+text, func([]view.Member) bool { return w.said(i, text) })
}

// empty removes a node's data.
func (w *town) empty(i int) {
	w.t.Helper()
	w.Kill(i)
	if err := os.RemoveAll(w.Nodes[i].Dir); err != nil {
		w.t.Fatal(err)
	}
}

func TestFounding_WaitsForAllAndSaysForWhom(t *testing.T) {
	t.Parallel()
	// Two of three founders elect nobody, however long they wait; each names the third.
	c := testCluster(t, cluster.Options{Nodes: 3, Founders: 3})
	w := &town{Cluster: c, t: t}
	var cancel context.CancelFunc
	w.ctx, cancel = context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	for i := range 2 {
		w.launch(i)
	}
	for i := range 2 {
		w.says(i, "n3 ("+w.Nodes[2].Peer+") has not answered: start it")
	}
	for _, v := range w.Views(w.ctx)[:2] {
		if v.Err != "" || v.LeaderID != "" || v.Term != 0 {
			t.Errorf("%s is in term %d with the leader %q (%s)", v.Name, v.Term, v.LeaderID, v.Err)
		}
	}
	w.launch(2)
	w.until("all three follow", view.AllFollow)
}

func TestFounding_EmptyMajorityLeavesTheLastCopyWhole(t *testing.T) {
	t.Parallel()
	// Two of three disks are lost, and the two servers start first, with the command line
	// that founded the cluster. They must neither found another one nor empty the third.
	w := newTown(t, 3, 3)
	w.put(0, "kept")
	w.until("all have it", func(v []view.Member) bool { return v[2].Applied >= v[0].Commit && view.AllFollow(v) })
	for i := range 3 {
		w.Kill(i)
	}
	for i := range 2 {
		w.empty(i)
		w.launch(i)
	}
	for i := range 2 {
		w.says(i, "n3 ("+w.Nodes[2].Peer+") has not answered: start it")
	}
	w.launch(2)
	for i := range 2 {
		if code, last := w.ended(i); code != cli.Failed || !strings.Contains(last, "--join") {
			t.Errorf("%s ended with %d and %q", w.Nodes[i].Name, code, last)
		}
	}
	w.Kill(2)
	if code, text := w.recover("yes\n", "--data-dir", w.Nodes[2].Dir); code != cli.OK {
		t.Fatalf("recover ended with %d: %s", code, text)
	}
	w.launch(2)
	w.put(2, "more")
	if !w.has(2, "kept") {
		t.Error("a key is lost")
	}
}

func TestFounding_NoneBesideMembersThatJoinedLater(t *testing.T) {
	t.Parallel()
	// A cluster has grown to five, and all its three founders lose their disks. They must
	// not found another one while the two others run, who hold all data.
	w := newTown(t, 3, 5)
	for i := 3; i < 5; i++ {
		w.launch(i)
		w.until("it votes", func(v []view.Member) bool { return votes(v[i]) && v[i].Applied >= v[0].Commit })
	}
	w.put(0, "kept")
	w.until("all have it", func(v []view.Member) bool { return view.AgreedLeader(v, 5) >= 0 && v[3].Applied >= v[0].Commit })
	for i := range 3 {
		w.empty(i)
	}
	for i := range 3 {
		w.launch(i)
	}
	for i := range 3 {
		if code, last := w.ended(i); code != cli.Failed || !strings.Contains(last, "--join") {
			t.Errorf("%s ended with %d and %q", w.Nodes[i].Name, code, last)
		}
	}
	w.Kill(3)
	if code, text := w.recover("yes\n", "--data-dir", w.Nodes[3].Dir); code != cli.OK {
		t.Fatalf("recover ended with %d: %s", code, text)
	}
	w.launch(3)
	if !w.has(3, "kept") {
		t.Error("a key is lost")
	}
}

func TestServe_MachinesComeBackElsewhere(t *testing.T) {
	// All servers are stopped, and start at other addresses. The list says where.
	w := newTown(t, 3, 3)
	w.put(0, "before")
	for i := range 3 {
		w.Kill(i)
	}
	if err := w.Move(); err != nil {
		t.Fatal(err)
	}
	for i := range 3 {
		w.launch(i)
	}
	w.until("all follow one leader", view.AllFollow)
	if !w.has(0, "before") {
		t.Error("a write is lost")
	}
	w.until("the members are known by their new addresses", func([]view.Member) bool {
		_, list := w.veche(0, "member", "list")
		for _, n := range w.Nodes {
			if !strings.Contains(list, n.Peer) {
				return false
			}
		}
		return true
	})
}

func TestServe_OlderCopyIsNoticedAndRepaired(t *testing.T) {
	t.Parallel()
	// A data directory is put back from a copy that was made before later writes.
	w := newTown(t, 3, 3)
	w.put(0, "in the copy")
	if err := w.Stop(0); err != nil {
		t.Fatal(err)
	}
	dir, copied := w.Nodes[0].Dir, w.Nodes[0].Dir+".copy"
	if err := os.CopyFS(copied, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(copied, 0o700); err != nil {
		t.Fatal(err)
	}
	w.launch(0)
	w.until("it is back", view.AllFollow)
	w.put(1, "later")
	w.until("it has the write", func(v []view.Member) bool { return v[0].Applied >= v[1].Commit && view.AllFollow(v) })
	w.empty(0)
	if err := os.Rename(copied, dir); err != nil {
		t.Fatal(err)
	}
	w.launch(0)
	w.says(0, "does not vote until its log is whole")
	w.says(0, "has a whole log again")
	w.Kill(1)
	w.until("the two others elect", func(v []view.Member) bool { return view.AgreedLeader(v, 2) >= 0 })
	if !w.has(0, "later") {
		t.Error("a write is lost")
	}
}
