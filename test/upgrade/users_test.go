//go:build upgrade

package upgrade

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"veche/internal/dev/testpki"
)

// Goal: a cluster with users and one authority for clients and members is upgraded and taken back,
// whatever its certificates are called. Method: one member has kubeadm's certificate, one has that
// of a user without a role, and one has no common name. Each takes a write after each step.
func TestRolling_UsersAndOneAuthority(t *testing.T) {
	s := newServers(t, released)
	ca := testpki.New(t, testpki.KubeadmShape)
	var root []*clientv3.Client
	for k, p := range []testpki.Pair{ca.Kubeadm("n1").Peer, ca.Issue("two.example", testpki.Both, "127.0.0.1"), ca.Issue("", testpki.Both, "127.0.0.1")} {
		m := s.Members[k]
		m.Flags = slices.Concat(ca.Flags("", p), ca.Flags("peer-", p))
		client, err := clientv3.New(clientv3.Config{Endpoints: []string{"https://" + m.ClientAddr()}, TLS: ca.Config(ca.Issue("root", testpki.Client)), Logger: zap.NewNop()})
		s.must(err)
		defer client.Close()
		root = append(root, client)
	}
	succeeds := func(what string, try func(context.Context) error) {
		s.Until(what, func() bool {
			brief, cancel := context.WithTimeout(s.ctx, 5*time.Second)
			defer cancel()
			return try(brief) == nil
		})
	}
	allWrite := func(step string) {
		for k, client := range root {
			succeeds(fmt.Sprintf("%s takes a write %s", s.Members[k], step), func(ctx context.Context) error { _, err := client.Put(ctx, "key", step); return err })
		}
	}
	for _, m := range s.Members {
		m.Serve(s.founding()...)
	}
	for _, name := range []string{"root", "two.example"} {
		succeeds("a user is added", func(ctx context.Context) error {
			_, _ = root[0].UserAdd(ctx, name, "x") // a repetition fails without harm
			_, err := root[0].UserGet(ctx, name)
			return err
		})
	}
	succeeds("root has its role", func(ctx context.Context) error { _, err := root[0].UserGrantRole(ctx, "root", "root"); return err })
	succeeds("users are enabled", func(ctx context.Context) error { _, err := root[0].AuthEnable(ctx); return err })
	allWrite("at first")
	for _, program := range []string{current, released} {
		for _, m := range s.Members {
			install(m, program)
			allWrite(fmt.Sprintf("once %s runs %s", m, program))
		}
	}
}
