//go:build system || clients

package clients

import (
	"log"
	"net"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// socketVariable names the socket at which the harness awaits fake stewards.
const socketVariable = "VECHE_TRANSCRIPT_SOCKET"

// fakeSteward hands its standard input and output to the harness, and lives until that hangs up.
func fakeSteward() {
	signal.Ignore(syscall.SIGINT, syscall.SIGTERM)
	if !slices.Contains(os.Args, "--stdio") {
		log.Fatalf("the steward was started without --stdio: %q", os.Args)
	}
	conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: os.Getenv(socketVariable)})
	if err != nil {
		log.Fatal(err)
	}
	if _, _, err := conn.WriteMsgUnix([]byte(os.Getenv("VECHE_DEPLOY")+"="+os.Getenv("VECHE_KNOWN")), syscall.UnixRights(0, 1), nil); err != nil {
		log.Fatal(err)
	}
	_, _ = conn.Read(make([]byte, 1))
	syscall.Exit(0) // os.Exit waits for a second under the race detector
}

// fake is the harness's end of a fake steward.
type fake struct {
	*peer
	life          *net.UnixConn // closes with the process
	known, deploy string        // in its environment
}

func acceptFake(t *testing.T, l *net.UnixListener) *fake {
	must(t, l.SetDeadline(time.Now().Add(hang)))
	conn, err := l.AcceptUnix()
	must(t, err)
	must(t, conn.SetDeadline(time.Now().Add(hang)))
	rights := make([]byte, syscall.CmsgSpace(8))
	words := make([]byte, 100)
	size, n, _, _, err := conn.ReadMsgUnix(words, rights)
	must(t, err)
	messages, err := syscall.ParseSocketControlMessage(rights[:n])
	must(t, err)
	if len(messages) == 0 {
		t.Fatal("the steward ended at once")
	}
	fds, err := syscall.ParseUnixRights(&messages[0])
	must(t, err)
	for _, fd := range fds {
		must(t, syscall.SetNonblock(fd, true)) // for deadlines
	}
	deploy, known, _ := strings.Cut(string(words[:size]), "=")
	f := &fake{newPeer(t, os.NewFile(uintptr(fds[0]), "stdin"), os.NewFile(uintptr(fds[1]), "stdout")), conn, known, deploy}
	t.Cleanup(f.exit)
	return f
}

func (f *fake) exit() {
	f.life.Close()
	f.close()
}
