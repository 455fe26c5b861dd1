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
)

// voter starts a voter whose command prints its token.
func (s *stage) voter(name string, flags ...string) *proc {
	p := s.start(s.veche, slices.Concat([]string{"elect", "job", short, "--name", name}, flags, reportsToken)...)
	s.Cleanup(func() { // the steward has the data directory until its log ends
		_ = p.Process.Kill()
		for range p.log.lines {
		}
	})
	return p
}

// leave ends a voter, and waits until its data directory is free.
func (p *proc) leave() {
	p.signal(syscall.SIGTERM)
	<-p.ended
}

func (s *stage) wipe(names ...string) {
	for _, name := range names {
		if err := os.RemoveAll(filepath.Join(s.dir, name+".veche")); err != nil {
			s.Fatal(err)
		}
	}
}

// grow founds a cluster with a list of one, and lets two voters join it, which are no candidates.
// They have the peer addresses at[:3] and the client addresses at[3:].
func (s *stage) grow(at []string) (founder func() *proc, joiner func(i int) *proc, all [3]*proc, warning string) {
	founder = func() *proc { return s.voter("a", "--peers=a="+at[0], "--listen-client", at[3]) }
	joiner = func(i int) *proc {
		return s.voter("abc"[i:i+1], "--join", at[3], "--listen-peer", at[i], "--listen-client", at[3+i], "--check=false")
	}
	all[0] = founder()
	all[0].token()
	for i, voters := range []string{"b.", "b, c."} {
		all[i+1] = joiner(i + 1)
		warning = all[0].log.await("WARN", "further voters: "+voters)
	}
	for _, p := range all[1:] {
		p.log.await("can vote now")
	}
	return founder, joiner, all, warning
}

// Goal: a founder that has lost its disk starts no second master beside the cluster that has grown
// from it, now or at a later start. The command line that it has advised is safe and works.
func TestFounding_LoneFounderListensFirst(t *testing.T) {
	s, at := emptyStage(t, 6)
	founder, _, all, warning := s.grow(at)
	list := fmt.Sprintf("--peers=a=%s,b=%s,c=%s", at[0], at[1], at[2])
	if !strings.Contains(warning, "veche elect job "+list+" --listen-client="+at[3]) {
		t.Errorf("the warning lacks the safe command line: %s", warning)
	}
	s.start(s.veche, "status", "--endpoints", at[4]).out.await("warning from a", "second cluster", list)

	all[0].leave()
	a := s.voter("a", list, "--listen-client", at[3])
	a.token()
	if a.leave(); strings.Contains(a.log.String(), "further voters") {
		t.Error("the safe command line gets the warning")
	}

	s.wipe("a")
	for _, then := range []string{"has a member at this server's address", "founds no other"} {
		a = founder()
		a.exits(69)
		if a.log.await("veche: ", then, "veche member replace a"); a.out.String() != "" {
			t.Fatalf("its command has run with the token %s", a.out)
		}
		for _, p := range all[1:] {
			_ = p.Process.Kill() // it needs no second dial
		}
	}
}

// Goal: if the others were out of reach, the second cluster ends for good when they return.
func TestFounding_SecondClusterGivesWay(t *testing.T) {
	s, at := emptyStage(t, 6)
	founder, joiner, all, _ := s.grow(at)
	for _, p := range slices.Backward(all[:]) {
		p.leave()
	}
	s.wipe("a")
	a := founder()
	a.token()
	a.leave()
	a = founder() // the rule outlasts the process that has founded
	a.token()
	b := joiner(1)
	a.log.await("veche: ", "is a second one", "has ended for good")
	a.exits(69)
	b.leave()
	a = founder()
	if a.exits(69); a.out.String() != "" {
		t.Errorf("its command has run again, with the token %s", a.out)
	}
}

// Goal: a recovered voter with a list of one goes on, although its old cluster dials it.
func TestFounding_RecoveryIsDeliberate(t *testing.T) {
	s, at := emptyStage(t, 6)
	founder, _, all, _ := s.grow(at)
	first := must(tokenIn(all[0].log.String()))
	all[2].leave()
	all[0].leave()
	s.run("recover", "--data-dir=a.veche", "--yes")
	a := founder()
	if next := a.token(); next <= first || next > time.Now().UnixMicro()+1000 {
		t.Errorf("the token %d follows %d, at the date %d", next, first, time.Now().UnixMicro())
	}
	a.log.await("refused a connection", "another cluster")
	s.run("put", "--endpoints", at[3], "still", "running")
}

// Goal: a voter sets the first token if a voter of another cluster had begun that, as after a recovery.
// Method: a server writes the claim of that one into a new store.
func TestFounding_GoesOnWithoutAForeignOpener(t *testing.T) {
	s, at := emptyStage(t, 2)
	server := s.start(s.veche, "found", "--name=a", "--initial-cluster=a="+at[0], "--listen-peer", at[0], "--listen-client", at[1], "--listen-http=")
	server.log.await("msg=serving")
	s.run("put", "--endpoints", at[1], "/veche/opener", "b2")
	server.leave()
	before := time.Now().UnixMicro()
	if token := s.voter("a", "--peers=a="+at[0], "--listen-client", at[1]).token(); token < before || token > time.Now().UnixMicro() {
		t.Errorf("the first token is %d, and the date was %d", token, before)
	}
}

func tokenIn(log string) (token int64, err error) {
	_, err = fmt.Sscanf(regexp.MustCompile(`msg=elected.*`).FindString(log), "msg=elected candidate=a election=job token=%d", &token)
	return token, err
}

// Goal: tokens rise when all voters have lost their disks, and each voter warns of a shortened list.
func TestFounding_TokensBeginFromTheDate(t *testing.T) {
	s, at := emptyStage(t, 3)
	two := fmt.Sprintf("--peers=a=%s,b=%s", at[0], at[1])
	var all []*proc
	for range 2 {
		for _, p := range all {
			p.leave()
		}
		s.wipe("a", "b", "c")
		before := time.Now().UnixMicro()
		all = []*proc{s.voter("a", two+",c="+at[2]), s.voter("b", two+",c="+at[2], "--check=false"), s.voter("c", two+",c="+at[2], "--check=false")}
		if token := all[0].token(); token < before || token > time.Now().UnixMicro() {
			t.Fatalf("the first token is %d, and the date was %d", token, before)
		}
	}
	all[1].log.await("can vote now")
	all[1].leave()
	b := s.voter("b", two, "--check=secret")
	if text := b.log.await("WARN", "leaves out voters of the cluster: c.", "2 of 3", "veche member remove", "also keep --check"); strings.Contains(text, "secret") {
		t.Errorf("the warning shows the check: %s", text)
	}

	b.leave()
	all[0].leave()
	s.run("recover", "--data-dir=a.veche", "--yes", "--bump-revision=3600000000").out.await("warning", "ahead of this machine's date")
	s.voter("a", two).log.await("WARN", "not members of this cluster: b.")
}

// Goal: any two of three restored voters elect a master, with a higher token. Method: restore the
// backup of a lone voter for a list of three, and start the last two.
func TestFounding_RestoredVotersElect(t *testing.T) {
	s, at := emptyStage(t, 4)
	a := s.voter("a", "--peers=a="+at[0], "--listen-client", at[3])
	before := a.token()
	s.run("backup", "--endpoints", at[3], "backup")
	a.leave()
	list := fmt.Sprintf("a=%s,b=%s,c=%s", at[0], at[1], at[2])
	for _, name := range []string{"b", "c"} {
		s.run("restore", "backup", "--name", name, "--initial-cluster", list)
	}
	b := s.voter("b", "--peers", list)
	b.log.await("waits until 2 of the 3 voters")
	s.voter("c", "--peers", list, "--check=false")
	if after := b.token(); after <= before {
		t.Errorf("the token %d follows %d", after, before)
	}
}
