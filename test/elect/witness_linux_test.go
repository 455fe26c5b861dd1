//go:build system

package elect

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"veche/internal/dev/child"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// pods adds three candidates with a witness, which are in no queue, and waits until they vote.
func (s *shell) pods() (k *testbed.Kubernetes, a, b, c *testbed.Member) {
	k = s.AddKubernetes()
	a, b, c = s.abc()
	for _, m := range s.Members {
		k.AddPod(m, testbed.Pod{})
		m.Elect(k.Witness(), "--ttl=10s").MustHear("hello 1")
	}
	s.AwaitReady(a, b, c)
	s.Until("all vote", func() bool { return len(k.Roster().Voters) == 3 })
	return k, a, b, c
}

// inPod starts veche elect job in a new pod. args end with the command.
func (s *shell) inPod(k *testbed.Kubernetes, m *testbed.Member, args ...string) *child.Process {
	k.AddPod(m, testbed.Pod{})
	elect := []string{"elect", "job", k.Witness(), "--ttl=10s", "--data-dir", s.dir}
	return s.on(m, slices.Concat(elect, m.Flags, args)...)
}

// get returns the status and the text of a page, or the error.
func get(addr, path string) string {
	res, err := (&http.Client{Timeout: hang}).Get("http://" + addr + path)
	if err != nil {
		return err.Error()
	}
	defer res.Body.Close()
	body, _ := io.ReadAll(res.Body)
	return fmt.Sprint(res.StatusCode, " ", strings.TrimSpace(string(body)))
}

// Goal: a candidate is not ready while its check fails, and silent connections keep no others out. A further candidate
// runs its command.
func TestWitness_ChecksAndSilentConnections(t *testing.T) {
	s := loneShell(t, 0, testbed.Options{Secret: true})
	k, a, _, _ := s.pods()
	unfit := s.Add("unfit")
	k.AddPod(unfit, testbed.Pod{})
	unfit.Elect(k.Witness(), "--ttl=10s", "--check=test -e fit").MustHear("hello 1")
	unfit.MustLog("not ready yet", "--check")
	if unfit.App().AwaitUnready("--check"); !strings.HasPrefix(get(unfit.PeerAddr(), "/readyz"), "503") {
		t.Error("the route ignores the check")
	}
	testenv.Check(t, os.WriteFile(filepath.Join(unfit.Process().Dir, "fit"), nil, 0o600))
	s.AwaitReady(unfit)

	for range 600 {
		defer must(net.Dial("tcp", a.PeerAddr())).Close()
	}
	s.AwaitReady(a)
	p := s.inPod(k, s.Add("further"), "--", "echo", "runs")
	p.Out.Expect("runs")
	p.MustExit(0)
}

// Goal: /deployz waits for the first success of the check, and fails while the command has failed at every start.
func TestWitness_BadJobHoldsTheDeploy(t *testing.T) {
	s := loneShell(t, 0, testbed.Options{Secret: true})
	k, _, _, _ := s.pods()
	m := s.Add("new")
	fit, mended := filepath.Join(s.dir, "fit"), filepath.Join(s.dir, "mended")
	s.inPod(k, m, "--crash-pause=200ms", "--check=test -e "+fit, "--", "sh", "-c", "test -e "+mended+" && exec sleep 1000")
	await := func(path, answer string) {
		t.Helper()
		s.Until(path+" answers "+answer, func() bool { return strings.HasPrefix(get(m.PeerAddr(), path), answer) })
	}
	await("/deployz", "503 waiting: the health check")
	testenv.Check(t, os.WriteFile(fit, nil, 0o600))
	await("/deployz", "503 not ready: the command has failed")
	await("/readyz", "503")
	testenv.Check(t, os.WriteFile(mended, nil, 0o600))
	await("/deployz", "200")
	testenv.Check(t, os.Remove(fit))
	await("/readyz", "503")
	await("/deployz", "200")
}

// Goal: a last voter outlasts its command while a newcomer is starting, until it gets a second signal.
func TestWitness_ASecondSignalEndsTheWait(t *testing.T) {
	s := newShell(t, 0, testbed.Options{})
	k, a := s.AddKubernetes(), s.Add("a")
	p := s.inPod(k, a, "--", "sh", "-c", "echo runs; read line")
	p.Out.Expect("runs")
	k.AddPod(s.Add("b"), testbed.Pod{})
	k.TerminatePod(a)

	p.Signal(syscall.SIGTERM)
	p.Log.Await("this voter waits before it ends")
	p.Signal(syscall.SIGTERM)
	p.Log.Await("the wait was interrupted")
	p.MustExit(128 + int(syscall.SIGTERM))
}
