package zookeeper

import (
	"strings"

	"veche/internal/dev/testbed"
	"veche/internal/protocols/zkapi"
	"veche/internal/state/zkwire"
)

const ownerCredentials = "owner:password"

// protectedNode creates a node that only a client with ownerCredentials may use.
func protectedNode(path string) zkwire.Request {
	q := create(path, "protected data", 0)
	q.ACL = []zkwire.ACL{{Perms: zkwire.PermAll, Identity: zkwire.Identity{Scheme: "digest", ID: zkapi.Digest(ownerCredentials)}}}
	return q
}

func digestLogin(credentials string) zkwire.Request {
	return zkwire.Request{Op: zkwire.OpAuth, Path: "digest", Data: []byte(credentials)}
}

// plantSample creates nodes of all lasting kinds below /app, and returns their text.
func (c client) plantSample() string {
	c.t.Helper()
	null := create("/app/null", "", 0)
	null.Data = nil
	c.expect(zkwire.OK, digestLogin(ownerCredentials))
	c.expectAll(create("/app", "a", 0), set("/app", "b"), null, protectedNode("/app/secret"), create("/app/box", "", zkwire.Container),
		create("/app/box/n", "", zkwire.Sequential), create("/app/box/n", strings.Repeat("large", 1000), zkwire.Sequential), remove("/app/box/n0000000000"))
	return c.subtreeText("/app")
}

// mustHaveSample opens a session at a member, whose tree must have the text of plantSample.
func mustHaveSample(bed *testbed.Cluster, m *testbed.Member, want string) client {
	bed.Helper()
	c := livelyAt(bed, m)
	c.expect(zkwire.NoAuth, get("/app/secret"))
	c.expect(zkwire.OK, digestLogin(ownerCredentials))
	if got := c.subtreeText("/app"); got != want {
		bed.Fatalf("the tree is\n%s\nand was\n%s", got, want)
	}
	return c
}
