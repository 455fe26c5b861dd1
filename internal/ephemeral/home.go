package ephemeral

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"veche/internal/cli"
	"veche/internal/config"
	"veche/internal/daemon"
)

const homePrefix = "veche-ephemeral-"

// A home is the directory of one process. It is locked while that process lives, so a later one can remove it after a kill.
type home struct{ *os.File }

// makeHome makes a home in --data-dir, or else among the temporary files. It removes the abandoned homes there, and touches nothing else.
func makeHome(c *config.Config) (*home, error) {
	parent := os.TempDir()
	if c.Given["data-dir"] {
		parent = c.DataDir
	}
	h, err := newHome(parent)
	if err != nil {
		return nil, cli.Usagef("a voter needs a directory that it may write to, even if that is lost at a restart; name one with --data-dir: %v", err)
	}
	files, _ := os.ReadDir(parent) // they only take room
	for _, f := range files {
		if strings.HasPrefix(f.Name(), homePrefix) && f.IsDir() {
			removeAbandoned(filepath.Join(parent, f.Name()))
		}
	}
	if err := daemon.CheckVolume(h.Name()); err != nil {
		h.remove()
		return nil, err
	}
	return h, nil
}

func newHome(parent string) (*home, error) {
	if err := os.MkdirAll(parent, 0o700); err != nil {
		return nil, err
	}
	name, err := os.MkdirTemp(parent, homePrefix)
	if err != nil {
		return nil, err
	}
	dir, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	_ = syscall.Flock(int(dir.Fd()), syscall.LOCK_EX) // where there are no locks, no home is taken for abandoned
	return &home{dir}, os.WriteFile(filepath.Join(name, "README"), []byte("A candidate of veche elect --ephemeral keeps its data here while it runs.\n"), 0o600)
}

// removeAbandoned removes a home that has a file and is not locked. An empty one may be about to be locked.
func removeAbandoned(name string) {
	dir, err := os.Open(name)
	if err != nil {
		return
	}
	defer dir.Close()
	if data, _ := dir.Readdirnames(1); len(data) > 0 && syscall.Flock(int(dir.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) == nil {
		_ = os.RemoveAll(name) // the next start tries again
	}
}

func (h *home) remove() {
	_ = os.RemoveAll(h.Name()) // the next start tries again
	_ = h.Close()
}
