package compat

import (
	"archive/zip"
	"bytes"
	"context"
	"fmt"
	"hash/crc32"
	"io/fs"
	"log"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"veche/cluster"
	"veche/internal/daemon/cli"
	"veche/internal/dev/testenv"
	"veche/internal/service/api"
)

// patience only catches what hangs.
const patience = 3 * time.Minute

// today returns the program of this tree.
var today func() (string, error)

func TestMain(m *testing.M) {
	testenv.Isolate()
	dir, err := os.MkdirTemp("", "veche-compat")
	if err != nil {
		log.Fatal(err)
	}
	defer func() { _ = os.RemoveAll(dir) }()
	today = sync.OnceValues(func() (string, error) {
		if program, ok := testenv.Prebuilt("veche"); ok {
			return program, nil
		}
		return cluster.Build(dir)
	})
	m.Run()
}

var check = testenv.Check

func equal(t testing.TB, what, got, want string) {
	t.Helper()
	if got != want {
		t.Fatalf("%s:\n%s\nwant:\n%s", what, got, want)
	}
}

// run returns the standard output of a program. An error has the rest of its output.
func run(dir, program string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*patience)
	defer cancel()
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s %q: %w\n%s", program, args, err, &stderr)
	}
	return string(out), err
}

// await polls until f returns nil.
func await(t *testing.T, f func() error) {
	t.Helper()
	end := time.Now().Add(patience)
	for err := f(); err != nil; err = f() {
		if now := <-time.After(20 * time.Millisecond); now.After(end) {
			t.Fatal(err)
		}
	}
}

func deadline(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	return ctx
}

func fixture(t testing.TB, name string) fs.FS {
	z, err := zip.OpenReader("testdata/" + name + ".zip")
	check(t, err)
	t.Cleanup(func() { check(t, z.Close()) })
	return z
}

func text(t testing.TB, files fs.FS, name string) string {
	t.Helper()
	b, err := fs.ReadFile(files, name)
	check(t, err)
	return string(b)
}

// site is a working directory with servers, whose names are single letters.
type site struct {
	t       *testing.T
	dir     string
	program string
	running map[string]*exec.Cmd
	user    *api.User // as whom new connections log in; may be nil
}

// newSite returns an empty site. The addresses of servers are in their stored data, so the
// ports are fixed, and sites take turns by holding one more.
func newSite(t *testing.T, program string) *site {
	var turn net.Listener
	await(t, func() (err error) { turn, err = net.Listen("tcp", "127.0.0.1:22400"); return err })
	s := &site{t: t, dir: t.TempDir(), program: program, running: map[string]*exec.Cmd{}}
	t.Cleanup(func() {
		for name := range s.running {
			s.kill(name)
		}
		check(t, turn.Close())
	})
	return s
}

// storedSite returns a site with today's program and the files of a fixture.
func storedSite(t *testing.T, name string) *site {
	program, err := today()
	check(t, err)
	s := newSite(t, program)
	check(t, os.CopyFS(s.dir, fixture(t, name)))
	return s
}

// The ports of a server.
const (
	clientPort = iota
	peerPort
	httpPort
	treePort
)

func address(name string, port int) string {
	return fmt.Sprintf("127.0.0.1:%d", 22410+10*int(name[0]-'a')+port)
}

func (s *site) read(name string) string { return text(s.t, os.DirFS(s.dir), name) }

func (s *site) write(name, content string) {
	check(s.t, os.WriteFile(filepath.Join(s.dir, name), []byte(content), 0o600))
}

// configure stores the flags of a server.
func (s *site) configure(name, flags string) {
	s.write(name+".flags", fmt.Sprintf("--name %s --listen-client %s --listen-peer %s --listen-http %s %s",
		name, address(name, clientPort), address(name, peerPort), address(name, httpPort), flags))
}

func (s *site) try(args string) (string, error) {
	return run(s.dir, s.program, strings.Fields(args)...)
}

func (s *site) do(args string) string {
	s.t.Helper()
	out, err := s.try(args)
	check(s.t, err)
	return out
}

// start starts servers with their stored flags, and waits until each answers a read.
func (s *site) start(command string, names ...string) {
	for _, name := range names {
		cmd := exec.Command(s.program, strings.Fields(command+" "+s.read(name+".flags"))...)
		cmd.Dir, cmd.Stderr = s.dir, s.t.Output()
		check(s.t, cmd.Start())
		s.running[name] = cmd
	}
	for _, name := range names {
		kv, ctx := pb.NewKVClient(s.dial(name)), deadline(s.t)
		await(s.t, func() error { _, err := kv.Range(ctx, &pb.RangeRequest{Key: []byte("k")}); return err })
	}
}

// awaitVoter waits until a newcomer knows of its promotion. As a learner it refuses reads.
func (s *site) awaitVoter(name string) {
	members, ctx := pb.NewClusterClient(s.dial(name)), deadline(s.t)
	await(s.t, func() error {
		list, err := members.MemberList(ctx, &pb.MemberListRequest{})
		if err == nil && !slices.ContainsFunc(list.Members, func(m *pb.Member) bool { return m.Name == name && !m.IsLearner }) {
			err = fmt.Errorf("%s is not promoted", name)
		}
		return err
	})
}

func (s *site) kill(names ...string) {
	for _, name := range names {
		cmd := s.running[name]
		delete(s.running, name)
		_, _ = cmd.Process.Kill(), cmd.Wait()
		if code := cmd.ProcessState.ExitCode(); code >= 0 {
			s.t.Errorf("%s had ended with exit code %d", name, code)
		}
	}
}

func (s *site) dial(name string) *grpc.ClientConn {
	const pause = 50 * time.Millisecond
	c, err := grpc.NewClient(address(name, clientPort), append(cli.Login(api.WithUser(s.t.Context(), s.user)),
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: backoff.Config{BaseDelay: pause, Multiplier: 1, MaxDelay: pause}, MinConnectTimeout: patience}))...)
	check(s.t, err)
	s.t.Cleanup(func() { check(s.t, c.Close()) })
	return c
}

// keys returns all keys at a revision, or the present ones for 0.
func (s *site) keys(kv pb.KVClient, revision int64) (string, *pb.ResponseHeader) {
	r, err := kv.Range(deadline(s.t), &pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}, Revision: revision, Serializable: revision != 0})
	if status.Code(err) == codes.OutOfRange {
		return "compacted\n", nil
	}
	check(s.t, err)
	var b strings.Builder
	for _, x := range r.Kvs {
		fmt.Fprintf(&b, "  %s=%.20q crc %x created %d modified %d version %d lease %d\n",
			x.Key, x.Value, crc32.ChecksumIEEE(x.Value), x.CreateRevision, x.ModRevision, x.Version, x.Lease)
	}
	return b.String(), r.Header
}

func (s *site) present(name string) string {
	keys, _ := s.keys(pb.NewKVClient(s.dial(name)), 0)
	return keys
}

// everything returns what a server knows: its cluster, the members, and the keys at every
// revision.
func (s *site) everything(name string) string {
	c := s.dial(name)
	_, header := s.keys(pb.NewKVClient(c), 0)
	list, err := pb.NewClusterClient(c).MemberList(deadline(s.t), &pb.MemberListRequest{})
	check(s.t, err)
	all := fmt.Sprintf("cluster %x\n", header.ClusterId)
	for _, m := range list.Members {
		all += fmt.Sprintf("member %x %s %v %v learner %v\n", m.ID, m.Name, m.PeerURLs, m.ClientURLs, m.IsLearner)
	}
	for revision := int64(1); revision <= header.Revision; revision++ {
		keys, _ := s.keys(pb.NewKVClient(c), revision)
		all += fmt.Sprintf("revision %d\n%s", revision, keys)
	}
	return all
}
