//go:build browser

package browser

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"veche/internal/dev/testbed"
	"veche/internal/rules/election"
)

// etcdClient returns a client of c, which is closed when the test ends.
func etcdClient(t *testing.T, c *testbed.Cluster) *clientv3.Client {
	t.Helper()
	client, err := clientv3.New(clientv3.Config{Endpoints: testbed.ClientAddrs(c.Members...), Logger: zap.NewNop()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	return client
}

// stand adds a candidate with a new lease to an election.
func stand(t *testing.T, c *testbed.Cluster, name, value string, lease int64) (token int64) {
	t.Helper()
	client := etcdClient(t, c)
	_, err := pb.NewLeaseClient(client.ActiveConnection()).LeaseGrant(t.Context(), &pb.LeaseGrantRequest{ID: lease, TTL: 3600})
	if err != nil {
		t.Fatal(err)
	}
	res, err := client.Put(t.Context(), election.Key(name, lease), value, clientv3.WithLease(clientv3.LeaseID(lease)))
	if err != nil {
		t.Fatal(err)
	}
	return res.Header.Revision
}

// Goal: the page shows the master, token and queue of each election, as text, and follows a change
// of master. Method: candidates in a real cluster, one with markup and one with a long value.
func TestPage_ShowsElections(t *testing.T) {
	c := steady().Processes(t, members)
	const markup = `<img src=x onerror="owned=1">`
	below := stand(t, c, "job/"+markup, strings.Repeat("узел ", 10_000), 0x77)
	var tokens []int64
	for i, value := range []string{"a@host1", markup, "c@host3", "d@host4", "e@host5"} {
		tokens = append(tokens, stand(t, c, "job", value, int64(9-i)))
	}
	b := open(t)
	origin := "http://" + c.Members[0].HTTPAddr()
	b.visit(origin + "/")
	shows := func(job string) {
		t.Helper()
		want := []string{fmt.Sprintf("job/%s|%s…%[2]s||%d|77|0|", markup, strings.Repeat("узел ", 12), below), job}
		await(t, "the page shows the elections", shownMax, func() (bool, string) {
			rows := js[[]string](b, `[...document.querySelectorAll("#queues tr")].map((r) => [...r.cells].map((c) => c.textContent).join("|"))`)
			return slices.Equal(rows, want), fmt.Sprintf("%q, want %q", rows, want)
		})
	}
	shows(fmt.Sprintf("job|a@host1||%d|9|4|%s, c@host3, d@host4, …", tokens[0], markup))
	b.pictures(artifacts(t), "elections")
	if _, err := etcdClient(t, c).Revoke(t.Context(), 9); err != nil {
		t.Fatal(err)
	}
	shows(fmt.Sprintf("job|%s||%d|8|3|c@host3, d@host4, e@host5", markup, tokens[1]))
	if js[bool](b, `"owned" in window || document.querySelector("img") !== null`) {
		t.Error("a name or value was taken for markup")
	}
	b.quiet(origin)
}
