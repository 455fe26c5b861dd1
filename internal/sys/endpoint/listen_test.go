//go:build system

package endpoint

import (
	"errors"
	"net"
	"os"
	"testing"
)

// Goal: only the socket of a server that has ended is replaced.
func TestListenSocket_ReplacesOnlyWhatIsLeftOver(t *testing.T) {
	t.Chdir(t.TempDir())
	first, err := ListenSocket("socket")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := ListenSocket("socket"); err == nil {
		t.Error("a socket in use was replaced")
	}
	first.(*net.UnixListener).SetUnlinkOnClose(false) // as if it was killed
	first.Close()
	second, err := ListenSocket("socket")
	if err != nil {
		t.Fatal(err)
	}
	second.Close()
	if err := os.WriteFile("file", []byte("data"), 0o600); err != nil {
		t.Fatal(err)
	}
	_, err = ListenSocket("file")
	if kept, _ := os.ReadFile("file"); err == nil || string(kept) != "data" {
		t.Errorf("a file has become %q: %v", kept, err)
	}
}

// Goal: a Listener tells which port a connection came from, and Close ends Accept.
func TestJoin_TellsPlainPortsApart(t *testing.T) {
	var ports []Port
	for _, plain := range []bool{false, true} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		ports = append(ports, Port{l, plain})
	}
	joined := Join(ports...)
	for _, p := range ports {
		near, err := net.Dial("tcp", p.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		far, plain, err := joined.Next()
		if err != nil || plain != p.Plain {
			t.Fatalf("plain is %v, want %v: %v", plain, p.Plain, err)
		}
		near.Close()
		far.Close()
	}
	joined.Close()
	if _, err := joined.Accept(); !errors.Is(err, net.ErrClosed) {
		t.Error(err)
	}
}
