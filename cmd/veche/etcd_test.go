package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"veche/internal/daemon/cli"
	"veche/internal/dev/testenv"
	"veche/internal/dev/testpki"
)

// Goal: twelve set-ups for etcd start unchanged, take a write, and have it after a restart. Method:
// run the scripts in testdata/setups side by side, in which only addresses and directories are
// variables.
func TestEtcd_SetUpsStartUnchanged(t *testing.T) {
	testenv.Parallel(t)
	setUps := []struct {
		name    string
		servers int
		shape   *testpki.Shape // of the certificates, if it has any
	}{
		{"integration-tests", 1, nil}, {"cfssl", 3, &testpki.Cfssl}, {"patroni", 3, nil}, {"docker-auto-tls", 3, nil},
		{"sample-file", 1, nil}, {"debian", 1, nil}, {"milvus", 1, nil}, {"apisix", 1, nil}, {"bitnami", 1, nil},
		{"kubeadm", 1, &testpki.KubeadmShape}, {"kubespray", 1, &testpki.KubeadmShape}, {"rke2", 1, &testpki.CertManager},
	}
	if testing.Short() {
		setUps = setUps[:2]
	}
	var all []*machine
	scripts := map[*machine]string{}
	for _, s := range setUps {
		var ca *testpki.Authority
		if s.shape != nil {
			ca = testpki.New(t, *s.shape)
		}
		for _, m := range newMachines(t, s.servers, ca) {
			all, scripts[m] = append(all, m), setUp(t, s.name)
			m.name = s.name + "/" + m.name
			m.start(scripts[m])
		}
	}
	for _, m := range all {
		m.put(m.name)
	}
	for _, m := range all {
		noError(t, m.cmd.Process.Signal(syscall.SIGTERM))
	}
	for _, m := range all {
		m.exits(cli.OK, "")
	}
	for _, m := range all {
		m.start(scripts[m])
	}
	for _, m := range all {
		m.has(m.name)
	}
}

// Goal: a control plane grows from one server to three as kubeadm does it, and its founder, whose
// manifest still names only itself, founds no second cluster after it has lost its disk. Method: add a
// learner, start it and promote it, twice; wipe the founder; replace it.
func TestEtcd_KubeadmGrowsAndLosesItsFounder(t *testing.T) {
	testenv.Parallel(t)
	ms, script := newMachines(t, 3, testpki.New(t, testpki.KubeadmShape)), setUp(t, "kubeadm")
	join := func(m, through *machine) {
		id, list := through.add(m, "https", true)
		m.start(script, "MEMBERS="+list)
		m.until("promote", func(ctx context.Context) error {
			if _, err := through.client.MemberPromote(ctx, id); !errors.Is(err, rpctypes.ErrMemberNotLearner) {
				return err
			}
			return nil // by an attempt that timed out
		})
		m.has("early")
	}
	ms[0].start(script)
	ms[0].put("early")
	join(ms[1], ms[0])
	join(ms[2], ms[1])
	founder := ms[2].lists("n1", "n2", "n3")["n1"]

	ms[0].kill()
	noError(t, os.RemoveAll(filepath.Join(ms[0].root, "var")))
	ms[0].start(script, "ETCD_ELECTION_TIMEOUT=50000") // it listens for so long, however the machine stalls
	ms[0].exits(cli.Failed, "etcdctl member add n1")
	ms[0].start(script, "MEMBERS=n1=https://"+ms[0].peer+",n2=https://"+ms[1].peer+",n3=https://"+ms[2].peer)
	ms[0].exits(cli.Failed, "has started before")
	ms[1].remove(founder.ID)
	ms[0].start(script) // no member dials it any more
	ms[0].exits(cli.Failed, "so it founds no other")
	join(ms[0], ms[2])
	second := ms[0].lists("n1", "n2", "n3")["n2"]

	ms[0].remove(second.ID) // kubeadm reset
	ms[1].exits(cli.OK, "was removed")
}

// plainServer starts a server at the peer port that the variables of etcdctl member add name.
const plainServer = "exec veche ${VERB:-serve} --data-dir data --listen-client 127.0.0.1:$CLIENT --listen-http 127.0.0.1:$METRICS --listen-peer $IP:$PEER $MORE"

// printed returns the variables that etcdctl member add prints.
func printed(m *machine, list string) []string {
	return []string{"ETCD_NAME=" + m.name, "ETCD_INITIAL_CLUSTER=" + list, "ETCD_INITIAL_ADVERTISE_PEER_URLS=http://" + m.peer, "ETCD_INITIAL_CLUSTER_STATE=existing"}
}

// Goal: the advice of serve leads to a cluster, and that grows by what etcdctl member add prints,
// although clients need a password. A server that was not added stays out.
func TestServe_FoundsAndGrowsAsAdvised(t *testing.T) {
	testenv.Parallel(t)
	ms := newMachines(t, 3, nil)
	first := ms[0]
	first.start(plainServer, "ETCD_NAME=n1")
	first.until("status", func(ctx context.Context) error {
		_, err := first.client.Status(ctx, first.client.Endpoints()[0])
		return err
	})
	first.stop()
	first.exits(cli.OK, "veche found, with the same settings")
	first.start(plainServer, "ETCD_NAME=n1", "VERB=found")
	first.put("early")
	first.stop()
	first.start(plainServer, "ETCD_NAME=n1", "VERB=found")
	first.exits(cli.Usage, "the cluster already exists")
	first.start(plainServer, "ETCD_NAME=n1", "ETCD_BCRYPT_COST=4")
	first.has("early")

	ms[1].start(plainServer, printed(ms[1], "n1=http://"+first.peer+",n2=http://"+ms[1].peer)...)
	ms[1].exits(cli.Failed, "etcdctl member add n2 --peer-urls http://"+ms[1].peer)
	first.until("enable passwords", func(ctx context.Context) error {
		_, _ = first.client.UserAdd(ctx, "root", "secret") // AuthEnable shows the outcome of these
		_, _ = first.client.RoleAdd(ctx, "root")
		_, _ = first.client.UserGrantRole(ctx, "root", "root")
		if _, err := first.client.AuthEnable(ctx); !errors.Is(err, rpctypes.ErrUserEmpty) {
			return err
		}
		return nil
	})
	root, err := clientv3.New(clientv3.Config{Endpoints: first.client.Endpoints(), Username: "root", Password: "secret", Logger: zap.NewNop()})
	noError(t, err)
	first.client.Close()
	first.client = root
	first.add(ms[2], "http", true) // it never starts, so the list has no name for it
	_, list := first.add(ms[1], "http", false)
	ms[1].start(plainServer, printed(ms[1], list)...)
	ms[1].until("n2 votes", func(ctx context.Context) error {
		r, err := root.MemberList(ctx)
		if err == nil && !slices.ContainsFunc(r.Members, func(m *pb.Member) bool { return m.Name == "n2" && !m.IsLearner }) {
			return fmt.Errorf("the members are %v", r.Members)
		}
		return err
	})
}

// Goal: --force-new-cluster makes a survivor a cluster of one, once. Method: lose two of three; leave
// the flag on while the cluster grows again and its founder restarts; then give it again.
func TestEtcd_ForceNewClusterActsOnce(t *testing.T) {
	testenv.Parallel(t)
	ms := newMachines(t, 3, nil)
	env := []string{"VERB=etcd", "ETCD_NAME=n1", "ETCD_INITIAL_CLUSTER=n1=" + ms[0].peer + ",n2=" + ms[1].peer + ",n3=" + ms[2].peer}
	for _, m := range ms {
		m.start(plainServer, append(env, "ETCD_NAME="+m.name)...)
	}
	ms[0].put("early")
	for _, m := range ms {
		m.kill()
	}
	forced := append(env, "MORE=--force-new-cluster")
	ms[0].start(plainServer, forced...)
	ms[0].has("early")
	ms[0].lists("n1")

	noError(t, os.RemoveAll(filepath.Join(ms[1].root, "data")))
	_, list := ms[0].add(ms[1], "http", false)
	ms[1].start(plainServer, printed(ms[1], list)...)
	ms[1].lists("n1", "n2")
	for _, again := range [][]string{forced, env} {
		ms[0].stop()
		ms[0].start(plainServer, again...)
		ms[0].lists("n1", "n2")
	}
	ms[0].stop()
	ms[0].start(plainServer, forced...)
	ms[0].lists("n1")

	noError(t, os.RemoveAll(filepath.Join(ms[2].root, "data")))
	ms[2].start(plainServer, "ETCD_NAME=n3", "MORE=--join "+ms[0].peer) // a peer address serves too
	ms[2].lists("n1", "n3")
}

// Goal: a unit of Type=notify is ready when a lone server takes writes, and a link's name chooses
// the command.
func TestEtcd_ReadyMeansFounded(t *testing.T) {
	m := newMachines(t, 1, nil)[0]
	dir, err := os.MkdirTemp("", "") // short enough for a socket
	noError(t, err)
	defer os.RemoveAll(dir)
	systemd, err := net.ListenPacket("unixgram", filepath.Join(dir, "notify"))
	noError(t, err)
	defer systemd.Close()
	m.start(setUp(t, "integration-tests"), "NOTIFY_SOCKET="+systemd.LocalAddr().String())
	noError(t, systemd.SetDeadline(time.Now().Add(2*time.Minute)))
	state := make([]byte, 100)
	n, _, err := systemd.ReadFrom(state)
	noError(t, err)
	status, err := m.client.Status(t.Context(), m.client.Endpoints()[0])
	if err != nil || string(state[:n]) != "READY=1" || status.Leader == 0 {
		t.Errorf("after %q the status is %v, %v", state[:n], status, err)
	}
	for program, want := range map[string]bool{"/usr/bin/etcd": true, "etcd-v3.5.21": true, "etcd/veche": false, "etcdctl": false} {
		if calledAsEtcd(program) != want {
			t.Errorf("%s is etcd: %v", program, !want)
		}
	}
}
