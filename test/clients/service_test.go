//go:build system || clients

package clients

import (
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/dev/testbed"
)

// service is a cluster of one real server.
type service struct {
	server            *testbed.Member
	keys              pb.KVClient
	program, endpoint string
}

func startService(t *testing.T, flags ...string) service {
	m := testbed.Options{Flags: flags}.Processes(t, 1).Members[0]
	return service{m, pb.NewKVClient(m.Conn()), m.Program, m.ClientAddr()}
}
