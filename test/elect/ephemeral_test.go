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
	"time"

	"veche/internal/dev/testenv"
)

// A crew is ephemeral candidates with one secret. The list has a, b and c, at the first three addresses.
type crew struct {
	*stage
	addrs  []string
	secret string // as a variable
}

func newCrew(t *testing.T, addresses int) *crew {
	s, addrs := emptyStage(t, addresses)
	return &crew{s, addrs, "VECHE_SECRET=" + s.newSecret()}
}

func (c *crew) list() string {
	return fmt.Sprintf("--peers=a=%s,b=%s,c=%s", c.addrs[0], c.addrs[1], c.addrs[2])
}

// candidate starts a steward for an application, which the test plays. It has said hello, and is in no queue.
func (c *crew) candidate(name string, args ...string) *proc {
	p := c.with(c.secret, append([]string{"elect", "--stdio", "--ephemeral", "--ttl=10s", "--data-dir=" + filepath.Join(c.dir, name), "--name=" + name}, args...)...)
	p.say("hello 1 0")
	p.out.await("hello 1")
	return p
}

func (c *crew) founders() []*proc {
	all := []*proc{c.candidate("a", c.list()), c.candidate("b", c.list()), c.candidate("c", c.list())}
	c.awaitReady(0, 1, 2)
	return all
}

// readiness returns the answer of the route, or the error.
func (c *crew) readiness(at int) string { return c.get(at, "/readyz") }

func (c *crew) get(at int, path string) string {
	res, err := (&http.Client{Timeout: hang}).Get("http://" + c.addrs[at] + path)
	if err != nil {
		return err.Error()
	}
	defer res.Body.Close()
	body, _ := io.ReadAll(res.Body)
	return fmt.Sprint(res.StatusCode, " ", strings.TrimSpace(string(body)))
}

func (c *crew) awaitReady(all ...int) {
	c.Helper()
	for _, at := range all {
		if !testenv.Await(2*hang, 20*time.Millisecond, func() bool { return c.readiness(at) == "200 ok" }) {
			c.Fatalf("candidate %d: %s", at, c.readiness(at))
		}
	}
}

// awaitVoters waits until the candidate at an address shows some voters and no other members, and returns their ids.
func (c *crew) awaitVoters(at int, want string) (ids map[string]string) {
	c.Helper()
	var got []string
	if !testenv.Await(hang, 200*time.Millisecond, func() bool {
		var list []struct {
			ID, Name string
			Learner  bool
		}
		p := c.with(c.secret, "member", "list", "-o", "json", "--endpoints", c.addrs[at])
		<-p.ended
		_ = json.Unmarshal([]byte(strings.Join(collect(p.out), "")), &list)
		got, ids = nil, map[string]string{}
		for _, m := range list {
			got, ids[m.Name] = append(got, m.Name+map[bool]string{true: " (learner)"}[m.Learner]), m.ID
		}
		slices.Sort(got)
		return strings.Join(got, ",") == want
	}) {
		c.Fatalf("the members are %v, want %s", got, want)
	}
	return ids
}

func collect(s *stream) (lines []string) {
	for line := range s.lines {
		lines = append(lines, line)
	}
	return lines
}

// quit ends a candidate as its application does.
func (p *proc) quit() { p.in.Close(); p.exits(0) }

// awaitUnready asks a steward until it gives a reason.
func (p *proc) awaitUnready(parts ...string) {
	p.t.Helper()
	var got string
	if !testenv.Await(hang, 50*time.Millisecond, func() bool {
		p.say("ready 1")
		got = strings.ReplaceAll(p.out.await("ready 1"), "%20", " ")
		return strings.HasPrefix(got, "unready") && !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(got, part) })
	}) {
		p.t.Fatalf("got %q, want the reason %q", got, parts)
	}
}

// Goal: listed candidates found a cluster only when all have met, say for whom they wait, and keep it and its values while
// each is replaced, in order or by a kill. Their directories are removed, and other files are left alone.
func TestEphemeral_ListSurvivesReplacements(t *testing.T) {
	c := newCrew(t, 4)
	foreign := filepath.Join(c.dir, "a", "identity")
	testenv.Check(t, os.MkdirAll(filepath.Dir(foreign), 0o700))
	testenv.Check(t, os.WriteFile(foreign, []byte("of a lasting voter"), 0o600))
	all := []*proc{c.candidate("a", c.list()), c.candidate("b", c.list())}
	for _, p := range all {
		p.awaitUnready("every listed address", c.addrs[2]+": connection refused")
		p.log.await("cannot take part", c.addrs[2])
	}
	if got := c.readiness(0); !strings.HasPrefix(got, "503 not ready") || strings.Contains(got, c.addrs[2]) {
		t.Errorf("the route says %q", got)
	}
	status := c.with(c.secret, "status", "--endpoints", c.addrs[1])
	status.out.await("knows no leader", c.addrs[2])
	status.out.await("no cluster with a leader yet")
	all = append(all, c.candidate("c", c.list(), "--listen-http=http://"+c.addrs[3]))
	c.awaitReady(0, 1, 2, 3)
	if got := c.get(3, "/metrics"); !strings.HasPrefix(got, "200 ") || !strings.Contains(got, "veche_") {
		t.Errorf("the metrics are %.200q", got)
	}
	before := c.awaitVoters(0, "a,b,c")
	c.with(c.secret, "put", "kept", "yes", "--endpoints", c.addrs[0]).exits(0)
	for round, end := range []func(*proc){(*proc).quit, (*proc).kill} {
		for i, name := range []string{"a", "b", "c"} {
			if end(all[i]); round == 0 && i == 0 {
				c.awaitVoters(1, "b,c")
			}
			all[i] = c.candidate(name, c.list())
			c.awaitReady(i)
		}
		after := c.awaitVoters(0, "a,b,c")
		for name, id := range after {
			if before[name] == id {
				t.Errorf("%s has returned empty, and is the same member", name)
			}
		}
		before = after
	}
	c.with(c.secret, "get", "kept", "--endpoints", c.addrs[2]).out.await("yes")
	all[0].say("ready 7")
	all[0].out.expect("ready 7")
	for _, p := range all {
		p.quit()
	}
	if left := must(filepath.Glob(filepath.Join(c.dir, "?", "*"))); !slices.Equal(left, []string{foreign}) {
		t.Errorf("the directories have %v", left)
	}
}

// Goal: a candidate that cannot take part names the cause, and the cluster goes on without it. Nor do silent connections keep others out.
func TestEphemeral_NamesWhatIsWrong(t *testing.T) {
	c := newCrew(t, 7)
	c.founders()
	join := []string{"--join=" + c.addrs[0]}
	lasting := c.with(c.secret, "elect", "job", "--name=l", "--peers=l="+c.addrs[3], "--", "sh", "-c", "read line")
	lasting.log.await("msg=serving")
	c.candidate("e", "--join="+c.addrs[3]).awaitUnready(c.addrs[3], "--ephemeral")
	c.candidate("t", append(join, "--cluster-token=other")...).awaitUnready("--cluster-token")
	other := &crew{c.stage, c.addrs, "VECHE_SECRET=" + c.newSecret()}
	other.candidate("s", join...).awaitUnready("has another secret")
	other.secret = "NO_SECRET="
	other.candidate("p", join...).awaitUnready("only one of the two has a secret")
	c.candidate("d", "--listen-peer="+c.addrs[4], "--dns-delay=1s", "--peers=dns://"+c.addrs[5]+"/"+strings.Replace(c.addrs[4], "127.0.0.1", "app.test", 1)).awaitUnready("DNS has not listed", c.addrs[5])

	c.candidate("u", append(join, "--advertise-peer="+c.addrs[5])...).awaitUnready("the leader cannot connect", c.addrs[5])
	unfit := c.candidate("f", append(join, "--listen-peer="+c.addrs[6], "--check=test -e fit")...)
	unfit.log.await("not ready yet", "--check")
	if unfit.awaitUnready("--check"); !strings.HasPrefix(c.readiness(6), "503") {
		t.Error("the route ignores the check")
	}
	testenv.Check(t, os.WriteFile(filepath.Join(c.dir, "fit"), nil, 0o600))
	c.awaitReady(6)

	long := c.with(c.secret, "elect", "job", "--ttl=11s", "--endpoints", c.addrs[0], "--", "true")
	long.log.await("too large lease TTL")
	long.exits(69)

	for range 600 {
		defer must(net.Dial("tcp", c.addrs[0])).Close()
	}
	c.awaitReady(0)
	further := c.candidate("further", c.list())
	further.log.await("never votes")
	further.log.await("msg=ready", "votes=false")
	c.awaitVoters(0, "a,b,c")
}

// Goal: further candidates are no members, and each is elected in turn. Method: 12 joiners, or 200 in a benchmark.
func TestEphemeral_Crowd(t *testing.T) {
	n := testenv.Pick(12, 200)
	c := newCrew(t, 3+n)
	c.founders()
	var jobs []*proc
	for at := 3; at < 3+n; at++ {
		jobs = append(jobs, c.with(c.secret, "elect", "job", "--ephemeral", "--ttl=10s", "--data-dir=.", "--listen-peer", c.addrs[at], "--join", c.addrs[at%3],
			"--", "sh", "-c", "echo runs; read line"))
		c.awaitReady(at)
	}
	c.awaitVoters(2+n, "a,b,c")
	for _, p := range jobs {
		p.say("end")
	}
	for _, p := range jobs {
		p.out.expect("runs")
		p.exits(0)
	}
}

// Goal: a wrong setting is named before anything starts.
func TestEphemeral_WrongSettings(t *testing.T) {
	c := newCrew(t, 3)
	testenv.Check(t, os.WriteFile(filepath.Join(c.dir, "file"), nil, 0o600))
	for cause, flags := range map[string]string{
		"needs --ephemeral; candidates that keep": "--peers=dns:app.test:7000",
		"--expect needs --ephemeral":              "LIST --expect=3",
		"--dns-delay needs":                       "--ephemeral LIST --dns-delay=5s",
		"--ephemeral needs --peers or --join":     "--ephemeral --endpoints=" + c.addrs[0],
		"at most 10s":                             "--ephemeral LIST --ttl=11s",
		"--expect is 0":                           "--ephemeral LIST --expect=0",
		"--expect is -1":                          "--ephemeral LIST --expect=-1",
		"lists only 3":                            "--ephemeral LIST --expect=4",
		"is not in --peers":                       "--ephemeral LIST",
		"dns:NAME:PORT":                           "--ephemeral --peers=dns:app.test",
		"--dns-delay is 0s":                       "--ephemeral --peers=dns:app.test:7000 --dns-delay=0s",
		"VECHE_SECRET":                            "--ephemeral --peers=dns:app.test:7000",
		"it must be the IP address":               "--ephemeral --peers=dns:app.test:7000 --advertise-peer=host:7000",
		"write dns:app.test:7000":                 "--ephemeral --peers=app.test:7000",
		"to dial the port 7000":                   "--ephemeral --peers=dns:app.test:7000 --listen-peer=127.0.0.1:7005",
		"give a name that lists all":              "--ephemeral --join=dns:app.test:7000",
		"exclude each other":                      "--ephemeral LIST --join=" + c.addrs[0],
		"--advertise-client has no use":           "--ephemeral LIST --name=a --advertise-client=" + c.addrs[1],
		"name one with --data-dir":                "--ephemeral LIST --name=a --data-dir=file",
	} {
		p := c.start(c.veche, slices.Concat([]string{"elect", "job"}, strings.Fields(strings.Replace(flags, "LIST", c.list(), 1)), []string{"--", "true"})...)
		p.exits(2)
		p.log.await(cause)
	}
}
