// Package roster writes witness.json with the stewards and the test bed of a release.
package roster

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"sync"
	"testing"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/rules/founding/roster"
)

var out = flag.String("out", "witness.json", "the file to write")

// A write is a request that updates the Lease.
type write struct {
	URL   string          `json:"url"`
	Lease json.RawMessage `json:"lease"`
	Means string          `json:"means"` // the roster in it, as the release reads it
}

// stateOf names the state of a cluster.
func stateOf(r roster.Roster) string {
	switch {
	case r.Closed:
		return "closed"
	case r.Wait > 0:
		return "begun again"
	case r.Term == 0:
		return "founded"
	case len(r.Next) > 0:
		return "changing"
	}
	return fmt.Sprintf("serving with %d", len(r.Voters))
}

// meaning has a twin in test/compat/roster_test.go.
func meaning(r roster.Roster) string {
	text := fmt.Sprintf("epoch %d, term %d, serial %d, closed %v, TTL %d, wait %d, floor %d, revision %d",
		r.Epoch, r.Term, r.Serial, r.Closed, r.TTL, r.Wait, r.Floor, r.Revision)
	if r.Timeout != 0 || r.Holder != "" {
		text += fmt.Sprintf(", timeout %d, holder %s", r.Timeout, r.Holder)
	}
	for i, v := range r.All() {
		text += fmt.Sprintf(", next %v: %d at %s in %s (%s)",
			i >= len(r.Voters), v.ID, v.Addr, v.Instance.Name, v.Instance.UID)
	}
	return text
}

func TestRecord(t *testing.T) {
	testenv.Isolate()
	text, err := json.MarshalIndent(leases(t), "", "\t")
	testenv.Check(t, err)
	testenv.Check(t, os.WriteFile(*out, append(text, '\n'), 0o644))
}

// leases returns the first write in each state.
func leases(t *testing.T) map[string]write {
	var mu sync.Mutex // guards: writes
	writes := map[string]write{}
	testbed.Virtual(t, 0, func(c *testbed.Cluster) {
		k := c.AddKubernetes()
		k.Intercept(func(_ http.ResponseWriter, q *http.Request) bool {
			body, _ := io.ReadAll(q.Body) // a part of one is no JSON
			q.Body = io.NopCloser(bytes.NewReader(body))
			var lease struct {
				Metadata struct{ Annotations map[string]string }
			}
			var r roster.Roster
			if json.Unmarshal(body, &lease) != nil || lease.Metadata.Annotations == nil {
				return false
			}
			if err := json.Unmarshal([]byte(lease.Metadata.Annotations["veche/roster"]), &r); err != nil {
				c.Error(err)
			}
			mu.Lock()
			defer mu.Unlock()
			if _, seen := writes[stateOf(r)]; !seen {
				writes[stateOf(r)] = write{q.RequestURI, body, meaning(r)}
			}
			return false
		})
		k.DeleteLease()
		for i := range 3 {
			m := c.Add(fmt.Sprint("app-", i))
			k.AddPod(m, testbed.Pod{})
			m.Elect(k.Witness(), "--insecure-i-understand").MustHear("hello 1")
		}
		beginTwice(c, k.Roster)
		for _, m := range c.Members {
			k.TerminatePod(m)
		}
		for _, m := range c.Members {
			m.Stop()
			k.DeletePod(m)
		}
	})
	return writes
}

// beginTwice lets three candidates found a cluster, kills them, and lets them begin again.
func beginTwice(c *testbed.Cluster, read func() roster.Roster) {
	allVote := func() {
		c.AwaitReady(c.Members...)
		c.Until("three candidates vote", func() bool { return stateOf(read()) == "serving with 3" })
	}
	allVote()
	c.Members[0].App().Win("job")
	first := read().Epoch
	for _, m := range c.Members {
		m.Kill()
	}
	for _, m := range c.Members {
		m.Start()
	}
	c.Until("the cluster begins again", func() bool { return read().Epoch != first })
	allVote()
}
