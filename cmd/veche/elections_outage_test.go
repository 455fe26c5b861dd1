package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/elect/steward"
)

// An outage leaves three candidates without a master. The last one is the master when it begins.
type outage struct {
	candidates  []*testbed.Member
	flags, asks []string // of the candidates, and of an operator
	begin, end  func()
}

// ofServers returns an outage in which a fault strikes some of three servers.
func ofServers(struck int, strike, mend func(*testbed.Member)) func(*testbed.Cluster) outage {
	return func(c *testbed.Cluster) outage {
		servers := []*testbed.Member{c.Add("n1"), c.Add("n2"), c.Add("n3")}
		c.Found(servers...)
		each := func(f func(*testbed.Member)) func() {
			return func() {
				for _, m := range servers[:struck] {
					f(m)
				}
			}
		}
		at := []string{"--endpoints=" + testbed.Endpoints(servers...)}
		return outage{[]*testbed.Member{c.Add("a"), c.Add("b"), c.Add("c")}, at, at, each(strike), each(mend)}
	}
}

// ofVoters returns an outage of the members of a bed, which vote.
func ofVoters(c *testbed.Cluster, flag string, begin, end func()) outage {
	return outage{c.Members, []string{flag}, []string{"--endpoints=" + c.Members[0].PeerAddr()}, begin, end}
}

var outages = map[string]func(*testbed.Cluster) outage{
	"two servers killed": ofServers(2, (*testbed.Member).Kill, (*testbed.Member).Start),
	"all servers killed": ofServers(3, (*testbed.Member).Kill, (*testbed.Member).Start),
	"two servers frozen": ofServers(2, (*testbed.Member).Pause, (*testbed.Member).Resume),
	"all servers frozen": ofServers(3, (*testbed.Member).Pause, (*testbed.Member).Resume),
	"voters apart": func(c *testbed.Cluster) outage {
		a, b, master := addABC(c)
		return ofVoters(c, peersFlag(c.Members...), func() { master.Cut(a, b); a.Cut(b) }, c.Heal)
	},
	"the master returns last": func(c *testbed.Cluster) outage {
		a, b, master := addABC(c)
		return ofVoters(c, peersFlag(c.Members...), func() { master.Cut(a, b); b.Pause() },
			func() { b.Resume(); c.Pass(10 * time.Second); c.Heal() })
	},
	"API server": func(c *testbed.Cluster) outage {
		k := c.AddKubernetes()
		addABC(c)
		for _, m := range c.Members {
			k.AddPod(m, testbed.Pod{})
		}
		return ofVoters(c, k.Witness(), k.Down, k.Heal)
	},
}

// Goal: after an outage, the history has the hole that the jobs have had, within the TTL. If the master was lost
// meanwhile, it has only a bound, unless a frozen server has kept the master's last request.
func TestElections_HistoryShowsAnOutage(t *testing.T) {
	t.Parallel()
	for name, setUp := range testenv.NamedRows("the master returns last", outages) {
		for _, survives := range testenv.Rows([]bool{true, false}) {
			t.Run(fmt.Sprint(name, "/survives=", survives), func(t *testing.T) {
				testbed.Options{Secret: !strings.Contains(name, "servers")}.Virtual(t, 0, func(c *testbed.Cluster) {
					setUp(c).try(c, survives)
				})
			})
		}
	}
}

func (o outage) try(c *testbed.Cluster, survives bool) {
	var workers []*testbed.Worker
	for _, m := range o.candidates {
		workers = append(workers, m.Elect(o.flags...).Work())
	}
	old, master := workers[2], o.candidates[2]
	master.App().Say("campaign job")
	token := old.NextToken()
	for _, m := range o.candidates[:2] {
		m.App().Say("campaign job")
	}
	c.Pass(5 * time.Second)
	o.begin()
	if c.Until("the job ends", func() bool { return old.Running() == 0 }); !survives {
		master.Lose(c.Others(master)...)
		master.Kill()
	}
	c.Pass(23 * time.Second)
	o.end()
	var next testbed.Job
	c.Until("another job runs", func() bool {
		for _, w := range workers {
			if at := slices.IndexFunc(w.Jobs(), func(j testbed.Job) bool { return j.Token > token }); at >= 0 {
				next = w.Jobs()[at]
			}
		}
		return next.Token != 0
	})
	c.Pass(3 * time.Second)

	show := func(more ...string) string {
		var out strings.Builder
		c.Await(func(ctx context.Context) error {
			out.Reset()
			args := slices.Concat([]string{"elections", "--history"}, o.asks, o.candidates[0].Flags, more)
			if run(ctx, args, &out, &out) != 0 {
				return errors.New(out.String())
			}
			return nil
		})
		return out.String()
	}
	var terms []termReport
	testenv.Check(c, json.Unmarshal([]byte(show("-ojson")), &terms))
	at := slices.IndexFunc(terms, func(r termReport) bool { return r.Token == token })
	ended, table := old.Jobs()[0].Ended, show()
	hole := next.Began.Sub(ended)
	if c.Logf("the jobs had a hole of %v:\n%s", hole, table); at < 0 || hole < 10*time.Second {
		c.Fatal("there was no outage, or the history lacks the term")
	}
	term, gap := terms[at], time.Duration(terms[at].GapMS)*time.Millisecond
	switch {
	case !survives && term.Before:
		if term.Until.Before(ended) || !strings.Contains(table, " before "+dateText(term.Until)) {
			c.Errorf("the job has ended at %v, and its term is %+v", ended, term)
		}
	case term.Before || term.Until.Sub(ended).Abs() > steward.DefaultTTL || (gap-hole).Abs() > steward.DefaultTTL:
		c.Errorf("the job has ended at %v, and its term is %+v", ended, term)
	case !regexp.MustCompile(gap.Round(time.Second).String() + " +(stalled|lost)").MatchString(table):
		c.Error("the table lacks the gap")
	}
}
