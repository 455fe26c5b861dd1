package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testbed"
)

// A watched is an application whose steward serves its metrics. Its TTL is so long that it need not ask.
type watched struct {
	*testbed.Application
	bed *testbed.Cluster
}

func withWatched(t *testing.T, test func(a, b watched)) {
	t.Parallel()
	testbed.Virtual(t, 1, func(c *testbed.Cluster) {
		server := c.Leader()
		start := func(name string) watched {
			m := c.Add(name)
			return watched{m.Elect("--endpoints="+server.ClientAddr(), "--listen-metrics="+m.HTTPAddr(), "--ttl=10m"), c}
		}
		test(start("a"), start("b"))
	})
}

// shows checks the vacancies, standbys, finished and failures of an election. Without its series, they are "".
func (w watched) shows(election, want string) {
	w.bed.Helper()
	w.bed.Pass(time.Second)
	page, got := plainPage(w.bed, w.Member().HTTPAddr(), "/metrics"), ""
	for _, name := range []string{"vacancies", "standbys", "finished", "failures_total"} {
		if _, rest, ok := strings.Cut(page, fmt.Sprintf("veche_election_%s{election=%q} ", name, election)); ok {
			got += rest[:1]
		}
	}
	if got != want || (want == "" && strings.Contains(page, election)) {
		w.bed.Fatalf("%s shows %q for %s, want %q:\n%s", w.Member(), got, election, want, page)
	}
}

// ends waits for a term, and leaves the election with a reason.
func (w watched) ends(election, reason string) {
	w.bed.Helper()
	w.Say("withdraw %s\ndone %[1]s %s %s", election, strings.Fields(w.MustHear("elected " + election))[2], reason)
}

// Goal: an election gets series of its own after a minute, or once it is declared. They stay when its job has failed
// everywhere, and say so if it has finished. A lock gets none.
func TestLasting_ElectionsHaveSeries(t *testing.T) {
	withWatched(t, func(a, b watched) {
		a.Say("campaign invoice")
		a.ends("invoice", "failed")
		a.Say("lasting declared\ncampaign declared\ncampaign billing")
		a.shows("declared", "0000")
		b.Say("campaign billing\ncampaign migration")
		a.shows("billing", "")
		a.bed.Pass(time.Minute)
		a.shows("invoice", "")
		a.shows("billing", "0000")
		b.shows("billing", "0100")

		b.ends("migration", "finished")
		a.ends("billing", "failed")
		b.shows("billing", "0001")
		b.ends("billing", "failed")
		b.shows("migration", "1000") // the application may be about to exit
		a.bed.Pass(time.Minute)
		a.shows("billing", "1000")
		b.shows("billing", "1001")
		b.shows("migration", "0010")
	})
}

// Goal: a lock that says so gets no series, however long it is awaited or held. A later election of that name does.
func TestLasting_ALockSaysSo(t *testing.T) {
	withWatched(t, func(a, b watched) {
		a.Say("campaign invoice\nlock invoice\nlasting declared\ncampaign declared\nlock declared")
		a.shows("declared", "0000")
		b.Say("campaign invoice\nlock invoice")
		a.bed.Pass(2 * time.Minute)
		b.shows("invoice", "")
		a.ends("invoice", "failed")
		b.ends("invoice", "finished")
		a.shows("invoice", "")

		a.Say("campaign invoice")
		a.bed.Pass(2 * time.Minute)
		a.shows("invoice", "0000")
	})
}

// Goal: a set has one series. It counts the keys without a master, and no failure unless one key fails again.
func TestLasting_ASetHasOneSeries(t *testing.T) {
	withWatched(t, func(a, b watched) {
		keys := []string{"k1", "k2", "k3"}
		for _, w := range []watched{a, b} {
			for _, key := range keys {
				w.Say("lasting %s tenants\ncampaign %[1]s", key)
				w.bed.Pass(time.Second)
			}
		}
		b.shows("tenants", "0300")
		b.shows("k1", "")
		for _, key := range keys {
			a.ends(key, "failed")
			a.bed.Pass(time.Second)
		}
		a.shows("tenants", "3000")
		b.shows("tenants", "0000")

		a.Say("campaign k1\nretired k2\nretired k3")
		a.shows("tenants", "0100")
		b.ends("k1", "failed")
		b.Say("campaign k1")
		a.bed.Pass(time.Second)
		a.ends("k1", "failed")
		b.shows("tenants", "0001")
		a.Say("retired k1")
		a.shows("tenants", "0010")
	})
}
