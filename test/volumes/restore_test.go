//go:build faults && linux

package volumes

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"veche/cluster"
	"veche/internal/dev/testenv"
)

// Goal: a restored member whose disk cannot hold the newest file stops neither the others nor itself.
// Method: the small member has an early backup, and comes late to a cluster that began with a large one.
func TestPaused_AfterARestore(t *testing.T) {
	w := newWorld(t, cluster.Options{Founders: 3}, disk{"tmpfs", 400}, disk{"tmpfs", 400}, disk{"tmpfs", 160})
	early, late := filepath.Join(t.TempDir(), "early"), filepath.Join(t.TempDir(), "late")
	w.check(w.StartAll())
	w.putAll(1, 100)
	w.mustRun("backup", early)
	w.putAll(720, 100_000)
	w.statusSays("n3 lacks room")
	w.mustRun("backup", late)
	w.check(w.StopAll())
	for i, file := range []string{late, late, early} {
		n := w.Nodes[i]
		w.check(os.RemoveAll(n.Dir))
		if out, err := exec.Command(testenv.Veche(t), "restore", file, "--name", n.Name, "--data-dir", n.Dir, "--keep-members").CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	w.check(w.Start(0))
	w.check(w.Start(1))
	w.putAll(1, 100)
	w.check(w.Start(2))
	w.statusSays("n3 lacks room")
	w.putAll(2, 100)
	w.must("the others serve", func(ctx context.Context) error { return w.serves(ctx, 1) })
}
