package ephemeral_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

const waits = "this voter waits before it ends"

// A fleet is candidates that DNS goes on listing after their end.
type fleet struct {
	*testbed.Cluster
	dns   *testbed.DNS
	flags []string
}

// withFleet runs a test once a candidate is ready on each of some hosts, and the cluster has a value.
func withFleet(t *testing.T, delay, hosts string, test func(f *fleet, first []*testbed.Member)) {
	withSecret.Virtual(t, 0, func(bed *testbed.Cluster) {
		f := &fleet{Cluster: bed, dns: bed.AddDNS()}
		f.flags = []string{f.dns.Peers("app.test"), "--dns-delay=" + delay, fmt.Sprint("--expect=", min(3, len(hosts)))}
		first := f.start(f.list(hosts))
		f.AwaitReady(first...)
		first[0].Put("owner", "first", 0)
		test(f, first)
	})
}

// list adds a container for each letter, which names its host.
func (f *fleet) list(hosts string) (added []*testbed.Member) {
	for _, host := range hosts {
		m := f.Add(fmt.Sprintf("%c%d", host, len(f.Members)))
		m.Host, added = string(host), append(added, m)
	}
	f.dns.List(f.Members...)
	return added
}

func (f *fleet) start(all []*testbed.Member, flags ...string) []*testbed.Member {
	for _, m := range all {
		candidate(m, slices.Concat(f.flags, flags)...)
	}
	return all
}

// stop stops some candidates at once, calls meanwhile unless it is nil, and returns how long they have taken.
func (f *fleet) stop(all []*testbed.Member, meanwhile func()) time.Duration {
	began := time.Now()
	for _, m := range all {
		m.Terminate()
	}
	if meanwhile != nil {
		meanwhile()
	}
	for _, m := range all {
		if err := m.Exit(); err != nil {
			f.Fatal(err)
		}
	}
	return time.Since(began)
}

// logged returns how often a text is in all logs.
func (f *fleet) logged(text string) (n int) {
	for _, m := range f.Members {
		n += strings.Count(m.Logs(), text)
	}
	return n
}

// Goal: a deploy without probes keeps the cluster, and stopping all candidates is quick beside the addresses of earlier ones.
// Method: all old candidates are stopped when the new ones are only listed.
func TestLeave_KeepsTheClusterForNewcomers(t *testing.T) {
	testenv.Long(t)
	withFleet(t, "4s", "abcd", func(f *fleet, old []*testbed.Member) {
		next := f.list("abcd")
		f.Pass(time.Second)
		f.stop(old, func() { f.Pass(6 * time.Second); f.start(next) })
		if f.logged("a listed candidate to start") != 1 || f.logged("another candidate to be able to vote") == 0 {
			f.Error("the last voter has not said what it waits for")
		}
		awaitOwner(f.Cluster, "first", next...)
		if took := f.stop(next, nil); took > 2*time.Second {
			f.Errorf("stopping all has taken %v", took)
		}
	})
}

// Goal: a last voter that has waited long for its successors stays until they have taken its vote.
// Method: its links are slow, so that each change of members is uncommitted for a while.
func TestLeave_FinishesALateHandover(t *testing.T) {
	delays := []time.Duration{60 * time.Millisecond, 20 * time.Millisecond, 150 * time.Millisecond, 200 * time.Millisecond}
	for _, delay := range testenv.Rows(delays) {
		t.Run(delay.String(), func(t *testing.T) {
			withFleet(t, "4s", "a", func(f *fleet, old []*testbed.Member) {
				next := f.list("bcd")
				old[0].Delay(delay, next...)
				f.Pass(time.Second)
				f.stop(old, func() { f.Pass(6 * time.Second); f.start(next) })
				old[0].MustLog(waits, "another candidate to be able to vote")
				if f.logged("no other candidate has taken over the vote") != 0 {
					f.Error("the last voter has ended with its vote")
				}
				awaitOwner(f.Cluster, "first", next...)
			})
		})
	}
}

// Goal: a last voter warns if it has to give up its wait, since DNS has dropped it.
func TestLeave_WarnsIfDNSEndsTheWait(t *testing.T) {
	withFleet(t, "4s", "a", func(f *fleet, old []*testbed.Member) {
		next := f.list("b")
		f.Pass(time.Second)
		f.stop(old, func() { old[0].MustLog(waits); f.dns.List(next...) })
		old[0].MustLog("level=WARN", "DNS no longer lists this voter", "stored values")
	})
}

// Goal: the wait of a last voter ends within a grace of 30 s, of which its job has used a part. A restart with other settings outlasts it.
func TestLeave_EndsWithinTheGrace(t *testing.T) {
	testenv.Long(t)
	withSecret.Virtual(t, 0, func(bed *testbed.Cluster) {
		a := bed.Add("a")
		again, f := a.Beside("again"), &fleet{Cluster: bed, dns: bed.AddDNS(a)}
		f.flags = []string{f.dns.Peers("app.test"), "--dns-delay=2s", "--expect=1"}
		f.start(bed.Members[:1])[0].App().Win("job") // the job never says that it is done
		f.dns.List(a, bed.Add("vacant"))
		f.Pass(time.Second)
		took := f.stop(bed.Members[:1], func() {
			a.MustLog(waits)
			again.Elect(slices.Concat(f.flags, []string{"--ephemeral", "--expect=2"})...)
		})
		if took.Round(time.Second) != 25*time.Second {
			f.Errorf("it has ended after %v", took)
		}
		again.MustLog("it is ending")
		again.App().MustHear("hello 1")
	})
}

// Goal: voters that DNS drops at once hand their votes to as many candidates or to fewer, and one wrong answer moves none.
func TestUnlisted_HandTheirVotesOver(t *testing.T) {
	testenv.Long(t)
	for _, hosts := range []string{"abc", "a"} {
		withFleet(t, "2s", "abc", func(f *fleet, old []*testbed.Member) {
			next := f.start(f.list(hosts))
			f.AwaitReady(next...)
			f.dns.List(next...)
			f.Pass(300 * time.Millisecond) // a voter asks every 250 ms
			f.dns.List(f.Members...)
			if f.Pass(2 * time.Second); f.logged("no longer a voter") != 0 {
				f.Error("a wrong answer has moved a vote")
			}
			f.dns.List(next...)
			f.Pass(3 * time.Second)
			next[0].AwaitVoters(next...)
			awaitOwner(f.Cluster, "first", next...)
		})
	}
}

// Goal: founders spread as far as they can, the leader warns once, and a vote moves to a third machine, so that the cluster outlasts one.
func TestSpread_OverMachines(t *testing.T) {
	testenv.Long(t)
	withFleet(t, "2s", "aaaab", func(f *fleet, first []*testbed.Member) {
		const warning, moved = "a majority of the voters runs on one machine", "no longer a voter"
		first[4].MustLog(`msg="founding a cluster"`)
		if f.Pass(70 * time.Second); f.logged(warning) != 1 || f.logged(moved) != 0 {
			f.Errorf("there were %d warnings and %d moves", f.logged(warning), f.logged(moved))
		}
		third := f.start(f.list("c"))[0]
		f.AwaitReady(third)
		if f.Pass(2 * time.Second); f.logged(moved) != 1 {
			f.Errorf("there were %d moves", f.logged(moved))
		}
		for _, m := range first[:4] {
			m.Kill()
		}
		awaitOwner(f.Cluster, "first", first[4], third)
	})
}

// Goal: zones count before machines, and a name that a shell or a manifest has failed to expand is refused.
func TestSpread_OverZones(t *testing.T) {
	testenv.Long(t)
	withSecret.Virtual(t, 0, func(bed *testbed.Cluster) {
		f := &fleet{Cluster: bed, dns: bed.AddDNS()}
		f.flags = []string{f.dns.Peers("app.test"), "--dns-delay=2s"}
		east := f.start(f.list("abc"), "--failure-domain=east")
		f.AwaitReady(east...)
		east[0].Put("owner", "east", 0)
		others := append(f.start(f.list("d"), "--failure-domain=west"), f.start(f.list("d"), "--failure-domain=north")...)
		f.Until("two votes have moved", func() bool { return f.logged("no longer a voter") == 2 })
		f.Pass(time.Second)
		for _, m := range east {
			m.Kill()
		}
		awaitOwner(bed, "east", others...)
		for _, name := range []string{"$(ZONE)", "a b", strings.Repeat("z", 64)} {
			east[0].Elect("--ephemeral", f.flags[0], "--failure-domain="+name)
			east[0].MustExit("--failure-domain is")
		}
		east[0].Elect("--peers="+testbed.List(east...), "--failure-domain=east")
		east[0].MustExit("--failure-domain needs --ephemeral")
	})
}
