package ephemeral

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"veche/internal/daemon"
	"veche/internal/daemon/cli"
	"veche/internal/daemon/config"
)

const (
	homePrefix = "veche-ephemeral-"
	// A directory is a home only if it has this note, which is written once its lock is held.
	noteName, noteText = "README", "A candidate of veche elect --ephemeral keeps its data here while it runs.\n"
)

// A home is the directory of one process. Its note is locked while that process lives, so a later one can remove it
// after a kill.
type home struct {
	dir  string
	note *os.File // NFS shows other machines only the locks of regular files
}

// makeHome makes a home in --data-dir, or else among the temporary files. It removes the abandoned homes there, and touches nothing else.
func makeHome(c *config.Config) (*home, error) {
	parent := os.TempDir()
	if c.Given["data-dir"] {
		parent = c.DataDir
	}
	files, _ := os.ReadDir(parent) // first, since a full disk has no other room
	for _, f := range files {
		if strings.HasPrefix(f.Name(), homePrefix) && f.IsDir() {
			removeAbandoned(filepath.Join(parent, f.Name()))
		}
	}
	h, err := newHome(parent)
	if err != nil {
		return nil, cli.Usagef("a voter needs a directory that it may write to, even if that is lost at a restart; name one with --data-dir: %v", err)
	}
	if err := daemon.CheckVolume(c, h.dir); err != nil {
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
	h := &home{dir: name}
	if h.note, err = os.OpenFile(filepath.Join(name, noteName), os.O_RDWR|os.O_CREATE, 0o600); err == nil && lock(h.note) {
		_, err = h.note.WriteString(noteText)
	}
	if err != nil {
		h.remove()
		return nil, err
	}
	return h, nil
}

func lock(f *os.File) bool { return syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) == nil }

// removeAbandoned removes a directory if it has the note, and that is not locked.
func removeAbandoned(name string) {
	path := filepath.Join(name, noteName)
	if info, err := os.Lstat(path); err != nil || !info.Mode().IsRegular() || info.Size() != int64(len(noteText)) {
		return
	}
	h := &home{dir: name}
	defer h.close()
	h.note, _ = os.OpenFile(path, os.O_RDWR, 0) // a nil file can be neither read nor locked
	if text, _ := io.ReadAll(h.note); string(text) == noteText && lock(h.note) {
		h.remove()
	}
}

// remove removes the note last, so that the next start can finish what fails here.
func (h *home) remove() {
	defer h.close()
	files, _ := os.ReadDir(h.dir)
	for _, f := range files {
		if f.Name() != noteName && os.RemoveAll(filepath.Join(h.dir, f.Name())) != nil {
			return
		}
	}
	h.close() // NFS keeps a file that is open
	_ = os.RemoveAll(h.dir)
}

func (h *home) close() { _ = h.note.Close() }
