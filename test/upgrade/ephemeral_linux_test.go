//go:build upgrade

package upgrade

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"veche/internal/dev/dnstest"
	"veche/internal/dev/testenv"
)

// Ephemeral candidates that DNS lists roll from a release to this tree and back, and keep their cluster.
func TestRolling_EphemeralCandidates(t *testing.T) {
	fromLast(t, func(t *testing.T, released string) {
		t.Parallel()
		e, hosts := newElection(t, released, 0), []string{"127.0.0.2", "127.0.0.3", "127.0.0.4"}
		_, port, _ := strings.Cut(testenv.FreeAddr(t), ":")
		peers := "dns://" + dnstest.Serve(t, func(r *dnstest.Reply) { r.List(hosts...) }) + "/app.test:" + port
		for k, host := range hosts {
			m := e.AddAt(fmt.Sprint("v", k), host+":"+port)
			m.Flags = []string{"--ephemeral", "--dns-delay=2s", "--data-dir=.", "--listen-peer=" + m.ClientAddr(), "--peers", peers, "--ttl=4s"}
			e.stand(m, released)
		}
		e.AwaitReady(e.Members...)
		at := "--endpoints=" + e.Members[0].ClientAddr()
		testenv.Check(t, exec.Command(current, "put", "cursor", "kept", at).Run())
		for _, program := range []string{current, released} {
			for _, m := range e.Members {
				e.withdraw(m)
				e.stand(m, program)
				e.AwaitReady(e.Members...)
			}
		}
		if out, err := exec.Command(current, "get", "cursor", at).Output(); !strings.Contains(string(out), "kept") {
			t.Errorf("the value is %q, %v", out, err)
		}
		e.awaitTerm(2)
		e.withdraw(e.Members...)
	})
}
