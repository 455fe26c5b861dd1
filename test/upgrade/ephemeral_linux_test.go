//go:build upgrade

package upgrade

import (
	"net"
	"net/http"
	"os/exec"
	"strings"
	"testing"
	"time"

	"veche/cluster"
	"veche/internal/dev/dnstest"
	"veche/internal/dev/testenv"
)

// Ephemeral candidates that DNS lists roll from a release to this tree and back, and keep their cluster.
func TestRolling_EphemeralCandidates(t *testing.T) {
	fromEach(t, "70d586e7", func(t *testing.T, released string) {
		t.Parallel()
		held, claims, err := cluster.HoldPorts(1)
		testenv.Check(t, err)
		t.Cleanup(func() { _, _ = held[0].Close(), claims[0].Close() })
		_, port, _ := net.SplitHostPort(held[0].Addr().String())
		hosts := []string{"127.0.0.2", "127.0.0.3", "127.0.0.4"}
		v := &voters{t: t, dir: t.TempDir(), peers: "dns://" + dnstest.Serve(t, func(r *dnstest.Reply) { r.List(hosts...) }) + "/app.test:" + port}
		start := func(i int, program string) {
			v.programs[i], v.flags = program, []string{"--ephemeral", "--dns-delay=2s", "--data-dir=.", "--listen-peer=" + hosts[i] + ":" + port}
			v.restart(i)
		}
		for i := range hosts {
			t.Cleanup(func() { v.stop(i) })
			start(i, released)
		}
		awaitReady(t, hosts, port)
		at := "--endpoints=" + hosts[0] + ":" + port
		testenv.Check(t, exec.Command(current, "put", "cursor", "kept", at).Run())
		for _, program := range []string{current, released} {
			for i := range hosts {
				start(i, program)
				awaitReady(t, hosts, port)
			}
		}
		if out, err := exec.Command(current, "get", "cursor", at).Output(); !strings.Contains(string(out), "kept") {
			t.Errorf("the value is %q, %v", out, err)
		}
		v.awaitTerm(2, time.Now().Add(hangs))
	})
}

func awaitReady(t *testing.T, hosts []string, port string) {
	t.Helper()
	for _, host := range hosts {
		if !testenv.Await(2*hangs, 50*time.Millisecond, func() bool {
			res, err := (&http.Client{Timeout: hangs}).Get("http://" + net.JoinHostPort(host, port) + "/readyz")
			return err == nil && res.Body.Close() == nil && res.StatusCode == http.StatusOK
		}) {
			t.Fatalf("%s is not ready", host)
		}
	}
}
