package main

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// history returns the terms of an election, and their masters and reasons in one line.
func (g *team) history(m *testbed.Member, name string) (terms []termReport, line string) {
	g.Helper()
	testenv.Check(g, json.Unmarshal([]byte(g.run(m, "elections", name, "--history", "-o", "json")), &terms))
	for _, t := range terms {
		line += fmt.Sprintf("%s:%s ", t.Master, t.Reason)
	}
	return terms, line
}

// passAsking lets some seconds pass in which the applications ask, since a silent one leaves its queues.
func (g *team) passAsking(seconds int) {
	for range 4 * seconds {
		for _, m := range g.all {
			if m.Runs() {
				m.App().Say("ask 0")
			}
		}
		g.Pass(time.Second / 4)
	}
}

// Goal: the history has each term with its dates and its reason, and outlasts a crash of all voters and their
// replacement. Only the new master warns of a take-over, and only of one that was not planned.
func TestElections_History(t *testing.T) {
	withTeam(t, func(g *team) {
		a, b, c := g.all[0], g.all[1], g.all[2]
		began, token := time.Now().Truncate(time.Millisecond), a.App().Win("nightly")
		passTo := func(next *testbed.Member, end func()) {
			next.App().Say("campaign nightly")
			g.passAsking(3)
			end()
			_, err := fmt.Sscanf(next.App().MustHear("elected nightly"), "elected nightly %d", &token)
			testenv.Check(g, err)
		}
		passTo(b, func() { a.App().Say("withdraw nightly\ndone nightly %d stopped", token) })
		b.MustLog("INFO", "took over", "from=a", "reason=stopped")
		passTo(c, func() { b.App().Say("withdraw nightly\ndone nightly %d failed no%%0Aroom", token) })
		c.MustLog("WARN", "took over", "from=b", `why="no room"`, `without_master="at least`)
		passTo(a, func() { c.Kill(); g.passAsking(4) })
		a.MustLog("WARN", "took over", "from=c", "reason=lost", `without_master="up to 2`)
		if n := strings.Count(a.Logs()+b.Logs()+c.Logs(), `WARN msg="took over"`); n != 2 {
			g.Errorf("there are %d warnings", n)
		}

		g.passAsking(2)
		terms, line := g.history(b, "nightly")
		if line != "a: c:lost b:failed a:stopped " || terms[0].Token != token {
			g.Fatalf("the history is %v", terms)
		}
		if first := terms[3]; first.Since.Sub(began).Round(time.Second) != 0 || !first.Until.Equal(terms[2].Since) ||
			first.Until.Sub(began).Round(time.Second) != 3*time.Second {
			g.Errorf("from %v, the history is %v", began, terms)
		}
		if text := g.run(b, "elections"); !strings.Contains(text, dateText(terms[0].Since)) {
			g.Errorf("the master's date is missing:\n%s", text)
		}
		if text := g.run(b, "elections", "nighty", "--history"); !strings.Contains(text, `No term of "nighty"`) {
			g.Errorf("a mistyped name gives:\n%s", text)
		}

		a.Kill()
		b.Kill()
		for _, m := range g.all {
			g.start(m, 1)
		}
		g.Pass(10 * time.Second)
		b.App().Win("nightly")
		g.passAsking(2)
		b.MustLog("WARN", "took over", "from=a", "reason=lost") // although it has found the queue empty
		for _, m := range g.all {
			m.Stop()
			g.start(m, 2).MustHear("deploy 0")
		}
		if later, _ := g.history(c, "nightly"); len(later) != 5 || !slices.Equal(later[2:], terms[1:]) {
			g.Errorf("%v has become %v", terms, later)
		}
	})
}

// Goal: a hand-over is one entry of the log, and the history is no reason to keep a cluster that has lost its majority.
func TestElections_HistoryCostsNothing(t *testing.T) {
	withTeam(t, func(g *team) {
		a, b := g.all[0], g.all[1]
		g.run(a, "del", "kept")
		token := a.App().Win("nightly")
		b.App().Say("campaign nightly")
		g.passAsking(10)
		work := g.CountWork()
		work()
		a.App().Say("withdraw nightly\ndone nightly %d stopped", token)
		if b.MustLog("took over", "reason=stopped"); work().Syncs > int64(len(g.all)) {
			g.Errorf("a member has synced twice for one hand-over")
		}
		g.Pass(10 * time.Second)
		if records := g.run(g.all[2], "get", "/veche/terms/nightly/", "--prefix", "--count-only"); records != "2\n" {
			g.Fatalf("there are %q records", records)
		}
		a.Kill()
		b.Kill()
		g.start(a, 2)
		g.start(b, 2)
		g.elects(a)
	})
}

// Goal: the history blames no other client if a steward's own revocation is committed after its request has timed out.
// Method: the master loses its lease without a majority. A member returns and votes, but cannot catch up for a while.
func TestElections_HistoryOfALateRevocation(t *testing.T) {
	for _, late := range []time.Duration{3 * time.Second, 9 * time.Second, 90 * time.Second} {
		t.Run(late.String(), func(t *testing.T) {
			withTeam(t, func(g *team) {
				a, b, c := g.all[0], g.all[1], g.all[2]
				a.App().Win("nightly")
				c.Kill()
				g.passAsking(2)
				g.run(a, "put", "large", strings.Repeat("x", 100_000))
				b.Kill()
				g.passAsking(4)
				a.MustLog("lost the lease")
				a.LoseLarge(10_000, c)
				g.start(c, 1)
				g.Pass(late)
				g.Heal()
				g.Pass(5 * time.Second)
				if _, line := g.history(a, "nightly"); !strings.HasSuffix(line, "a:stalled ") {
					g.Errorf("the history is %s", line)
				}
			})
		})
	}
}

// Goal: after a time without a majority, a candidate that only waited is neither listed as a master nor blamed.
// Method: it revokes its lapsed lease after the master, and so heads the queue for a moment. It has had a term before.
func TestElections_HistoryListsNoCandidateThatOnlyWaited(t *testing.T) {
	withTeam(t, func(g *team) {
		a, b, c := g.all[0], g.all[1], g.all[2]
		token := b.App().Win("nightly")
		a.App().Say("campaign nightly")
		g.passAsking(1)
		b.App().Say("withdraw nightly\ndone nightly %d stopped\ncampaign nightly", token)
		a.App().MustHear("elected nightly")
		g.passAsking(1)
		a.Cut(b, c)
		b.Cut(c)
		g.passAsking(4)
		b.MustLog("lost the lease")
		a.App().Say("withdraw nightly")
		c.App().Say("campaign nightly")
		b.Pause()
		g.Heal()
		g.passAsking(1)
		if _, line := g.history(c, "nightly"); line != "b: a:stalled b:stopped " {
			g.Fatalf("the old key of b does not head the queue: %s", line)
		}
		b.Resume()
		g.passAsking(2)
		if _, line := g.history(c, "nightly"); line != "c: a:stalled b:stopped " {
			g.Errorf("the history is %s", line)
		}
		c.MustLog("WARN", "took over", "from=a", "reason=stalled")
	})
}
