package main

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/daemon/cli"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/sys/network"
)

// Goal: at a healthy first start, no voter logs a warning, or anything about Raft that could be taken for a master.
// The status does not speak of going back. Method: the voters start at once, or one after the other.
func TestOnCall_FirstStartIsAboutMasters(t *testing.T) {
	t.Parallel()
	misleads := regexp.MustCompile(`.*(WARN|ERROR| group=1|budget|founds no other|hand over|downgrade).*`)
	harmless := regexp.MustCompile(`can vote now|list of all founders|may open few files`) // the test's limit may be low
	for _, apart := range testenv.Rows([]time.Duration{700 * time.Millisecond, 0, 40 * time.Millisecond}) {
		for _, kind := range testenv.Rows([]string{"listed", "witness"}) {
			testbed.Options{Secret: true}.Virtual(t, 0, func(c *testbed.Cluster) {
				a, _, _ := addABC(c)
				flags := []string{peersFlag(c.Members...)}
				if kind == "witness" {
					k := c.AddKubernetes()
					for _, m := range c.Members {
						k.AddPod(m, testbed.Pod{})
					}
					flags = []string{k.Witness()}
				}
				for _, m := range c.Members {
					m.Elect(flags...).Work("job")
					c.Pass(apart)
				}
				c.Pass(20 * time.Second)
				var logs string
				for _, m := range c.Members {
					logs += m.Logs()
				}
				lines := slices.DeleteFunc(misleads.FindAllString(logs, -1), harmless.MatchString)
				if len(lines) > 0 || strings.Count(logs, "msg=elected") != 1 {
					c.Errorf("%s, %v apart: these lines mislead:\n%s", kind, apart, strings.Join(lines, "\n"))
				}
				g := team{Cluster: c}
				if text := g.run(a, "status"); strings.Contains(text, "back") || !strings.Contains(text, "data format") {
					c.Errorf("the status is:\n%s", text)
				}
			})
		}
	}
}

// Goal: veche transfer says that the masters stay, if there are any.
func TestOnCall_TransferMovesNoMaster(t *testing.T) {
	withTeam(t, func(g *team) {
		a := g.all[0]
		g.Pass(time.Second)
		if text := g.run(a, "transfer"); strings.Contains(text, mastersStay) {
			g.Errorf("without a master, it says:\n%s", text)
		}
		a.App().Win("nightly")
		if text := g.run(a, "transfer"); !strings.Contains(text, mastersStay) || !strings.Contains(text, "handed over") {
			g.Errorf("with a master, it says:\n%s", text)
		}
	})
}

// Goal: a user of a store who gets the status of this machine's servers is told where the masters are.
func TestOnCall_StatusNamesTheStore(t *testing.T) {
	for _, x := range []struct {
		store string
		flags []string
		told  bool
	}{{"postgres://db/app", nil, true}, {"", nil, false}, {"postgres://db/app", []string{"--endpoints=h:1"}, false}} {
		t.Setenv("VECHE_STORE", x.store)
		var said strings.Builder
		cmd := statusCommand()
		cmd.SetErr(&said)
		testenv.Check(t, cmd.ParseFlags(x.flags))
		if noteStore(cmd); strings.Contains(said.String(), "veche elections") != x.told {
			t.Errorf("%v: it says %q", x, &said)
		}
	}
}

// Goal: veche elections names the cause if a full disk keeps the candidates out, and only then.
func TestOnCall_FullDiskIsNamed(t *testing.T) {
	t.Parallel()
	testbed.Virtual(t, 1, func(c *testbed.Cluster) {
		m := c.Leader()
		if text := mustRunAt(c, m, "elections"); strings.Contains(text, "room") {
			c.Errorf("with room, it says:\n%s", text)
		}
		m.FillDisk(0)
		c.Until("no lease is granted", func() bool {
			_, err := pb.NewLeaseClient(m.Conn()).LeaseGrant(c.Context(), &pb.LeaseGrantRequest{TTL: 60})
			return err != nil
		})
		for code, name := range map[int][]string{cli.OK: nil, cli.Failed: {"job"}} {
			got, text := runAt(c, m, slices.Concat([]string{"elections"}, name)...)
			if c.Log(text); got != code || !regexp.MustCompile(`(?s)the cluster has no room.*disk of n1`).MatchString(text) {
				c.Errorf("it exits with %d, and says:\n%s", got, text)
			}
		}
	})
}

// Goal: a new master counts each take-over by its reason, also from itself after a pause. Only a candidate with a key
// counts as queued.
func TestOnCall_Metrics(t *testing.T) {
	t.Parallel()
	testbed.Virtual(t, 1, func(c *testbed.Cluster) {
		server := c.Leader()
		start := func(name string) (*testbed.Member, *testbed.Application) {
			m := c.Add(name)
			return m, m.Elect("--endpoints="+server.ClientAddr(), "--listen-metrics="+m.HTTPAddr(), "--ttl=10s")
		}
		mustShow := func(m *testbed.Member, lines ...string) {
			c.Helper()
			c.Pass(1500 * time.Millisecond)
			m.App().Say("ask 1")
			text := plainPage(c, m.HTTPAddr(), "/metrics")
			for _, line := range lines {
				if !strings.Contains(text, "\nveche_elect_"+line) {
					c.Fatalf("%s does not show %s:\n%s", m, line, text)
				}
			}
		}
		a, first := start("a")
		b, second := start("b")
		first.Work("job").NextToken()
		second.Say("join group")
		mustShow(b, "queued 0", `takeovers_total{reason="lost"} 0`)
		second.Say("campaign job")
		mustShow(b, "queued 1", "terms 0")
		a.Lose(server)
		a.Kill()
		for range 10 {
			mustShow(b, "queued 1")
		}
		token := strings.Fields(second.MustHear("elected job"))[2]
		mustShow(b, "terms 1", `takeovers_total{reason="lost"} 1`, "unplanned_takeover_timestamp_seconds 1.")
		const pauses = "withdraw job\ndone job %s failed"
		for _, leaves := range []string{pauses, "done job %s failed", pauses} {
			second.Say(leaves, token)
			if c.Pass(time.Second / 10); leaves == pauses {
				second.Say("campaign job")
			}
			token = strings.Fields(second.MustHear("elected job"))[2]
		}
		mustShow(b, `takeovers_total{reason="failed"} 3`, `takeovers_total{reason="lost"} 1`)
	})
}

// plainPage returns the status and the text of a page, or the error. It asks without TLS, as a probe does.
func plainPage(bed *testbed.Cluster, addr, path string) string {
	req, err := http.NewRequestWithContext(bed.Context(), http.MethodGet, "http://"+addr+path, nil)
	testenv.Check(bed, err)
	res, err := (&http.Transport{DialContext: network.Dial, DisableKeepAlives: true}).RoundTrip(req)
	if err != nil {
		return err.Error()
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	testenv.Check(bed, err)
	return fmt.Sprint(res.StatusCode, " ", strings.TrimSpace(string(body)))
}
