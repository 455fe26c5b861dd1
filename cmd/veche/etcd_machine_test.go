//go:build system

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
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/dev/testpki"
)

// machineIP stands for a machine's address in its network, beside 127.0.0.1.
const machineIP = "127.0.0.2"

// A machine runs a set-up for etcd, with a link of that name on its PATH.
type machine struct {
	*testbed.Member
	c      *testbed.Cluster
	root   string // stands for /
	peer   string // host:port
	env    []string
	client *clientv3.Client
}

// jwtKey is a key as Bitnami's chart makes it.
var jwtKey = sync.OnceValue(func() []byte {
	key, _ := rsa.GenerateKey(rand.Reader, 2048) // fails only for short keys
	return pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)})
})

// newMachines returns machines named n1 and so on, with the variables that the set-ups use. With an
// authority they have certificates from it as kubeadm makes them, and their clients use TLS.
func newMachines(c *testbed.Cluster, n int, ca *testpki.Authority) []*machine {
	c.Helper()
	port := func(addr string) string { return addr[strings.LastIndex(addr, ":")+1:] }
	var all []*machine
	var peers []string
	for k := range n {
		m, bin := &machine{Member: c.Add(fmt.Sprint("n", k+1)), c: c}, c.TempDir()
		m.root, m.peer = filepath.Dir(m.Dir()), machineIP+":"+port(m.PeerAddr())
		testenv.Check(c, os.Symlink(m.Program, filepath.Join(bin, "etcd")))
		testenv.Check(c, os.Symlink(m.Program, filepath.Join(bin, "veche")))
		m.env = []string{"PATH=" + bin + ":" + os.Getenv("PATH"), "NAME=" + m.Name, "ROOT=" + m.root, "PKI=" + m.root, "IP=" + machineIP,
			"CLIENT=" + port(m.ClientAddr()), "PEER=" + port(m.PeerAddr()), "METRICS=" + port(m.HTTPAddr()), "OTHER=" + port(m.ZooKeeperAddr())}
		testenv.Check(c, os.WriteFile(filepath.Join(m.root, "jwt.key"), jwtKey(), 0o600))
		config := clientv3.Config{Endpoints: []string{m.ClientAddr()}, Logger: zap.NewNop(), DialOptions: redialSoon}
		if ca != nil {
			m.certify(ca)
			config.TLS = ca.Config(ca.Issue("kube-apiserver-etcd-client", testpki.Client))
		}
		var err error
		m.client, err = clientv3.New(config)
		testenv.Check(c, err)
		c.Cleanup(func() { m.client.Close() })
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
	testenv.Check(m.c, os.Symlink(ca.File, filepath.Join(m.root, "ca.crt")))
	for _, use := range []string{"server", "peer"} {
		p := ca.Issue(m.Name, testpki.Both, "localhost", m.Name, machineIP, "127.0.0.1", "::1")
		testenv.Check(m.c, os.Symlink(p.Cert, filepath.Join(m.root, use+".crt")))
		testenv.Check(m.c, os.Symlink(p.Key, filepath.Join(m.root, use+".key")))
	}
}

// setUp returns the script of a set-up.
func setUp(t *testing.T, name string) string {
	t.Helper()
	script, err := os.ReadFile(filepath.Join("testdata", "setups", name+".sh"))
	testenv.Check(t, err)
	return string(script)
}

// shell runs a script that ends with the server. It gets only the machine's variables and env, and all its output is logged.
func (m *machine) shell(script string, env ...string) {
	m.c.Helper()
	m.Exec(slices.Concat([]string{"env", "-i"}, m.env, env, []string{"sh", "-c", "exec >&2\n" + script})...)
}

// until calls try until it succeeds, with a timeout of ten seconds for each attempt.
func (m *machine) until(what string, try func(context.Context) error) {
	m.c.Helper()
	m.c.Notef("%s at %s", what, m)
	m.c.Await(func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		err := try(ctx)
		if err != nil && !m.Runs() {
			m.c.Fatalf("%s has ended: %v", m, err)
		}
		return err
	})
}

func (m *machine) put(key string) {
	m.c.Helper()
	m.until("put "+key, func(ctx context.Context) error { _, err := m.client.Put(ctx, key, "kept"); return err })
}

// has waits until the server answers, and requires that it has the key.
func (m *machine) has(key string) {
	m.c.Helper()
	m.until("get "+key, func(ctx context.Context) error {
		r, err := m.client.Get(ctx, key)
		if err == nil && r.Count != 1 {
			m.c.Fatalf("%s lacks %s", m.Name, key)
		}
		return err
	})
}

// lists waits until the server lists exactly these members, and all as voters. It returns them by name.
func (m *machine) lists(names ...string) map[string]*pb.Member {
	m.c.Helper()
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
	m.c.Helper()
	url, add := scheme+"://"+other.peer, m.client.MemberAdd
	if learner {
		add = m.client.MemberAddAsLearner
	}
	m.until("add "+other.Name, func(ctx context.Context) error {
		_, _ = add(ctx, []string{url}) // the list shows the outcome
		r, err := m.client.MemberList(ctx)
		if err != nil {
			return err
		}
		var parts []string
		for _, x := range r.Members {
			if x.PeerURLs[0] == url {
				id, x.Name = x.ID, other.Name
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
	m.c.Helper()
	m.until("remove", func(ctx context.Context) error {
		if _, err := m.client.MemberRemove(ctx, id); !errors.Is(err, rpctypes.ErrMemberNotFound) {
			return err
		}
		return nil // by an attempt that timed out
	})
}
