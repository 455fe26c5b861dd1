package ephemeral

import (
	"os"
	"testing"

	"veche/internal/daemon/config"
	"veche/internal/dev/testenv"
)

// Goal: a process gets the UID of an earlier one only if that has ended. Method: real files and locks.
func TestHoldUID_ProvesAnEnd(t *testing.T) {
	for name, row := range map[string]struct {
		change func(n *Node, held *os.File)
		same   bool
	}{
		"it has ended": {func(_ *Node, held *os.File) { held.Close() }, true},
		"it runs":      {func(*Node, *os.File) {}, false},
		"it runs in a snapshot of the machine": {func(n *Node, held *os.File) {
			held.Close()
			n.cfg.Platform.Machine = "another boot"
		}, false},
		"it runs with the original of the file": {func(_ *Node, held *os.File) {
			data, err := os.ReadFile(held.Name())
			testenv.Check(t, err)
			testenv.Check(t, os.Remove(held.Name()))
			testenv.Check(t, os.WriteFile(held.Name(), data, 0o600))
		}, false},
		"another file has its inode": {func(_ *Node, held *os.File) {
			testenv.Check(t, held.Truncate(0))
			held.Close()
		}, false},
	} {
		n := &Node{cfg: &config.Config{Ephemeral: &config.Ephemeral{}}}
		var err error
		n.seat.home, err = newHome(t.TempDir())
		testenv.Check(t, err)
		first, held := n.holdUID()
		row.change(n, held)
		second, next := n.holdUID()
		if (first == second) != row.same {
			t.Errorf("%s: the UID %s follows %s", name, second, first)
		}
		held.Close()
		next.Close()
		n.seat.home.close()
	}
}
