package elect

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testbed"
	rules "veche/internal/rules/election"
	"veche/internal/sys/network"
)

// incumbent plays the master of "job" as a package does, with the default TTL. It runs only during keep.
type incumbent struct {
	*testbed.Application
	bed   *testbed.Cluster
	rules rules.Deadlines
	held  *rules.Held
	heard []string // all lines but promises
}

func winAndKeep(bed *testbed.Cluster, app *testbed.Application) *incumbent {
	m := &incumbent{Application: app, bed: bed, rules: rules.Deadlines{Grace: 200 * rules.Millisecond}}
	m.held = m.rules.Elected("job", app.Win("job"))
	m.keep(time.Second)
	return m
}

// keep asks for promises for a time, and ends the test if the job would be told to end for want of one.
func (m *incumbent) keep(d time.Duration) {
	m.bed.Helper()
	now := func() rules.Time { return rules.Time(time.Now().UnixNano()) }
	for ask, end := time.After(0), time.After(d); ; {
		select {
		case <-ask:
			m.Say("ask %d", m.rules.Ask(now()))
			ask = time.After(100 * time.Millisecond)
		case line := <-m.Lines:
			if w := strings.Split(line, " "); w[0] == "valid" {
				m.rules.Promised(now(), uint64(must(strconv.Atoi(w[1]))), int64(must(strconv.Atoi(w[2]))))
			} else if m.heard = append(m.heard, line); line == "" {
				m.bed.Fatal("the steward has ended")
			}
		case <-end:
			if m.rules.Expire(now()); m.held.Phase != rules.Running {
				m.bed.Fatalf("the term has run out, after the lines %q", m.heard)
			}
			return
		}
	}
}

// expectHeard compares the lines since the last call. %d stands for the token.
func (m *incumbent) expectHeard(want string) {
	m.bed.Helper()
	if got := strings.Join(m.heard, "; "); got != strings.ReplaceAll(want, "%d", fmt.Sprint(m.held.Token)) {
		m.bed.Fatalf("the steward has said %q, want %q", got, want)
	}
	m.heard = nil
}

// stewardMetric returns the value of a series at a member's HTTP address.
func stewardMetric(bed *testbed.Cluster, m *testbed.Member, series string) string {
	req := must(http.NewRequestWithContext(bed.Context(), http.MethodGet, "http://"+m.HTTPAddr()+"/metrics", nil))
	res := must((&http.Transport{DialContext: network.Dial, DisableKeepAlives: true}).RoundTrip(req))
	defer res.Body.Close()
	_, rest, found := strings.Cut(string(must(io.ReadAll(res.Body))), "\n"+series+" ")
	if !found {
		bed.Fatalf("%s has no metric %s", m, series)
	}
	return strings.Fields(rest)[0]
}

// Goal: no pause of half the TTL ends a term, and log and metrics tell how close it was.
// Method: pause the application, its steward or both, at random moments.
func TestMaster_OutlastsPauses(t *testing.T) {
	t.Parallel()
	for _, servers := range []int{1, 0} {
		testbed.Virtual(t, servers, func(bed *testbed.Cluster) {
			all := []*testbed.Member{bed.Add("a"), bed.Add("b"), bed.Add("c")}
			for _, m := range all {
				if servers == 0 {
					m.Elect("--peers="+testbed.List(all...), "--listen-http="+m.HTTPAddr())
				} else {
					m.Elect("--endpoints="+bed.Members[0].ClientAddr(), "--listen-metrics="+m.HTTPAddr())
				}
			}
			const narrow, warning = `veche_elect_margin_seconds_bucket{le="0.5"}`, "came close to ending a term"
			a, master := all[0], winAndKeep(bed, all[0].App())
			if master.keep(5 * time.Second); stewardMetric(bed, a, narrow) != "0" || strings.Contains(a.Log(), warning) {
				bed.Fatal("a margin is narrow without a pause")
			}
			for i := range 15 {
				if i%3 != 0 {
					a.Pause()
				}
				if i%3 == 1 {
					master.keep(time.Second)
				} else {
					bed.Pass(time.Second)
				}
				if i%3 != 0 {
					a.Resume()
				}
				master.keep(3*time.Second + rand.N(time.Second))
			}
			master.expectHeard("")
			if got := must(strconv.Atoi(stewardMetric(bed, a, narrow))); got < 15 || stewardMetric(bed, a, "veche_elect_terms") != "1" {
				bed.Errorf("15 pauses have left %d narrow margins", got)
			}
			a.MustLog(warning, "margin=")
			master.Say("done job %d", master.held.Token)
			a.MustLog("term ended", "least_margin=")
			winAndKeep(bed, all[0].App())
			if a.MustLog("WARN", "term ended", "read no request"); stewardMetric(bed, a, `veche_elect_terms_ended_total{reason="silent"}`) != "1" {
				bed.Error("a term that has run out is not counted")
			}
		})
	}
}

// Goal: a term that gives way stays valid for the grace, or without a limit if the application has its own. An
// application that does not know the line yield is stopped at once.
func TestMaster_TakesItsTimeToGiveWay(t *testing.T) {
	t.Parallel()
	for knows, want := range map[string][]string{
		"": {"stop job %d yielded"}, "1": {"yield job %d", "ok 1", "stop job %d yielded"}, "own": {"yield job %d", "ok 1", ""},
	} {
		testbed.Virtual(t, 1, func(bed *testbed.Cluster) {
			old := bed.Add("old")
			old.Env = []string{"VECHE_YIELD=" + knows}
			master := winAndKeep(bed, old.Elect("--endpoints="+bed.Members[0].ClientAddr(), "--priority=1"))
			next := application(bed, "next", "--priority=2")
			next.Say("campaign job")
			for i, d := range []time.Duration{time.Second, 28 * time.Second, 2 * time.Second}[:len(want)] {
				if i == 1 {
					master.Say("put 1 job %d k v", master.held.Token)
				}
				master.keep(d)
				master.expectHeard(want[i])
			}
			next.Say("ready 1")
			next.Expect("ready 1")
			master.Say("withdraw job\ndone job %d", master.held.Token)
			next.MustHear("elected job")
			old.MustLog("term ended", "it gave way")
		})
	}
}

func TestStdio_TryAndGet(t *testing.T) {
	t.Parallel()
	testbed.Virtual(t, 1, func(bed *testbed.Cluster) {
		a, b := application(bed, "a"), application(bed, "b")
		for _, step := range []struct {
			app        *testbed.Application
			line, want string
		}{
			{a, "campaign job\ntry 1 job", "elected job 2"},
			{b, "campaign job\ntry 1 job", "busy 1"},
			{b, "get 2 k", "got 2"},
			{a, "put 2 job 2 k %", "ok 2"},
			{b, "get 3 k", "got 3 %"},
		} {
			step.app.Say("%s", step.line)
			step.app.Expect(step.want)
		}
		a.Member().Delay(10*time.Millisecond, bed.Members[0]) // the attempt overtakes the release
		a.Say("withdraw job\ndone job 2")
		b.Say("try 4 job")
		b.Expect("elected job 3")
	})
}

// Goal: the time without a master, as the log gives it, begins when the application has fallen silent.
func TestStdio_LogCountsTheTimeThatTheApplicationWasFrozen(t *testing.T) {
	t.Parallel()
	testbed.Virtual(t, 1, func(bed *testbed.Cluster) {
		at, a, b := "--endpoints="+bed.Members[0].ClientAddr(), bed.Add("a"), bed.Add("b")
		holder := bed.Add("holder").Elect(at, "--ttl=10m").Work("job")
		holder.NextToken()
		app := a.Elect(at, short)
		app.Say("campaign job\nask 1")
		a.MustLog("msg=waiting")
		b.Elect(at, "--ttl=10m").Work("job")
		b.MustLog("msg=waiting")
		holder.Leave()
		app.MustHear("elected job")
		app.Say("ask 2")
		app.MustHear("valid 2")
		a.MustLog("term ended", "read no request from the application")
		_, gap, _ := strings.Cut(a.MustLog("handed over"), "without_master=")
		if must(time.ParseDuration(gap)) < time.Second {
			bed.Errorf("the log says that there was no master for %s, after 2 s of silence", gap)
		}
	})
}
