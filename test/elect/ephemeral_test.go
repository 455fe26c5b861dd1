//go:build system

package elect

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"veche/internal/dev/child"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// candidate starts a steward for an application, which the test plays. It has said hello, and is in no queue.
func candidate(m *testbed.Member, flags ...string) *testbed.Application {
	app := m.Elect(append([]string{"--ephemeral", "--ttl=10s"}, flags...)...)
	app.MustHear("hello 1")
	return app
}

// candidates adds three listed candidates, and waits until they are ready.
func (s *shell) candidates() (a, b, c *testbed.Member) {
	a, b, c = s.abc()
	for _, m := range s.Members {
		candidate(m, peers(a, b, c))
	}
	s.AwaitReady(a, b, c)
	return a, b, c
}

// at runs a command of veche with a member's secret and address.
func (s *shell) at(m *testbed.Member, command string, args ...string) *child.Process {
	return s.start(s.veche, slices.Concat(strings.Fields(command), m.Flags, []string{"--endpoints", m.ClientAddr()}, args)...)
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

// Goal: listed candidates found a cluster only when all have met, say for whom they wait, and keep it and its values while
// each is replaced, in order or by a kill. Their directories are removed, and other files are left alone.
func TestEphemeral_ListSurvivesReplacements(t *testing.T) {
	s := newShell(t, 0, testbed.Options{Secret: true})
	a, b, c := s.abc()
	list := peers(a, b, c)
	foreign := filepath.Join(a.Dir(), "identity")
	testenv.Check(t, os.MkdirAll(filepath.Dir(foreign), 0o700))
	testenv.Check(t, os.WriteFile(foreign, []byte("of a lasting voter"), 0o600))
	candidate(a, list)
	candidate(b, list)
	for _, m := range s.Others(c) {
		m.App().AwaitUnready("every listed address", c.PeerAddr()+": connection refused")
		m.MustLog("cannot take part", c.PeerAddr())
	}
	if got := get(a.PeerAddr(), "/readyz"); !strings.HasPrefix(got, "503 not ready") || strings.Contains(got, c.PeerAddr()) {
		t.Errorf("the route says %q", got)
	}
	status := s.at(b, "status")
	status.Out.Await("knows no leader", c.PeerAddr())
	status.Out.Await("no cluster with a leader yet")
	candidate(c, list, "--listen-http=http://"+c.HTTPAddr())
	s.AwaitReady(a, b, c)
	s.Until("the port for HTTP is ready too", func() bool { return get(c.HTTPAddr(), "/readyz") == "200 ok" })
	if got := get(c.HTTPAddr(), "/metrics"); !strings.HasPrefix(got, "200 ") || !strings.Contains(got, "veche_") {
		t.Errorf("the metrics are %.200q", got)
	}
	before := a.AwaitVoters(a, b, c)
	s.at(a, "put kept yes").MustExit(0)
	for round, end := range []func(*testbed.Member){(*testbed.Member).Stop, (*testbed.Member).Kill} {
		for _, m := range s.Members {
			if end(m); round == 0 && m == a {
				b.AwaitVoters(b, c)
			}
			candidate(m, list)
			s.AwaitReady(m)
		}
		after := a.AwaitVoters(a, b, c)
		for name, id := range after {
			if before[name] == id {
				t.Errorf("%s has returned empty, and is the same member", name)
			}
		}
		before = after
	}
	s.at(c, "get kept").Out.Await("yes")
	a.App().Say("ready 7")
	a.App().Expect("ready 7")
	var left []string
	for _, m := range s.Members {
		m.Stop()
		left = append(left, must(filepath.Glob(filepath.Join(m.Dir(), "*")))...)
	}
	if !slices.Equal(left, []string{foreign}) {
		t.Errorf("the directories have %v", left)
	}
}

// Goal: a candidate that cannot take part names the cause, and the cluster goes on without it. Nor do silent connections keep others out.
func TestEphemeral_NamesWhatIsWrong(t *testing.T) {
	s := loneShell(t, 0, testbed.Options{Secret: true})
	a, b, c := s.candidates()
	join, lasting, nowhere := "--join="+a.PeerAddr(), s.Add("l"), testenv.FreeAddr(t)
	s.voter(lasting, append(lasting.Flags, peers(lasting))...).Log.Await("msg=serving")
	candidate(s.Add("e"), "--join="+lasting.PeerAddr()).AwaitUnready(lasting.PeerAddr(), "--ephemeral")
	candidate(s.Add("t"), join, "--cluster-token=other").AwaitUnready("--cluster-token")
	other, plain, unlisted, unfit := s.Add("s"), s.Add("p"), s.Add("d"), s.Add("f")
	other.Flags, other.Env, plain.Flags = nil, []string{"VECHE_SECRET=" + s.newSecret()}, nil
	candidate(other, join).AwaitUnready("has another secret")
	candidate(plain, join).AwaitUnready("only one of the two has a secret")
	name := strings.Replace(unlisted.PeerAddr(), "127.0.0.1", "app.test", 1)
	candidate(unlisted, "--listen-peer="+unlisted.PeerAddr(), "--dns-delay=1s", "--peers=dns://"+nowhere+"/"+name).AwaitUnready("DNS has not listed", nowhere)

	candidate(s.Add("u"), join, "--advertise-peer="+nowhere).AwaitUnready("the leader cannot connect", nowhere)
	candidate(unfit, join, "--listen-peer="+unfit.PeerAddr(), "--check=test -e fit")
	unfit.MustLog("not ready yet", "--check")
	if unfit.App().AwaitUnready("--check"); !strings.HasPrefix(get(unfit.PeerAddr(), "/readyz"), "503") {
		t.Error("the route ignores the check")
	}
	testenv.Check(t, os.WriteFile(filepath.Join(unfit.Process().Dir, "fit"), nil, 0o600))
	s.AwaitReady(unfit)

	long := s.at(a, "elect job --ttl=11s", "--", "true")
	long.Log.Await("too large lease TTL")
	long.MustExit(69)

	for range 600 {
		defer must(net.Dial("tcp", a.PeerAddr())).Close()
	}
	s.AwaitReady(a)
	further := s.Add("further")
	candidate(further, peers(a, b, c))
	further.MustLog("never votes")
	further.MustLog("msg=ready", "votes=false")
	a.AwaitVoters(a, b, c)
}

// Goal: further candidates are no members, and each is elected in turn. Method: 12 joiners, or 200 in a benchmark.
func TestEphemeral_Crowd(t *testing.T) {
	n := testenv.Pick(12, 200)
	s := newShell(t, 0, testbed.Options{Secret: true})
	a, b, c := s.candidates()
	var jobs []*child.Process
	for k := range n {
		m := s.Add(fmt.Sprint("j", k))
		jobs = append(jobs, s.on(m, slices.Concat([]string{"elect", "job", "--ephemeral", "--ttl=10s", "--data-dir", s.dir}, m.Flags,
			[]string{"--listen-peer", m.ClientAddr(), "--join", s.Members[k%3].PeerAddr(), "--", "sh", "-c", "echo runs; read line"})...))
		s.AwaitReady(m)
	}
	a.AwaitVoters(a, b, c)
	s.Until("the last joiner shows those voters", func() bool {
		type member struct {
			Name    string
			Learner bool
		}
		var got []member
		p := s.at(s.Members[2+n], "member list -o json")
		if p.Exit() != 0 || json.Unmarshal([]byte(p.Out.String()), &got) != nil {
			return false
		}
		slices.SortFunc(got, func(x, y member) int { return strings.Compare(x.Name, y.Name) })
		return slices.Equal(got, []member{{Name: "a"}, {Name: "b"}, {Name: "c"}})
	})
	for _, p := range jobs {
		p.Say("end")
	}
	for _, p := range jobs {
		p.Out.Expect("runs")
		p.MustExit(0)
	}
}

// Goal: a wrong setting is named before anything starts.
func TestEphemeral_WrongSettings(t *testing.T) {
	s := newShell(t, 0, testbed.Options{})
	a, b, c := s.abc()
	testenv.Check(t, os.WriteFile(filepath.Join(s.dir, "file"), nil, 0o600))
	for cause, flags := range map[string]string{
		"needs --ephemeral; candidates that keep": "--peers=dns:app.test:7000",
		"--expect needs --ephemeral":              "LIST --expect=3",
		"--dns-delay needs":                       "--ephemeral LIST --dns-delay=5s",
		"--ephemeral needs --peers or --join":     "--ephemeral --endpoints=" + a.PeerAddr(),
		"at most 10s":                             "--ephemeral LIST --ttl=11s",
		"--expect is 0":                           "--ephemeral LIST --expect=0",
		"--expect is -1":                          "--ephemeral LIST --expect=-1",
		"lists only 3":                            "--ephemeral LIST --expect=4",
		"is not in --peers":                       "--ephemeral LIST",
		"dns:NAME:PORT":                           "--ephemeral --peers=dns:app.test",
		"kubernetes:app:7000 needs --ephemeral":   "--peers=kubernetes:app:7000",
		"form kubernetes:LEASE:PORT":              "--ephemeral --peers=kubernetes:app",
		"have no use with --peers kubernetes":     "--ephemeral --peers=kubernetes:app:7000 --expect=3",
		"an IP address of this pod":               "--ephemeral --peers=kubernetes:app:7000 --advertise-peer=127.0.0.1:7001",
		"--dns-delay is 0s":                       "--ephemeral --peers=dns:app.test:7000 --dns-delay=0s",
		"VECHE_SECRET":                            "--ephemeral --peers=dns:app.test:7000",
		"it must be the IP address":               "--ephemeral --peers=dns:app.test:7000 --advertise-peer=host:7000",
		"write dns:app.test:7000":                 "--ephemeral --peers=app.test:7000",
		"to dial the port 7000":                   "--ephemeral --peers=dns:app.test:7000 --listen-peer=127.0.0.1:7005",
		"give a name that lists all":              "--ephemeral --join=dns:app.test:7000",
		"exclude each other":                      "--ephemeral LIST --join=" + a.PeerAddr(),
		"--advertise-client has no use":           "--ephemeral LIST --name=a --advertise-client=" + b.PeerAddr(),
		"name one with --data-dir":                "--ephemeral LIST --name=a --data-dir=file",
	} {
		p := s.start(s.veche, slices.Concat([]string{"elect", "job"}, strings.Fields(strings.Replace(flags, "LIST", peers(a, b, c), 1)), []string{"--", "true"})...)
		p.MustExit(2)
		p.Log.Await(cause)
	}
}
