//go:build system

package elect

import (
	"net"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"veche/internal/dev/dnstest"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// Goal: a last voter outlasts its command while a newcomer is listed, until it gets a second signal.
// Method: the test holds the newcomer's port, and so sees when the voter knows of it.
func TestEphemeral_ASecondSignalEndsTheWait(t *testing.T) {
	s := newShell(t, 0, testbed.Options{})
	a := s.Add("a")
	_, port, _ := strings.Cut(a.PeerAddr(), ":")
	newcomer := must(net.Listen("tcp", "127.0.0.2:"+port)).(*net.TCPListener)
	defer newcomer.Close()
	var listed atomic.Bool
	dns := dnstest.Serve(t, func(r *dnstest.Reply) {
		if r.List("127.0.0.1"); listed.Load() {
			r.List("127.0.0.2")
		}
	})
	p := s.on(a, "elect", "job", "--ephemeral", "--ttl=10s", "--expect=1", "--dns-delay=4s", "--data-dir", s.dir, "--listen-peer", a.PeerAddr(),
		"--peers=dns://"+dns+"/app.test:"+port, "--", "sh", "-c", "echo runs; read line")
	p.Log.Await(`msg="founding a cluster"`)
	p.Out.Expect("runs")
	listed.Store(true)
	testenv.Check(t, newcomer.SetDeadline(time.Now().Add(hang)))
	defer must(newcomer.Accept()).Close()

	p.Signal(syscall.SIGTERM)
	p.Log.Await("this voter waits before it ends", "a listed candidate to start")
	p.Signal(syscall.SIGTERM)
	p.Log.Await("the wait was interrupted")
	p.MustExit(128 + int(syscall.SIGTERM))
}
