package ephemeral_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"veche/internal/daemon/cli/view"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/elect/ephemeral"
	"veche/internal/service/api"
	"veche/internal/sys/network"
	"veche/internal/sys/secret"
)

// probe returns the code and the body of an answer. Like the kubelet, it has no TLS and waits for a second.
func (w *workload) probe(method, addr, path string) string {
	w.Helper()
	ctx, cancel := context.WithTimeout(w.Context(), time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, method, "http://"+addr+path, nil)
	testenv.Check(w, err)
	res, err := (&http.Transport{DialContext: network.Dial, DisableKeepAlives: true}).RoundTrip(req)
	testenv.Check(w, err)
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	testenv.Check(w, err)
	return fmt.Sprint(res.StatusCode, " ", string(body))
}

// Goal: after the loss of a majority the candidates begin again, with larger tokens and without the values, and the
// survivor says so. Until then a newcomer says why it has no leader, but not to a stranger.
func TestCandidates_BeginAgain(t *testing.T) {
	withWitness(t, 3, func(w *workload, pods []*testbed.Member) {
		killAll(pods[1:])
		pods[0].App().AwaitUnready(pods[1].PeerAddr(), pods[2].PeerAddr())
		newcomer := w.start(w.create(testbed.Pod{}))
		newcomer.App().AwaitUnready("holds the Lease object")
		got := w.probe(http.MethodGet, newcomer.PeerAddr(), "/readyz")
		if !strings.HasPrefix(got, "503 not ready") || strings.Contains(got, "witness") {
			w.Errorf("/readyz answers %q", got)
		}
		_, err := view.FetchReport(w.Context(), newcomer.PeerAddr())
		if !strings.Contains(fmt.Sprint(err), api.NoLeaderText) || !strings.Contains(err.Error(),
			"holds the Lease object") {
			w.Errorf("a request for the status gets %v", err)
		}
		w.remove(newcomer)
		pods[1].Start()
		w.electsWithin(pods[1], usualWait, 6*time.Second)
		pods[0].MustLog("has begun again")
		w.settle(pods[:2]...)
		pods[0].MustLack("kept")
	})
}

// Goal: a pod that does not vote serves requests, and a voter serves the port for HTTP too.
// Each removes its own directory at the end, and no other file.
func TestCandidates_ServeAndLeaveNothing(t *testing.T) {
	withWitness(t, 2, func(w *workload, pods []*testbed.Member) {
		voter, spare := w.create(testbed.Pod{}), w.create(testbed.Pod{})
		w.settle(append(pods, w.start(voter, "--listen-http=http://"+voter.HTTPAddr()))...)
		for path, want := range map[string]string{"/readyz": "200 ok", "/metrics": "veche_"} {
			if got := w.probe(http.MethodGet, voter.HTTPAddr(), path); !strings.Contains(got, want) {
				w.Errorf("%s answers %.200q, want %q", path, got, want)
			}
		}
		w.start(spare).MustLog("msg=ready", "votes=false")
		spare.MustHave("kept", "yes")

		other := filepath.Join(voter.Dir(), "identity")
		testenv.Check(w, os.WriteFile(other, nil, 0o600))
		w.remove(voter)
		left, err := filepath.Glob(filepath.Join(voter.Dir(), "*"))
		left = slices.DeleteFunc(left, func(name string) bool { return strings.Contains(name, "veche-pod-") })
		if err != nil || !slices.Equal(left, []string{other}) {
			w.Errorf("the directory has %v: %v", left, err)
		}
	})
}

// Goal: a candidate that cannot take part names the cause, and the cluster goes on without it.
func TestCandidates_NameWhatIsWrong(t *testing.T) {
	testenv.Long(t)
	withWitness(t, 1, func(w *workload, pods []*testbed.Member) {
		file := filepath.Join(w.TempDir(), "secret")
		testenv.Check(w, os.WriteFile(file, []byte(secret.New()), 0o600))
		w.start(w.create(testbed.Pod{}), "--secret-file="+file).App().AwaitUnready("has another secret")
		plain := w.create(testbed.Pod{})
		plain.Flags = nil
		w.start(plain, "--insecure-i-understand").App().AwaitUnready("only one of the two has a secret")
		w.start(w.create(testbed.Pod{}), "--cluster-token=other").App().AwaitUnready("--cluster-token")
		w.foundsNothing(20 * time.Second)
		w.settle(pods...)
	})
}

// Goal: a candidate whose disk fails gives its seat to another, and says that it is not ready.
// Method: its directory becomes a file.
func TestCandidates_DiskFails(t *testing.T) {
	withWitness(t, 2, func(w *workload, pods []*testbed.Member) {
		m := w.create(testbed.Pod{})
		m.Cut(pods...) // so that it is added only later
		homes, err := filepath.Glob(filepath.Join(w.start(m).Dir(), "veche-ephemeral-*"))
		testenv.Check(w, err)
		w.Pass(time.Second)
		testenv.Check(w, os.RemoveAll(homes[0]))
		testenv.Check(w, os.WriteFile(homes[0], nil, 0o600))
		w.Heal()
		m.MustLog("ERROR", "cannot run a voter", homes[0])
		m.App().AwaitUnready("has failed")
		w.settle(append(pods, w.start(w.create(testbed.Pod{})))...)
	})
}

// Goal: further candidates are no members, and each is elected in turn. Method: they are more than crowdSize.
func TestCandidates_Crowd(t *testing.T) {
	testenv.Long(t)
	withWitness(t, 3, func(w *workload, voters []*testbed.Member) {
		var waiting []*testbed.Worker
		for range testenv.Pick(22, 200) {
			m := w.start(w.create(testbed.Pod{}))
			waiting = append(waiting, m.App().Work("job"))
			w.AwaitReady(m)
		}
		w.Members[len(w.Members)-1].AwaitVoters(voters...)
		leads := func(worker *testbed.Worker) bool { return worker.Running() > 0 }
		for len(waiting) > 0 {
			w.Until("a further pod is the master", func() bool { return slices.ContainsFunc(waiting, leads) })
			k := slices.IndexFunc(waiting, leads)
			waiting[k].Leave()
			waiting = slices.Delete(waiting, k, k+1)
		}
	})
}

// Goal: in a rolling deploy from --peers, a new candidate waits until the old cluster has ended, and names its member.
func TestCandidates_WaitOutListedVoters(t *testing.T) {
	withWitness(t, 0, func(w *workload, _ []*testbed.Member) {
		pods := []*testbed.Member{w.Add("a"), w.Add("b"), w.Add("c")}
		for _, m := range pods {
			w.k.AddPod(m, testbed.Pod{Unlabelled: true})
			m.Elect("--peers=" + testbed.List(pods...)).MustHear("hello 1")
		}
		j := w.work(pods[1])
		pods[0].Stop()
		w.k.AddPod(pods[0], testbed.Pod{Unlabelled: true, Template: "v2"})
		j.undisturbed(20*time.Second, func() { j.add(w.start(pods[0])) })
		pods[0].MustLog("the member ", "dials this candidate")
		j.replacedWithin(11*time.Second, 20*time.Second, pods[2].Kill) // the last voter dials on, without a leader
	})
}

// Goal: a candidate with another token does not enter the cluster.
// Method: there is no secret, which would bind the token.
func TestCandidates_KeepToTheirToken(t *testing.T) {
	testbed.Virtual(t, 0, func(bed *testbed.Cluster) {
		w := &workload{Cluster: bed, k: bed.AddKubernetes()}
		w.flags = []string{w.k.Witness(), "--insecure-i-understand"}
		blue := w.start(w.create(testbed.Pod{}), "--cluster-token=blue")
		w.settle(blue)
		green := w.start(w.create(testbed.Pod{}), "--cluster-token=green")
		w.Pass(5 * time.Second)
		green.App().AwaitUnready(`--cluster-token "blue"`, `--cluster-token "green"`)
		w.settle(blue)
	})
}

// Goal: a candidate refuses a request without a sender, and one from another scope.
func TestCandidates_RefuseOtherRequests(t *testing.T) {
	withWitness(t, 0, func(w *workload, _ []*testbed.Member) {
		m := w.start(w.create(testbed.Pod{Unlabelled: true}))
		client := &http.Client{Transport: &http.Transport{DialContext: ephemeral.Dialer(w.Keys), DisableKeepAlives: true}}
		tell := func(text string, want int) {
			body := strings.NewReader(text)
			req, err := http.NewRequestWithContext(w.Context(), http.MethodPost, "http://"+m.PeerAddr(), body)
			testenv.Check(w, err)
			res, err := client.Do(req)
			testenv.Check(w, err)
			if testenv.Check(w, res.Body.Close()); res.StatusCode != want {
				w.Fatalf("the answer to %s is %s", text, res.Status)
			}
		}
		tell(`{"Card": {}}`, http.StatusBadRequest)
		tell(`{"Scope": "another", "Card": {"Badge": 7}}`, http.StatusConflict)
	})
}
