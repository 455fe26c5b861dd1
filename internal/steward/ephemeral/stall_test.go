package ephemeral_test

import (
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// Goal: each obstacle to a founding is an error with advice on every candidate. Method: two candidates meet them in turn.
func TestFounding_SaysWhyItCannotFinish(t *testing.T) {
	testenv.Long(t)
	withSecret.Virtual(t, 0, func(bed *testbed.Cluster) {
		first, a, b, c, d := bed.Add("first"), bed.Add("a"), bed.Add("b"), bed.Add("c"), bed.Add("d")
		bothLog := func(parts ...string) {
			bed.Helper()
			a.MustLog(append(parts, "ERROR")...)
			b.MustLog(append(parts, "ERROR")...)
		}
		dns := bed.AddDNS(a, b)
		listedBy(dns, a)
		listedBy(dns, b)
		bed.Pass(20 * time.Second)
		bothLog("the listing has 2", "restart all with --expect 2", "second cluster")
		for _, silent := range []*testbed.Member{first, c} {
			dns.List(a, b, silent)
			bothLog("waiting for "+silent.PeerAddr(), "out of DNS", "two masters")
		}
		listedBy(dns, c)
		for range 4 {
			bed.Pass(11 * time.Second)
			c.Kill()
			c.Start()
		}
		bothLog("keep restarting, lately " + c.PeerAddr())
		listedBy(dns, d)
		for _, third := range []*testbed.Member{d, c, d} {
			dns.List(a, b, third)
			bed.Pass(8 * time.Second)
		}
		bothLog("keep changing", "incomplete", "two masters")
	})
}

// Goal: a living cluster warns of answers that would keep it from beginning again, and not all the time.
// Method: two brief answers omit one of two candidates.
func TestFounding_WarnsOfIncompleteAnswers(t *testing.T) {
	withSecret.Virtual(t, 0, func(bed *testbed.Cluster) {
		const warning = "the answers of DNS are incomplete"
		a, b := bed.Add("a"), bed.Add("b")
		dns := bed.AddDNS(a, b)
		listedBy(dns, a, "--expect=1")
		listedBy(dns, b, "--expect=1")
		bed.Pass(20 * time.Second)
		if bed.AwaitReady(a, b); strings.Contains(a.Log()+b.Log(), warning) {
			bed.Error("it has warned of complete answers")
		}
		for range 2 {
			dns.List(a)
			bed.Pass(2 * time.Second)
			dns.List(a, b)
			bed.Pass(2 * time.Second)
		}
		a.MustLog("WARN", warning, "omits "+b.PeerAddr())
		if b.MustLog("WARN", warning, "omits this candidate"); strings.Count(b.Log(), warning) != 1 {
			bed.Error("it repeats the warning at once")
		}
	})
}
