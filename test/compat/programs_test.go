//go:build system || record

package compat

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/dev/child"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// takeTurn waits until no other test has the fixed ports of the fixtures. Tests take turns by holding one more.
func takeTurn(t *testing.T) {
	var turn net.Listener
	var err error
	testenv.Await(timeout, 20*time.Millisecond,
		func() bool { turn, err = net.Listen("tcp", "127.0.0.1:22400"); return err == nil })
	check(t, err)
	t.Cleanup(func() { check(t, turn.Close()) })
}

// newSite returns an empty site. Its processes run in its directory, where they find their data without a flag.
func newSite(t *testing.T, program string) *site {
	takeTurn(t)
	s := siteOn(testbed.Options{Program: program}.Processes(t, 0))
	for _, m := range s.Members {
		m.Prepare = func(cmd *exec.Cmd) { cmd.Dir = s.dir }
	}
	return s
}

// storedSite returns a site with today's program and the files of a fixture.
func storedSite(t *testing.T, name string) *site {
	s := newSite(t, testenv.Veche(t))
	check(t, os.CopyFS(s.dir, fixture(t, name)))
	return s
}

// exec gives a member a command with its stored flags, and no others.
func (s *site) exec(m *testbed.Member, command string, last ...string) *child.Process {
	return m.Exec(slices.Concat([]string{m.Program}, strings.Fields(command), s.flags(m), last)...)
}

// start runs servers until each answers a read. None may exit by itself during the test.
func (s *site) start(command string, servers ...*testbed.Member) {
	for _, m := range servers {
		p := s.exec(m, command)
		s.Cleanup(func() { p.Kill(); p.MustExit(-1) })
	}
	for _, m := range servers {
		m.MustLack("k")
	}
}

func (s *site) write(name, content string) {
	check(s, os.WriteFile(filepath.Join(s.dir, name), []byte(content), 0o600))
}

// configure stores the flags of a server.
func (s *site) configure(m *testbed.Member, flags string) {
	s.write(m.Name+".flags", fmt.Sprintf("--name %s --listen-client %s --listen-peer %s --listen-http %s %s",
		m.Name, m.ClientAddr(), m.PeerAddr(), m.HTTPAddr(), flags))
}

func (s *site) try(args string) (string, error) {
	return run(s.dir, s.a.Program, strings.Fields(args)...)
}

func (s *site) do(args string) string {
	s.Helper()
	out, err := s.try(args)
	check(s, err)
	return out
}

// awaitVoter waits until a newcomer knows of its promotion. As a learner it refuses reads.
func (s *site) awaitVoter(m *testbed.Member) {
	members := pb.NewClusterClient(m.Conn())
	s.Await(func(ctx context.Context) error {
		list, err := members.MemberList(ctx, &pb.MemberListRequest{})
		if err == nil && !slices.ContainsFunc(list.Members, func(x *pb.Member) bool { return x.Name == m.Name && !x.IsLearner }) {
			err = fmt.Errorf("%s is not promoted", m)
		}
		return err
	})
}

func (s *site) present(m *testbed.Member) string {
	keys, _ := s.keys(pb.NewKVClient(m.Conn()), 0)
	return keys
}
