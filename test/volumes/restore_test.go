//go:build faults && linux

package volumes

import (
	"context"
	"path/filepath"
	"testing"

	"veche/internal/dev/testbed"
)

// Goal: a restored member whose disk cannot hold the newest file stops neither the others nor itself.
// Method: the small member has an early backup, and comes late to a cluster that began with a large one.
func TestPaused_AfterARestore(t *testing.T) {
	w := newWorld(t, testbed.Options{}, disk{"tmpfs", 400}, disk{"tmpfs", 400}, disk{"tmpfs", 160})
	early, late := filepath.Join(t.TempDir(), "early"), filepath.Join(t.TempDir(), "late")
	w.Found(w.Members...)
	w.putAll(1, 100)
	w.mustRun("backup", early)
	w.putAll(720, 100_000)
	w.statusSays("n3 lacks room")
	w.mustRun("backup", late)
	w.StopAll()
	for m, file := range map[*testbed.Member]string{w.n1: late, w.n2: late, w.n3: early} {
		m.Wipe()
		if code, out := w.Veche("restore", file, "--name", m.Name, "--data-dir", m.Dir(), "--keep-members"); code != 0 {
			t.Fatalf("exit code %d: %s", code, out)
		}
	}
	w.n1.Start()
	w.n2.Start()
	w.putAll(1, 100)
	w.n3.Start()
	w.statusSays("n3 lacks room")
	w.putAll(2, 100)
	w.must("the others serve", func(ctx context.Context) error { return w.serves(ctx, w.n2) })
}
