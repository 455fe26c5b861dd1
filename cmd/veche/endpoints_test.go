package main

import (
	"bytes"
	"path/filepath"
	"strings"
	"testing"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/cli/view"
	"veche/server"
)

// Goal: servers of two clusters are told apart, and no command goes to one of them by
// chance. Method: members that answer for two clusters, one of them silent at first.
func TestEndpoints_OfTwoClustersAreNotMixed(t *testing.T) {
	report := func(name string, id server.ID, cluster string) string {
		return fakeMember(t, &server.StatusReport{Name: name, ID: id, Cluster: cluster, Role: view.RoleLeader, Confirmed: true, Term: 5, LastIndex: 9,
			Leader: server.Named{ID: id, Name: name}, Members: []server.MemberReport{{ID: id, Name: name}}})
	}
	endpoints := strings.Join([]string{deadEndpoint(t), report("n1", 1, "aaaaaaaa11"), report("n2", 2, "bbbbbbbb22"), report("n1", 1, "bbbbbbbb22")}, ",")
	for _, x := range []struct {
		args string
		code int
		want []string
	}{
		{"status", statusNoLeader, []string{"belong to 2 clusters", "cluster aaaaaaaa has n1 (", "cluster bbbbbbbb has n1 (", "move their data directories away"}},
		{"member list", cli.Usage, []string{"belong to 2 clusters", "cluster aaaaaaaa has n1 ("}},
		{"member remove n1", cli.Usage, []string{"belong to 2 clusters"}},
		{"transfer", cli.Usage, []string{"belong to 2 clusters"}},
		{"backup " + filepath.Join(t.TempDir(), "saved"), cli.Usage, []string{"belong to 2 clusters"}},
	} {
		var out bytes.Buffer
		code := run(t.Context(), append(strings.Fields(x.args), "--endpoints", endpoints), &out, &out)
		for _, want := range x.want {
			if code != x.code || !strings.Contains(out.String(), want) {
				t.Errorf("veche %s ended with %d and said %s\nwant %d and %q", x.args, code, out.String(), x.code, want)
			}
		}
	}
}
