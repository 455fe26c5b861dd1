//go:build upgrade

package upgrade

import (
	"context"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"veche/internal/daemon/server"
	"veche/internal/dev/testbed"
)

const (
	hangs = 5 * time.Minute // how long a test may take; it only catches hangs
	token = "rolling"       // of each cluster
)

// servers is a cluster of three whose members can run different programs.
type servers struct {
	*testbed.Cluster
	n1, n2, n3 *testbed.Member
	ctx        context.Context
}

// newServers returns three machines, on which nothing runs yet.
func newServers(t *testing.T, program string, flags ...string) *servers {
	c := testbed.Options{Program: program, Flags: append([]string{"--election-timeout=1s-2s"}, flags...)}.Processes(t, 0)
	ctx, cancel := context.WithTimeout(t.Context(), hangs)
	t.Cleanup(cancel)
	return &servers{c, c.Add("n1"), c.Add("n2"), c.Add("n3"), ctx}
}

// founding returns the flags of a founder.
func (s *servers) founding() []string {
	return []string{"--initial-cluster", testbed.List(s.Members...), "--cluster-token", token}
}

func start(t *testing.T, program string, flags ...string) *servers {
	t.Parallel()
	s := newServers(t, program, flags...)
	for _, m := range s.Members {
		m.Serve(s.founding()...)
	}
	for _, m := range s.Members {
		s.awaitRecorded(m, program)
	}
	return s
}

func (s *servers) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

// awaitRecorded waits until all running servers have a leader, and know the level of one.
func (s *servers) awaitRecorded(m *testbed.Member, program string) {
	s.Helper()
	recorded := func(r server.MemberReport) bool { return r.Name == m.Name && r.Level == levelOf(program) }
	for _, at := range s.Members {
		if at == m || at.Runs() {
			s.Until(at.Name+" knows the level of "+m.Name, func() bool {
				r := at.Status()
				return r.Leader.ID != 0 && !r.Pending && slices.ContainsFunc(r.Members, recorded)
			})
		}
	}
}

// install has a server go on with a program.
func install(m *testbed.Member, program string) {
	if m.Runs() {
		m.Stop()
	}
	m.Program = program
	m.Start()
}

// roll restarts servers with a program, one after another.
func (s *servers) roll(program string, which ...*testbed.Member) {
	s.Helper()
	for _, m := range which {
		install(m, program)
		s.awaitRecorded(m, program)
	}
}

// lead makes a server the leader.
func (s *servers) lead(m *testbed.Member) {
	s.Helper()
	s.Until(m.Name+" leads", func() bool {
		s.run(current, "transfer", "--to", m.Name, "--endpoints", m.ClientAddr())
		return m.Status().Confirmed
	})
}

// run returns the output of a command, whatever its exit status.
func (s *servers) run(program string, args ...string) string {
	out, _ := exec.CommandContext(s.ctx, program, args...).CombinedOutput()
	return string(out)
}

// says runs a command whose output must have the text.
func (s *servers) says(text, program string, args ...string) {
	s.Helper()
	if out := s.run(program, args...); !strings.Contains(out, text) {
		s.Fatalf("veche %s lacks %q:\n%s", args[0], text, out)
	}
}

func (s *servers) statusSays(text string) {
	s.Helper()
	s.says(text, current, "status", "--endpoints", testbed.Endpoints(s.Members...))
}

func (s *servers) client(members ...*testbed.Member) *clientv3.Client {
	c, err := clientv3.New(clientv3.Config{Endpoints: testbed.ClientAddrs(members...), Logger: zap.NewNop()})
	s.must(err)
	s.Cleanup(func() { _ = c.Close() })
	return c
}

func (s *servers) put(m *testbed.Member, key string) error {
	_, err := s.client(m).Put(s.ctx, key, "v")
	return err
}

// keys returns the revisions of a server's keys.
func (s *servers) keys(m *testbed.Member) map[string]int64 {
	s.Helper()
	res, err := s.client(m).Get(s.ctx, "", clientv3.WithPrefix(), clientv3.WithKeysOnly())
	s.must(err)
	all := map[string]int64{}
	for _, kv := range res.Kvs {
		all[string(kv.Key)] = kv.ModRevision
	}
	return all
}

func (s *servers) has(m *testbed.Member, key string) {
	s.Helper()
	if s.keys(m)[key] == 0 {
		s.Fatalf("%s lacks %s", m.Name, key)
	}
}
