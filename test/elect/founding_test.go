//go:build system

package elect

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"veche/internal/dev/child"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// voter starts a voter whose command prints its token.
func (s *shell) voter(m *testbed.Member, flags ...string) *child.Process {
	return s.on(m, slices.Concat([]string{"elect", "job", short, "--name", m.Name}, flags, reportsToken)...)
}

// founder starts a voter with a list of one.
func (s *shell) founder(m *testbed.Member) *child.Process {
	return s.voter(m, peers(m), "--listen-client", m.ClientAddr())
}

// joiner starts a voter that joins another one, and is no candidate.
func (s *shell) joiner(m, other *testbed.Member) {
	s.voter(m, "--join", other.ClientAddr(), "--listen-peer", m.PeerAddr(), "--listen-client", m.ClientAddr(), "--check=false")
}

// leave ends a voter with any exit code. Its data directory is then free.
func leave(voters ...*testbed.Member) {
	for _, m := range voters {
		m.Process().Signal(syscall.SIGTERM)
		m.Process().Exit()
	}
}

// wipe removes the data directories that voters have by default.
func (s *shell) wipe(voters ...*testbed.Member) {
	for _, m := range voters {
		testenv.Check(s, os.RemoveAll(filepath.Join(m.Process().Dir, m.Name+".veche")))
	}
}

// grow founds a cluster with a list of one, and lets two voters join it. It also returns the founder's last warning.
func (s *shell) grow() (a, b, c *testbed.Member, warning string) {
	a, b, c = s.abc()
	tokenOf(s.founder(a))
	s.joiner(b, a)
	a.MustLog("WARN", "further voters: b.")
	s.joiner(c, a)
	warning = a.MustLog("WARN", "further voters: b, c.")
	b.MustLog("can vote now")
	c.MustLog("can vote now")
	return a, b, c, warning
}

// Goal: a founder that has lost its disk starts no second master beside the cluster that has grown
// from it, now or at a later start. The command line that it has advised is safe and works.
func TestFounding_LoneFounderListensFirst(t *testing.T) {
	s := newShell(t, 0, testbed.Options{})
	a, b, c, warning := s.grow()
	list := peers(a, b, c)
	if !strings.Contains(warning, "veche elect job "+list+" --listen-client="+a.ClientAddr()) {
		t.Errorf("the warning lacks the safe command line: %s", warning)
	}
	s.start(s.veche, "status", "--endpoints", b.ClientAddr()).Out.Await("warning from a", "second cluster", list)

	leave(a)
	tokenOf(s.voter(a, list, "--listen-client", a.ClientAddr()))
	if leave(a); strings.Contains(a.Log(), "further voters") {
		t.Error("the safe command line gets the warning")
	}

	s.wipe(a)
	for _, then := range []string{"has a member at this server's address", "founds no other"} {
		p := s.founder(a)
		p.MustExit(69)
		if p.Log.Await("veche: ", then, "veche member replace a"); p.Out.String() != "" {
			t.Fatalf("its command has run with the token %s", p.Out)
		}
		b.Process().Kill() // it needs no second dial
		c.Process().Kill()
	}
}

// Goal: if the others were out of reach, the second cluster ends for good when they return.
func TestFounding_SecondClusterGivesWay(t *testing.T) {
	s := newShell(t, 0, testbed.Options{})
	a, b, c, _ := s.grow()
	leave(c, b, a)
	s.wipe(a)
	tokenOf(s.founder(a))
	leave(a)
	p := s.founder(a) // the rule outlasts the process that has founded
	tokenOf(p)
	s.joiner(b, a)
	p.Log.Await("veche: ", "is a second one", "has ended for good")
	p.MustExit(69)
	leave(b)
	p = s.founder(a)
	if p.MustExit(69); p.Out.String() != "" {
		t.Errorf("its command has run again, with the token %s", p.Out)
	}
}

// Goal: a recovered voter with a list of one goes on, although its old cluster dials it.
func TestFounding_RecoveryIsDeliberate(t *testing.T) {
	s := newShell(t, 0, testbed.Options{})
	a, _, c, _ := s.grow()
	first := must(tokenIn(a.Log()))
	leave(c, a)
	s.on(a, "recover", "--data-dir=a.veche", "--yes").MustExit(0)
	if next := tokenOf(s.founder(a)); next <= first || next > time.Now().UnixMicro()+1000 {
		t.Errorf("the token %d follows %d, at the date %d", next, first, time.Now().UnixMicro())
	}
	a.MustLog("refused a connection", "another cluster")
	s.run("put", "--endpoints", a.ClientAddr(), "still", "running")
}

// Goal: a voter sets the first token if a voter of another cluster had begun that, as after a recovery.
// Method: a server writes the claim of that one into a new store.
func TestFounding_GoesOnWithoutAForeignOpener(t *testing.T) {
	s := newShell(t, 0, testbed.Options{})
	a := s.Add("a")
	s.Found(a)
	s.run("put", "--endpoints", a.ClientAddr(), "/veche/opener", "b2")
	a.Stop()
	before := time.Now().UnixMicro()
	if token := tokenOf(s.voter(a, peers(a), "--data-dir", a.Dir(), "--listen-client", a.ClientAddr())); token < before || token > time.Now().UnixMicro() {
		t.Errorf("the first token is %d, and the date was %d", token, before)
	}
}

func tokenIn(log string) (token int64, err error) {
	_, err = fmt.Sscanf(regexp.MustCompile(`msg=elected.*`).FindString(log), "msg=elected candidate=a election=job token=%d", &token)
	return token, err
}

// Goal: tokens rise when all voters have lost their disks, and each voter warns of a shortened list.
func TestFounding_TokensBeginFromTheDate(t *testing.T) {
	s := newShell(t, 0, testbed.Options{})
	a, b, c := s.abc()
	two, three := peers(a, b), peers(a, b, c)
	for round := range 2 {
		if round > 0 {
			leave(a, b, c)
			s.wipe(a, b, c)
		}
		before := time.Now().UnixMicro()
		s.voter(a, three)
		s.voter(b, three, "--check=false")
		s.voter(c, three, "--check=false")
		if token := tokenOf(a.Process()); token < before || token > time.Now().UnixMicro() {
			t.Fatalf("the first token is %d, and the date was %d", token, before)
		}
	}
	b.MustLog("can vote now")
	leave(b)
	s.voter(b, two, "--check=secret")
	if text := b.MustLog("WARN", "leaves out voters of the cluster: c.", "2 of 3", "veche member remove", "also keep --check"); strings.Contains(text, "secret") {
		t.Errorf("the warning shows the check: %s", text)
	}

	leave(b, a)
	recovery := s.on(a, "recover", "--data-dir=a.veche", "--yes", "--bump-revision=3600000000")
	recovery.MustExit(0)
	recovery.Out.Await("warning", "ahead of this machine's date")
	s.voter(a, two).Log.Await("WARN", "not members of this cluster: b.")
}

// Goal: any two of three restored voters elect a master, with a higher token. Method: restore the
// backup of a lone voter for a list of three, and start the last two.
func TestFounding_RestoredVotersElect(t *testing.T) {
	s := newShell(t, 0, testbed.Options{})
	a, b, c := s.abc()
	before := tokenOf(s.founder(a))
	s.run("backup", "--endpoints", a.ClientAddr(), "backup")
	leave(a)
	list := testbed.List(a, b, c)
	for _, m := range s.Others(a) {
		s.on(m, "restore", filepath.Join(s.dir, "backup"), "--name", m.Name, "--initial-cluster", list).MustExit(0)
	}
	s.voter(b, "--peers", list)
	b.MustLog("waits until 2 of the 3 voters")
	s.voter(c, "--peers", list, "--check=false")
	if after := tokenOf(b.Process()); after <= before {
		t.Errorf("the token %d follows %d", after, before)
	}
}
