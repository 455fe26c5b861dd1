package main

import (
	"errors"
	"path/filepath"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/daemon/cli"
)

// Goal: each command tells a wrong password from silence, and the status warns of a peer port that
// is open although users are enabled. Method: one server without TLS, beside a dead endpoint.
func TestUsers_RefusalsAndWarnings(t *testing.T) {
	t.Parallel()
	w := newTown(t, 1, 1)
	conn, err := cli.Dial(w.ctx, w.Nodes[0].Client)
	noError(t, err)
	defer conn.Close()
	users := pb.NewAuthClient(conn)
	_, added := users.UserAdd(w.ctx, &pb.AuthUserAddRequest{Name: "root", Password: "secret"})
	_, granted := users.UserGrantRole(w.ctx, &pb.AuthUserGrantRoleRequest{User: "root", Role: "root"})
	_, enabled := users.AuthEnable(w.ctx, &pb.AuthEnableRequest{})
	noError(t, errors.Join(added, granted, enabled))
	one := "--endpoints=" + w.Nodes[0].Client
	says(t, cli.OK, "warning from n1: users are enabled, but the peer port has an address without TLS", "status", one, "--user=root:secret", "--timeout=1m")

	both := one + "," + deadEndpoint(t)
	says(t, statusNoAnswer, "the members refuse this client: etcdserver: authentication failed", "status", both, "--user=root:wrong", "--timeout=1m")
	for _, args := range [][]string{
		{"member", "list"}, {"member", "remove", "n1"}, {"transfer"}, {"skip", "3"}, {"backup", filepath.Join(t.TempDir(), "file")},
		{"put", "a", "b"}, {"get", "a"}, {"del", "a"}, {"compact"},
	} {
		says(t, cli.Failed, "refuses this client: etcdserver: authentication failed, invalid user ID or password", append(args, both, "--user=root:wrong", "--timeout=1m")...)
	}
	says(t, cli.Failed, "refuses this client: authentication is enabled: name a user", "member", "list", both, "--timeout=1m")
}
