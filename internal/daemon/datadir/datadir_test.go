package datadir

import (
	"bytes"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"veche/internal/daemon/cli"
)

// Goal: a volume is served whatever its mode is, and closed to others if nothing but a
// server's files is in it. Method: the modes that mkfs and Kubernetes give, on an empty
// volume, on one with data, and on a directory that others use as well.
func TestDataDir_VolumesOfAnyMode(t *testing.T) {
	for _, c := range []struct {
		name, file string
		closed     bool
	}{{"empty", "", true}, {"fresh from mkfs", "lost+found", true}, {"with data", "identity", true}, {"used before", "LOCK", true}, {"restarted", "applying", true}, {"shared", "letters", false}} {
		for _, mode := range []os.FileMode{0o777, 0o775 | os.ModeSetgid, 0o770 | os.ModeSetgid, 0o755, 0o750, 0o777 | os.ModeSticky, 0o700} {
			dir := t.TempDir()
			if c.file != "" {
				if err := os.WriteFile(filepath.Join(dir, c.file), nil, 0o600); err != nil {
					t.Fatal(err)
				}
			}
			if err := os.Chmod(dir, mode); err != nil {
				t.Fatal(err)
			}
			if err := Check(dir); err != nil {
				t.Errorf("%s, %v: %v", c.name, mode, err)
			}
			var said bytes.Buffer
			CloseToOthers(dir, slog.New(slog.NewTextHandler(&said, nil)))
			info, err := os.Stat(dir)
			if err != nil {
				t.Fatal(err)
			}
			want := mode
			if c.closed {
				want &^= 0o077
			}
			if got := info.Mode() &^ os.ModeDir; got != want || strings.Contains(said.String(), "WARN") != (want&0o077 != 0) {
				t.Errorf("%s, %v: now %v, and said %q", c.name, mode, got, &said)
			}
		}
	}
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	err := Check(file)
	if e, ok := errors.AsType[*cli.Error](err); !ok || e.Code != cli.Usage || !strings.Contains(e.Text, "is a file") {
		t.Errorf("a file: %v", err)
	}
}
