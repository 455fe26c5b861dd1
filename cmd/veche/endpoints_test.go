package main

import (
	"bytes"
	"path/filepath"
	"strings"
	"testing"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/cli/view"
	"veche/internal/daemon/server"
	"veche/internal/dev/testbed"
)

// Goal: servers of two clusters are told apart, and no command goes to one of them by
// chance. Method: members that answer for two clusters, one of them silent at first.
func TestEndpoints_OfTwoClustersAreNotMixed(t *testing.T) {
	testbed.Virtual(t, 0, func(c *testbed.Cluster) {
		report := func(name string, id server.ID, cluster string) string {
			return fakeMember(c, &server.StatusReport{Name: name, ID: id, Cluster: cluster, Role: view.RoleLeader, Confirmed: true, Term: 5, LastIndex: 9,
				Leader: server.Named{ID: id, Name: name}, Members: []server.MemberReport{{ID: id, Name: name}}})
		}
		endpoints := strings.Join([]string{deadEndpoint(c), report("n1", 1, "aaaaaaaa11"), report("n2", 2, "bbbbbbbb22"), report("n1", 1, "bbbbbbbb22")}, ",")
		for _, x := range []struct {
			args string
			code int
			want []string
		}{
			{"status", statusNoLeader, []string{"belong to 2 clusters", "cluster aaaaaaaa has n1 (", "cluster bbbbbbbb has n1 (", "move their data directories away"}},
			{"member list", cli.Usage, []string{"belong to 2 clusters", "cluster aaaaaaaa has n1 ("}},
			{"member remove n1", cli.Usage, []string{"belong to 2 clusters"}},
			{"transfer", cli.Usage, []string{"belong to 2 clusters"}},
			{"backup " + filepath.Join(c.TempDir(), "saved"), cli.Usage, []string{"belong to 2 clusters"}},
		} {
			var out bytes.Buffer
			code := run(c.Context(), append(strings.Fields(x.args), "--endpoints", endpoints), &out, &out)
			for _, want := range x.want {
				if code != x.code || !strings.Contains(out.String(), want) {
					c.Errorf("veche %s ended with %d and said %s\nwant %d and %q", x.args, code, out.String(), x.code, want)
				}
			}
		}
	})
}

// Goal: only a server that can lead is asked to have an entry skipped. Method: a cluster
// whose learner waits, as fakes that know no other request than for their status.
func TestSkip_NeedsOneThatMayLead(t *testing.T) {
	testbed.Virtual(t, 0, func(c *testbed.Cluster) {
		learner := &server.StatusReport{Name: "n1", ID: 1, Cluster: "a1", Learner: true, Held: 7, Standing: "admitted"}
		voter := &server.StatusReport{Name: "n2", ID: 2, Cluster: "a1", Role: view.RoleLeader, Standing: "admitted"}
		voter.Leader.ID = 2
		endpoints := []string{fakeMember(c, learner), fakeMember(c, voter)}
		learner.Members = []server.MemberReport{{ID: 1, Client: endpoints[0], Learner: true}, {ID: 2, Client: endpoints[1]}}
		voter.Members = learner.Members
		says(c, cli.Failed, "no voter that answers waits before entry 7", "skip", "7", "--endpoints", strings.Join(endpoints, ","))
	})
}
