package main

import (
	"context"
	"strings"
	"testing"
	"time"

	"veche/internal/daemon/cli"
	"veche/internal/dev/testbed"
	"veche/internal/rules/termhistory"
)

// Goal: the alert is silent for as long as a success is recent, even after busy locks and a restart of all servers.
// In any other case it fails and says why, also if it gets no answer.
func TestElections_Alert(t *testing.T) {
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		m := c.Leader()
		expect := func(line string, code int, part string) {
			c.Helper()
			got, text := runAt(c, m, append([]string{"elections", "--succeeded-within"}, strings.Fields(line)...)...)
			if got != code || !strings.Contains(text, part) || code == 0 && text != "" {
				c.Errorf("%s: the exit code is %d, and it says %q", line, got, text)
			}
		}
		app := c.Add("a").Elect(endpointsFlag(c.Members[:3]...), longTTL)
		turn := func(name, ending string) {
			token := app.Win(name)
			app.Say("withdraw %s\ndone %s %d %s", name, name, token, ending)
			c.Pass(100 * time.Millisecond)
		}
		turn("nightly", "finished "+strings.ReplaceAll(termhistory.Success, " ", "%20"))
		turn("nightly", "failed no%20room")
		for n := range termhistory.BriefMax + 1 {
			turn("lock"+strings.Repeat("s", n%3), "finished")
		}
		c.Pass(2 * time.Minute)
		for _, m := range c.Members[:3] {
			m.Stop()
			m.Start()
		}
		m = c.Leader()
		expect("1h nightly", 0, "")
		expect("8d nightly", 0, "")
		expect("1m nightly", cli.Failed, `The last run was on "a": no room`)
		expect("1h lock", cli.Failed, "none is recorded")
		expect("1h nighty", cli.Failed, "check the name")
		for _, line := range []string{
			"1h", "0s nightly", "1h nightly --watch", "1h nightly --history", "1h nightly -o json",
		} {
			expect(line, cli.Usage, "--succeeded-within")
		}

		ctx, interrupt := context.WithCancel(c.Context())
		interrupt()
		var out strings.Builder
		args := []string{"elections", "nightly", "--succeeded-within=1h", endpointsFlag(m)}
		if code := run(ctx, args, &out, &out); code != cli.Failed || out.Len() == 0 {
			c.Errorf("after an interrupt, the exit code is %d, and it says %q", code, &out)
		}
		for _, m := range c.Members[:3] {
			m.Stop()
		}
		expect("1h nightly", cli.Failed, "it is not known")
	})
}
