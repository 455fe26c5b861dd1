package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/daemon/cli"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/service/api"
)

// clusterToken is a token other than the default.
const clusterToken = "tested"

// says runs a command that must end with a code and say something, and returns all that it said.
// If t is a cluster of the bed, the command uses its network and keys.
func says(t testing.TB, code int, want string, args ...string) string {
	t.Helper()
	var out bytes.Buffer
	if got := run(t.Context(), args, &out, &out); got != code || !strings.Contains(out.String(), want) {
		t.Fatalf("veche %q ended with %d, want %d and %q:\n%s", args, got, code, want, out.String())
	}
	return out.String()
}

// runAt runs a command against a member, and returns the exit code and all that it said.
func runAt(c *testbed.Cluster, m *testbed.Member, args ...string) (int, string) {
	var out bytes.Buffer
	code := run(c.Context(), append(args, "--endpoints", m.ClientAddr()), &out, &out)
	return code, out.String()
}

// mustRunAt is runAt for a command that must succeed.
func mustRunAt(c *testbed.Cluster, m *testbed.Member, args ...string) string {
	c.Helper()
	return says(c, cli.OK, "", append(args, "--endpoints", m.ClientAddr())...)
}

func kvOf(m *testbed.Member) pb.KVClient { return pb.NewKVClient(m.Conn()) }

// fetch returns the answer to an HTTP request. The target is an address and a path.
func fetch(c *testbed.Cluster, method, target, body string) string {
	c.Helper()
	req, err := http.NewRequestWithContext(c.Context(), method, "http://"+target, strings.NewReader(body))
	testenv.Check(c, err)
	req.Close = true
	res, err := api.MemberTransport(c.Keys).RoundTrip(req)
	testenv.Check(c, err)
	text, err := io.ReadAll(res.Body)
	testenv.Check(c, errors.Join(err, res.Body.Close()))
	return string(text)
}

// addFounders adds the first machines, n1 and so on, with flags that name all of them as founders. It starts none.
func addFounders(c *testbed.Cluster, count int) []*testbed.Member {
	for k := range count {
		c.Add(fmt.Sprint("n", k+1))
	}
	for _, m := range c.Members {
		m.Flags = append(m.Flags, "--initial-cluster", testbed.List(c.Members...), "--cluster-token", clusterToken)
	}
	return c.Members
}

// addVoter joins a further server through some members, and waits until all that run are the voters.
func addVoter(c *testbed.Cluster, name string, through ...*testbed.Member) *testbed.Member {
	c.Helper()
	m := c.Add(name)
	m.Serve("--join", testbed.Endpoints(through...))
	running := slices.DeleteFunc(c.Others(), func(m *testbed.Member) bool { return !m.Runs() })
	m.AwaitVoters(running...)
	c.Settle(running...)
	return m
}

// copyOfDir returns a copy of a member's data directory.
func copyOfDir(c *testbed.Cluster, m *testbed.Member) string {
	c.Helper()
	copied := c.TempDir()
	testenv.Check(c, errors.Join(os.CopyFS(copied, os.DirFS(m.Dir())), os.Chmod(copied, 0o700)))
	return copied
}

// lastLine returns the last line of an error, which often is a command to copy.
func lastLine(err error) string {
	text := strings.TrimSpace(err.Error())
	return text[strings.LastIndex(text, "\n")+1:]
}
