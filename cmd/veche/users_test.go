package main

import (
	"errors"
	"path/filepath"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/daemon/cli"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// Goal: each command tells a wrong password from silence, and the status warns of a peer port that
// is open although users are enabled. Method: one server without TLS, beside a dead endpoint.
func TestUsers_RefusalsAndWarnings(t *testing.T) {
	t.Parallel()
	testbed.Options{Flags: []string{"--bcrypt-cost=4"}}.Virtual(t, 1, func(c *testbed.Cluster) {
		n1 := c.Members[0]
		enableUsers(c, n1)
		one := "--endpoints=" + n1.ClientAddr()
		says(c, cli.OK, "warning from n1: users are enabled, but the peer port has an address without TLS", "status", one, "--user=root:secret", "--timeout=1m")

		both := one + "," + deadEndpoint(c)
		says(c, statusNoAnswer, "the members refuse this client: etcdserver: authentication failed", "status", both, "--user=root:wrong", "--timeout=1m")
		for _, args := range [][]string{
			{"member", "list"}, {"member", "remove", "n1"}, {"transfer"}, {"skip", "3"}, {"backup", filepath.Join(c.TempDir(), "file")},
			{"put", "a", "b"}, {"get", "a"}, {"del", "a"}, {"compact"},
		} {
			says(c, cli.Failed, "refuses this client: etcdserver: authentication failed, invalid user ID or password", append(args, both, "--user=root:wrong", "--timeout=1m")...)
		}
		says(c, cli.Failed, "refuses this client: authentication is enabled: name a user", "member", "list", both, "--timeout=1m")
	})
}

// enableUsers adds root, and turns authentication on.
func enableUsers(c *testbed.Cluster, m *testbed.Member) {
	c.Helper()
	users := pb.NewAuthClient(m.Conn())
	_, added := users.UserAdd(c.Context(), &pb.AuthUserAddRequest{Name: "root", Password: "secret"})
	_, granted := users.UserGrantRole(c.Context(), &pb.AuthUserGrantRoleRequest{User: "root", Role: "root"})
	_, enabled := users.AuthEnable(c.Context(), &pb.AuthEnableRequest{})
	testenv.Check(c, errors.Join(added, granted, enabled))
}
