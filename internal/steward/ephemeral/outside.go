package ephemeral

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"syscall"
)

// What a candidate outside Kubernetes has in the place of a pod's UID and address.

// holdUID returns a text that no other running process has, and a file that must stay open for as long.
// The file may be nil. A later process gets the same text only by the same lock, which proves that this one has ended.
//
// The text depends on the kernel's own name for the file. So a copy in an image or a snapshot leads to another one.
func (n *Node) holdUID() (uid string, held *os.File) {
	digest := func(parts ...any) string {
		sum := sha256.Sum256(fmt.Appendln(nil, parts...))
		return hex.EncodeToString(sum[:12])
	}
	name := "veche-witness-" + digest(os.Getuid(), n.cfg.Ephemeral.Lease, n.cfg.Ephemeral.Lease.Port)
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

// guessAddress returns where the others probably reach this candidate. towards is its address in a connection to the
// database. A wrong guess costs speed, since candidates that cannot reach each other still have the witness.
func (n *Node) guessAddress(towards net.Addr) string {
	bound := n.ports.address()
	fly, _ := netip.ParseAddr(os.Getenv("FLY_PRIVATE_IP")) // a database outside Fly.io is reached from another one
	guesses := []netip.Addr{fly}
	if tcp, ok := towards.(*net.TCPAddr); ok {
		guesses = append(guesses, tcp.AddrPort().Addr().Unmap())
	}
	own, _ := n.ownAddresses() // the last resort will do
	for _, ip := range append(guesses, own...) {
		if bound.Addr().IsUnspecified() && ip.IsGlobalUnicast() {
			return netip.AddrPortFrom(ip, bound.Port()).String()
		}
	}
	if bound.Addr().IsUnspecified() {
		bound = netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), bound.Port())
	}
	return bound.String()
}
