package zookeeper

import (
	"flag"
	"strings"
	"testing"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// TestMain runs more tests at once than there are cores, since they mostly wait.
func TestMain(m *testing.M) {
	testenv.Isolate()
	testenv.Must(flag.Set("test.parallel", "8"))
	m.Run()
}

func must[T any](v T, err error) T { testenv.Must(err); return v }

// virtual runs a parallel test in virtual time, with servers that have the port.
func virtual(t *testing.T, servers int, o testbed.Options, test func(*testbed.Cluster)) {
	t.Helper()
	t.Parallel()
	o.ZooKeeper = true
	o.Virtual(t, servers, func(bed *testbed.Cluster) {
		test(bed)
		mustNotPanic(bed)
	})
}

// mustNotPanic fails the test if a server has panicked, or has had a data race.
func mustNotPanic(bed *testbed.Cluster) {
	for _, m := range bed.Members {
		if log := m.Logs(); strings.Contains(log, "panic") || strings.Contains(log, "DATA RACE") {
			bed.Errorf("%s has logged a panic or a data race", m)
		}
	}
}
