package ephemeral

import (
	"os"
	"path/filepath"
	"testing"

	"veche/internal/daemon/config"
	"veche/internal/dev/testenv"
)

// Goal: a start removes only homes whose process has ended. Method: real locks, of which some are released.
func TestMakeHome_RemovesOnlyTheAbandoned(t *testing.T) {
	for name, c := range map[string]struct {
		change func(h *home)
		stays  bool
	}{
		"abandoned":              {(*home).close, false},
		"in use":                 {func(*home) {}, true},
		"never locked":           {func(h *home) { testenv.Check(t, h.note.Truncate(0)); h.close() }, true},
		"only named like a home": {func(h *home) { testenv.Check(t, os.Remove(h.note.Name())); h.close() }, true},
		"with another note":      {func(h *home) { _, _ = h.note.WriteAt([]byte("B"), 0); h.close() }, true},
	} {
		settings := &config.Config{DataDir: t.TempDir(), Given: map[string]bool{"data-dir": true}}
		old, err := makeHome(settings)
		testenv.Check(t, err)
		testenv.Check(t, os.WriteFile(filepath.Join(old.dir, "data"), nil, 0o600))
		c.change(old)
		next, err := makeHome(settings)
		testenv.Check(t, err)
		if _, err := os.Stat(filepath.Join(old.dir, "data")); (err == nil) != c.stays {
			t.Errorf("%s: its data give %v", name, err)
		}
		old.close()
		next.close()
	}
}
