package ephemeral

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"
)

// holdUID returns a text that no other running process has, and a file that must stay open for as long.
// The file may be nil. A later process gets the same text only by the same lock, which proves that this one has ended.
//
// The text depends on the kernel's own name for the file. So a copy in an image or a snapshot leads to another one.
func (n *Node) holdUID() (uid string, held *os.File) {
	digest := func(parts ...any) string {
		sum := sha256.Sum256(fmt.Appendln(nil, parts...))
		return hex.EncodeToString(sum[:12])
	}
	name := "veche-witness-" + digest(os.Getuid(), n.cfg.Ephemeral.Witness, n.cfg.Ephemeral.Witness.Port)
	path := filepath.Join(filepath.Dir(n.seat.home.Name()), name)
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|syscall.O_NOFOLLOW, 0o600)
	if err != nil {
		return rand.Text(), nil
	}
	salt := []byte(rand.Text())
	info, err := f.Stat()
	if err != nil || !info.Mode().IsRegular() || !lock(f) {
		_ = f.Close() // nothing was written
		return rand.Text(), nil
	}
	if locked := n.cfg.Platform.Locked; locked != nil {
		locked(f)
	}
	if _, err := io.ReadFull(f, salt); err != nil {
		_, _ = f.WriteAt(salt, 0) // otherwise the next process gets another text
	}
	stat := info.Sys().(*syscall.Stat_t)
	return digest(n.cfg.Platform.MachineID(), stat.Dev, stat.Ino, salt), f
}
