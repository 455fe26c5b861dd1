package main

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"veche/internal/daemon/cli"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/service/api"
	"veche/internal/sys/network"
)

// startEphemeral starts an ephemeral candidate, which is in no queue.
func startEphemeral(m *testbed.Member, flags ...string) *testbed.Application {
	return m.Elect(append([]string{"--ephemeral", "--ttl=10s"}, flags...)...)
}

// joinEphemeral starts such a candidate, which joins the cluster of another.
func joinEphemeral(m, seed *testbed.Member, flags ...string) *testbed.Application {
	return startEphemeral(m, append(flags, "--listen-peer="+m.PeerAddr(), "--join="+seed.PeerAddr())...)
}

// readyEphemerals adds three listed candidates, and waits until they are ready.
func readyEphemerals(bed *testbed.Cluster) (a, b, c *testbed.Member) {
	bed.Helper()
	a, b, c = addABC(bed)
	for _, m := range bed.Members {
		startEphemeral(m, peersFlag(a, b, c))
	}
	bed.AwaitReady(a, b, c)
	return a, b, c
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

// Goal: listed candidates found a cluster only when all have met, say for whom they wait, and keep it and its values
// while each is replaced, in order or by a kill. Their directories are removed, and other files are left alone.
func TestEphemeral_ListSurvivesReplacements(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	testbed.Options{Secret: true}.Virtual(t, 0, func(bed *testbed.Cluster) {
		a, b, c := addABC(bed)
		list := peersFlag(a, b, c)
		writeFile(bed, filepath.Join(a.Dir(), "identity"), []byte("of a lasting voter"))
		startEphemeral(a, list)
		startEphemeral(b, list)
		for _, m := range bed.Others(c) {
			m.App().AwaitUnready("every listed address", c.PeerAddr()+": connection refused")
			m.MustLog("cannot take part", c.PeerAddr())
		}
		route := plainPage(bed, a.PeerAddr(), "/readyz")
		if !strings.HasPrefix(route, "503 not ready") {
			bed.Errorf("the route says %q", route)
		}
		if strings.Contains(route, c.PeerAddr()) {
			bed.Errorf("the route shows an address to anybody: %q", route)
		}
		awaitSaying(bed, b, "status", "knows no leader", c.PeerAddr(), "no cluster with a leader yet")

		startEphemeral(c, list, "--listen-http=http://"+c.HTTPAddr())
		bed.AwaitReady(a, b, c)
		bed.Until("the port for HTTP is ready too", func() bool {
			return plainPage(bed, c.HTTPAddr(), "/readyz") == "200 ok"
		})
		got := plainPage(bed, c.HTTPAddr(), "/metrics")
		if !strings.HasPrefix(got, "200 ") || !strings.Contains(got, "veche_") {
			bed.Errorf("the metrics are %.200q", got)
		}
		ids := a.AwaitVoters(a, b, c)
		mustRunAt(bed, a, "put", "kept", "yes")
		ids = replaceEach(bed, ids, func(m *testbed.Member) {
			if m.Stop(); m == a {
				b.AwaitVoters(b, c)
			}
		})
		replaceEach(bed, ids, (*testbed.Member).Kill)
		says(bed, cli.OK, "yes", "get", "kept", endpointsFlag(c))
		a.App().MustHear("hello 1")
		a.App().Say("ready 7")
		a.App().Expect("ready 7")

		var left []string
		for _, m := range bed.Members {
			m.Stop()
			files, err := filepath.Glob(filepath.Join(m.Dir(), "*"))
			testenv.Check(bed, err)
			left = append(left, files...)
		}
		if !slices.Equal(left, []string{filepath.Join(a.Dir(), "identity")}) {
			bed.Errorf("the directories have %v", left)
		}
	})
}

// replaceEach ends and starts each listed candidate in turn. It returns their ids, which must differ from the old ones.
func replaceEach(bed *testbed.Cluster, old map[string]api.ID, end func(*testbed.Member)) map[string]api.ID {
	bed.Helper()
	for _, m := range bed.Members {
		end(m)
		startEphemeral(m, peersFlag(bed.Members...))
		bed.AwaitReady(m)
	}
	ids := bed.Members[0].AwaitVoters(bed.Members...)
	for name, id := range ids {
		if old[name] == id {
			bed.Errorf("%s has returned empty, and is the same member", name)
		}
	}
	return ids
}

// Goal: a candidate that cannot take part names the cause, and the cluster goes on without it.
func TestEphemeral_NamesWhatIsWrong(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	testbed.Options{Secret: true}.Virtual(t, 0, func(bed *testbed.Cluster) {
		a, b, c := readyEphemerals(bed)
		lasting, nowhere := bed.Add("lasting"), bed.Add("nowhere").PeerAddr()
		loneFounder(lasting)
		lasting.MustLog("msg=serving")
		joinEphemeral(bed.Add("e"), lasting).AwaitUnready(lasting.PeerAddr(), "--ephemeral")
		joinEphemeral(bed.Add("t"), a, "--cluster-token=other").AwaitUnready("--cluster-token")
		other, plain, unlisted := bed.Add("other"), bed.Add("plain"), bed.Add("unlisted")
		other.Flags, plain.Flags = []string{secretFlag(bed, newSecret(bed))}, nil
		joinEphemeral(other, a).AwaitUnready("has another secret")
		joinEphemeral(plain, a).AwaitUnready("only one of the two has a secret")
		name := strings.Replace(unlisted.PeerAddr(), unlisted.IP.String(), "app.test", 1)
		startEphemeral(unlisted, "--listen-peer="+unlisted.PeerAddr(), "--dns-delay=1s",
			"--peers=dns://"+nowhere+"/"+name).AwaitUnready("DNS has not listed", nowhere)
		joinEphemeral(bed.Add("u"), a, "--advertise-peer="+nowhere).AwaitUnready("the leader cannot connect", nowhere)
		mustBeRefused(bed, "job", "too large lease TTL", endpointsFlag(a), "--ttl=11s")

		further := addAtLocalhost(bed, "further")
		startEphemeral(further, peersFlag(a, b, c))
		further.MustLog("never votes")
		further.MustLog("msg=ready", "votes=false")
		a.AwaitVoters(a, b, c)
	})
}

// Goal: further candidates are no members, and each is elected in turn. Method: 12 joiners, or 200 in a benchmark.
func TestEphemeral_Crowd(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	testbed.Options{Secret: true}.Virtual(t, 0, func(bed *testbed.Cluster) {
		a, b, c := readyEphemerals(bed)
		var last *testbed.Member
		var waiting []*testbed.Worker
		for k := range testenv.Pick(12, 200) {
			last = bed.Add(fmt.Sprint("j", k))
			waiting = append(waiting, joinEphemeral(last, bed.Members[k%3]).Work("job"))
			bed.AwaitReady(last)
		}
		a.AwaitVoters(a, b, c)
		bed.Until("the last joiner shows those voters", func() bool {
			type member struct {
				Name    string
				Learner bool
			}
			var got []member
			code, text := runAt(bed, last, "member", "list", "-o", "json")
			if code != cli.OK || json.Unmarshal([]byte(text), &got) != nil {
				return false
			}
			slices.SortFunc(got, func(x, y member) int { return strings.Compare(x.Name, y.Name) })
			return slices.Equal(got, []member{{Name: "a"}, {Name: "b"}, {Name: "c"}})
		})
		leads := func(w *testbed.Worker) bool { return w.Running() > 0 }
		for len(waiting) > 0 {
			bed.Until("a further joiner is the master", func() bool { return slices.ContainsFunc(waiting, leads) })
			k := slices.IndexFunc(waiting, leads)
			waiting[k].Leave()
			waiting = slices.Delete(waiting, k, k+1)
		}
	})
}
