package ephemeral_test

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/sys/network"
)

const goesOn = "the deploy may go on"

// deployed reports whether /deployz passes. Like a probe, it has no TLS and waits for a second.
func deployed(bed *testbed.Cluster, m *testbed.Member) bool {
	bed.Helper()
	ctx, cancel := context.WithTimeout(bed.Context(), time.Second)
	defer cancel()
	codes := map[int]bool{}
	for _, method := range []string{http.MethodGet, http.MethodHead} {
		req, err := http.NewRequestWithContext(ctx, method, "http://"+m.PeerAddr()+"/deployz", nil)
		testenv.Check(bed, err)
		res, err := (&http.Transport{DialContext: network.Dial, DisableKeepAlives: true}).RoundTrip(req)
		testenv.Check(bed, err)
		testenv.Check(bed, res.Body.Close())
		codes[res.StatusCode] = true
	}
	return codes[http.StatusOK] && len(codes) == 1
}

// awaitDeployed waits until /deployz passes, and checks that the log has said why, once.
func awaitDeployed(bed *testbed.Cluster, m *testbed.Member, why ...string) {
	bed.Helper()
	bed.Until(m.Name+" lets its deploy go on", func() bool { return deployed(bed, m) })
	if m.MustLog(append(why, goesOn)...); strings.Count(m.Log(), goesOn) != 1 {
		bed.Errorf("%s repeats that %s", m, goesOn)
	}
}

func listedBy(dns *testbed.DNS, m *testbed.Member, flags ...string) *testbed.Member {
	return candidate(m, append(flags, dns.Peers("app.test."), "--dns-delay=4s", "--listen-peer="+m.PeerAddr())...)
}

// Goal: the deploy that introduces Veche ends, the next one waits although DNS is late, and a lost majority costs no traffic.
// Method: three listed machines without stewards are replaced one at a time.
func TestDeploy_IntroducesAndProtectsACluster(t *testing.T) {
	withSecret.Virtual(t, 0, func(bed *testbed.Cluster) {
		all := []*testbed.Member{bed.Add("old1"), bed.Add("old2"), bed.Add("old3")}
		dns := bed.AddDNS()
		for _, name := range []string{"a", "b", "c"} {
			all = append(all, bed.Add(name))
			dns.List(all...)
			awaitDeployed(bed, listedBy(dns, all[3]), "INFO", "no cluster to protect")
			all = all[1:]
		}
		dns.List(all...)
		bed.Pass(20 * time.Second)
		bed.AwaitReady(all...)

		d := bed.Add("d")
		all = append(all, d)
		dns.List(all...)
		late := bed.AddDNS(all...)
		late.Drop(dnsmessage.TypeA)
		listedBy(late, d)
		if bed.Pass(10 * time.Second); deployed(bed, d) {
			bed.Error("it passes without an answer of DNS")
		}
		late.Drop()
		awaitDeployed(bed, d, "INFO", "can take a vote")

		all[0].Pause()
		all[1].Pause()
		for _, m := range all[2:] {
			if m.App().AwaitUnready(all[0].PeerAddr()); !deployed(bed, m) {
				bed.Errorf("%s has lost its traffic", m)
			}
		}
	})
}

// Goal: a candidate that can never vote holds its deploy up only for the stated time, also if its rules cannot run.
// Method: the leader cannot connect to one joiner. The disk of another hangs when it starts its voter.
func TestDeploy_GoesOnInDoubt(t *testing.T) {
	testenv.Long(t)
	withSecret.Virtual(t, 0, func(bed *testbed.Cluster) {
		a, _, c := founders(bed)
		c.Stop()
		hung := bed.Add("hung")
		hung.HangDisk()
		joiner(hung, a)
		hidden := joiner(bed.Add("hidden"), a, "--advertise-peer="+bed.Add("vacant").PeerAddr())
		for _, step := range []time.Duration{29 * time.Second, 3 * time.Second} {
			bed.Pass(step)
			if want := step == 3*time.Second; deployed(bed, hidden) != want || deployed(bed, hung) != want {
				bed.Fatalf("both should pass: %v", want)
			}
		}
		awaitDeployed(bed, hidden, "WARN", "after 30 s")
		awaitDeployed(bed, hung, "WARN", "has not answered in time")
		hung.HealDisk()
	})
}

// Goal: an application is told, and what has passed stays so in a further process, in one that takes the port, and
// in a later steward. Method: a listed address falls silent, so that none of those could pass by itself.
func TestDeploy_OutlastsASteward(t *testing.T) {
	withSecret.Virtual(t, 0, func(bed *testbed.Cluster) {
		a, b := bed.Add("a"), bed.Add("b")
		further := a.Beside("further")
		start := func(m *testbed.Member, word string) *testbed.Application {
			m.Env = []string{"VECHE_DEPLOY=" + word}
			return m.Elect("--ephemeral", "--name=a", "--peers="+testbed.List(a, b))
		}
		start(a, "waiting").MustHear("deploy 3")
		a.App().MustHear("deploy 0")
		a.Cut(b)
		start(further, "waiting").Expect("deploy 0")
		a.Stop()
		if further.MustLog("listening for the other candidates"); !deployed(bed, a) {
			bed.Error("it has gone back when the port changed hands")
		}
		further.Stop()
		if start(a, "passed").Expect("deploy 0"); !deployed(bed, a) {
			bed.Error("it has gone back at a restart")
		}
	})
}

// Goal: a deploy does not wait for a client of a service, and waits for a voter with a disk until that has a majority.
func TestDeploy_WithoutEphemeral(t *testing.T) {
	withSecret.Virtual(t, 0, func(bed *testbed.Cluster) {
		a, b := bed.Add("a"), bed.Add("b")
		further := a.Beside("further")
		start := func(m *testbed.Member, flags ...string) *testbed.Application {
			m.Env = []string{"VECHE_DEPLOY=waiting"}
			return m.Elect(flags...)
		}
		start(bed.Add("client"), "--endpoints="+a.ClientAddr()).Expect("deploy 0")
		peers, began := "--peers="+testbed.List(a, b), time.Now()
		start(a, peers).MustHear("started")
		if bed.Pass(5 * time.Second); len(a.App().Lines) != 0 {
			bed.Errorf("without a majority it says %s", <-a.App().Lines)
		}
		start(b, peers)
		if a.App().MustHear("deploy 0"); time.Since(began) > 25*time.Second {
			bed.Error("it has passed only by its time limit")
		}
		b.Kill()
		bed.Pass(3 * time.Second)
		start(further, peers, "--name=a").Expect("deploy 0")
	})
}
