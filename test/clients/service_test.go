package clients

import (
	"testing"

	"veche/cluster"
	"veche/internal/dev/testenv"
)

// service is a cluster of one real server.
type service struct {
	*cluster.Cluster
	program, endpoint string
}

func startService(t *testing.T, flags ...string) service {
	c, err := cluster.New(cluster.Options{Nodes: 1, Founders: 1, Program: testenv.Veche(t), Dir: t.TempDir(), Serve: flags})
	must(t, err)
	t.Cleanup(c.Close)
	must(t, c.StartAll())
	_, _, err = c.AwaitLeader(t.Context())
	must(t, err)
	return service{c, c.Opts.Program, c.Endpoints()[0]}
}

// freeAddresses returns addresses that no other test takes until this one ends.
func freeAddresses(t *testing.T, n int) (addresses []string) {
	held, claims, err := cluster.HoldPorts(n)
	must(t, err)
	for i, l := range held {
		addresses = append(addresses, l.Addr().String())
		l.Close()
		t.Cleanup(func() { claims[i].Close() })
	}
	return addresses
}
