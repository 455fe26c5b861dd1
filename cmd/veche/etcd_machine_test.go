package main

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"

	"veche/cluster"
	"veche/internal/dev/testpki"
)

// machineIP stands for a machine's address in its network, beside 127.0.0.1.
const machineIP = "127.0.0.2"

// A machine runs a set-up for etcd, with a link of that name on its PATH.
type machine struct {
	t      *testing.T
	name   string
	root   string // stands for /
	peer   string // host:port
	env    []string
	client *clientv3.Client

	cmd   *exec.Cmd
	ended chan struct{}
}

// jwtKey is a key as Bitnami's chart makes it.
var jwtKey = sync.OnceValue(func() []byte {
	key, _ := rsa.GenerateKey(rand.Reader, 2048) // fails only for short keys
	return pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)})
})

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newMachines returns machines named n1 and so on, with the variables that the set-ups use. With an
// authority they have certificates from it as kubeadm makes them, and their clients use TLS.
func newMachines(t *testing.T, n int, ca *testpki.Authority) []*machine {
	t.Helper()
	bin := t.TempDir()
	noError(t, os.Symlink(buildVeche(t), filepath.Join(bin, "etcd")))
	noError(t, os.Symlink(buildVeche(t), filepath.Join(bin, "veche")))
	ports, claims, err := cluster.HoldPorts(4 * n)
	noError(t, err)
	port := func(k int) string {
		ports[k].Close()
		t.Cleanup(func() { claims[k].Close() })
		return fmt.Sprint(ports[k].Addr().(*net.TCPAddr).Port)
	}
	var all []*machine
	var peers []string
	for k := range n {
		client, peer := port(4*k), port(4*k+1)
		m := &machine{t: t, name: fmt.Sprint("n", k+1), root: t.TempDir(), peer: machineIP + ":" + peer}
		m.env = []string{"PATH=" + bin + ":" + os.Getenv("PATH"), "NAME=" + m.name, "ROOT=" + m.root, "PKI=" + m.root, "IP=" + machineIP,
			"CLIENT=" + client, "PEER=" + peer, "METRICS=" + port(4*k+2), "OTHER=" + port(4*k+3)}
		noError(t, os.WriteFile(filepath.Join(m.root, "jwt.key"), jwtKey(), 0o600))
		config := clientv3.Config{Endpoints: []string{"127.0.0.1:" + client}, Logger: zap.NewNop(), DialOptions: redialSoon}
		if ca != nil {
			m.certify(ca)
			config.TLS = ca.Config(ca.Issue("kube-apiserver-etcd-client", testpki.Client))
		}
		m.client, err = clientv3.New(config)
		noError(t, err)
		t.Cleanup(m.close)
		all, peers = append(all, m), append(peers, fmt.Sprintf("PEER%d=%s", k+1, m.peer))
	}
	for _, m := range all {
		m.env = append(m.env, peers...)
	}
	return all
}

var redialSoon = []grpc.DialOption{grpc.WithConnectParams(grpc.ConnectParams{
	Backoff: backoff.Config{BaseDelay: 20 * time.Millisecond, Multiplier: 1, MaxDelay: 20 * time.Millisecond}, MinConnectTimeout: time.Minute,
})}

// certify issues the machine's certificates.
func (m *machine) certify(ca *testpki.Authority) {
	noError(m.t, os.Symlink(ca.File, filepath.Join(m.root, "ca.crt")))
	for _, use := range []string{"server", "peer"} {
		p := ca.Issue(m.name, testpki.Both, "localhost", m.name, machineIP, "127.0.0.1", "::1")
		noError(m.t, os.Symlink(p.Cert, filepath.Join(m.root, use+".crt")))
		noError(m.t, os.Symlink(p.Key, filepath.Join(m.root, use+".key")))
	}
}

func (m *machine) close() {
	m.client.Close()
	m.kill()
	if m.t.Failed() {
		m.t.Logf("log of %s:\n%s", m.name, m.log())
	}
}

// setUp returns the script of a set-up.
func setUp(t *testing.T, name string) string {
	t.Helper()
	script, err := os.ReadFile(filepath.Join("testdata", "setups", name+".sh"))
	noError(t, err)
	return string(script)
}

// start runs a script that ends with the server, with further variables. It begins a new log.
func (m *machine) start(script string, env ...string) {
	m.t.Helper()
	log, err := os.Create(filepath.Join(m.root, "output"))
	noError(m.t, err)
	defer log.Close()
	cmd, ended := exec.Command("sh", "-c", script), make(chan struct{})
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = m.root, slices.Concat(m.env, env), log, log
	noError(m.t, cmd.Start())
	m.cmd, m.ended = cmd, ended
	go func() { _ = cmd.Wait(); close(ended) }() // exit reports the code
}

func (m *machine) log() string {
	text, _ := os.ReadFile(filepath.Join(m.root, "output")) // none before the first start
	return string(text)
}

func (m *machine) kill() {
	if m.cmd != nil {
		_ = m.cmd.Process.Kill() // it may have ended
		<-m.ended
	}
}

// exits waits until the server ends with that code, and has logged a text.
func (m *machine) exits(code int, text string) {
	m.t.Helper()
	select {
	case <-m.ended:
	case <-time.After(2 * time.Minute):
		m.t.Fatalf("%s does not end", m.name)
	}
	if got := m.cmd.ProcessState.ExitCode(); got != code || !strings.Contains(m.log(), text) {
		m.t.Fatalf("%s ended with %d; want %d and %q", m.name, got, code, text)
	}
}

// stop ends the server as systemd and the kubelet do.
func (m *machine) stop() {
	m.t.Helper()
	noError(m.t, m.cmd.Process.Signal(syscall.SIGTERM))
	m.exits(0, "")
}

// until calls try until it succeeds, which it must before the server ends.
func (m *machine) until(what string, try func(context.Context) error) {
	m.t.Helper()
	for late := time.After(2 * time.Minute); ; {
		ctx, cancel := context.WithTimeout(m.t.Context(), 10*time.Second)
		err := try(ctx)
		cancel()
		if err == nil {
			return
		}
		select {
		case <-time.After(20 * time.Millisecond):
		case <-m.ended:
			m.t.Fatalf("%s: %s has ended: %v", what, m.name, err)
		case <-late:
			m.t.Fatalf("%s: %v", what, err)
		}
	}
}

func (m *machine) put(key string) {
	m.t.Helper()
	m.until("put "+key, func(ctx context.Context) error { _, err := m.client.Put(ctx, key, "kept"); return err })
}

// has waits until the server answers, and requires that it has the key.
func (m *machine) has(key string) {
	m.t.Helper()
	m.until("get "+key, func(ctx context.Context) error {
		r, err := m.client.Get(ctx, key)
		if err == nil && r.Count != 1 {
			m.t.Fatalf("%s lacks %s", m.name, key)
		}
		return err
	})
}

// lists waits until the server lists exactly these members, and all as voters. It returns them by name.
func (m *machine) lists(names ...string) map[string]*pb.Member {
	m.t.Helper()
	var voters map[string]*pb.Member
	m.until(fmt.Sprint("list ", names), func(ctx context.Context) error {
		r, err := m.client.MemberList(ctx)
		if err != nil {
			return err
		}
		voters = map[string]*pb.Member{}
		for _, x := range r.Members {
			if !x.IsLearner && len(x.ClientURLs) > 0 {
				voters[x.Name] = x
			}
		}
		if len(r.Members) != len(names) || !slices.Equal(slices.Sorted(maps.Keys(voters)), names) {
			return fmt.Errorf("the members are %v", r.Members)
		}
		return nil
	})
	return voters
}

// add adds a machine to the cluster. It returns its id, and the list that etcdctl would print.
func (m *machine) add(other *machine, scheme string, learner bool) (id uint64, list string) {
	m.t.Helper()
	url, add := scheme+"://"+other.peer, m.client.MemberAdd
	if learner {
		add = m.client.MemberAddAsLearner
	}
	m.until("add "+other.name, func(ctx context.Context) error {
		_, _ = add(ctx, []string{url}) // the list shows the outcome
		r, err := m.client.MemberList(ctx)
		if err != nil {
			return err
		}
		var parts []string
		for _, x := range r.Members {
			if x.PeerURLs[0] == url {
				id, x.Name = x.ID, other.name
			}
			parts = append(parts, x.Name+"="+x.PeerURLs[0])
		}
		if list = strings.Join(parts, ","); id == 0 {
			return fmt.Errorf("the members are %v", r.Members)
		}
		return nil
	})
	return id, list
}

// remove removes a member.
func (m *machine) remove(id uint64) {
	m.t.Helper()
	m.until("remove", func(ctx context.Context) error {
		if _, err := m.client.MemberRemove(ctx, id); !errors.Is(err, rpctypes.ErrMemberNotFound) {
			return err
		}
		return nil // by an attempt that timed out
	})
}
