//go:build system

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"veche/internal/daemon/cli"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/dev/testpki"
)

// Goal: twelve set-ups for etcd start unchanged, take a write, and have it after a restart. Method:
// run the scripts in testdata/setups side by side, in which only addresses and directories are
// variables.
func TestEtcd_SetUpsStartUnchanged(t *testing.T) {
	testenv.Long(t)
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
	c := testbed.Processes(t, 0)
	var all []*machine
	for _, s := range setUps {
		var ca *testpki.Authority
		if s.shape != nil {
			ca = testpki.New(t, *s.shape)
		}
		for _, m := range newMachines(c, s.servers, ca) {
			all, m.Name = append(all, m), s.name+"/"+m.Name
			m.shell(setUp(t, s.name))
		}
	}
	for _, m := range all {
		m.put(m.Name)
	}
	c.StopAll()
	for _, m := range all {
		m.Start()
	}
	for _, m := range all {
		m.has(m.Name)
	}
}

// Goal: a control plane grows from one server to three as kubeadm does it, and its founder, whose
// manifest still names only itself, founds no second cluster after it has lost its disk. Method: add a
// learner, start it and promote it, twice; wipe the founder; replace it.
func TestEtcd_KubeadmGrowsAndLosesItsFounder(t *testing.T) {
	testenv.Long(t)
	testenv.Parallel(t)
	ms, script := newMachines(testbed.Processes(t, 0), 3, testpki.New(t, testpki.KubeadmShape)), setUp(t, "kubeadm")
	join := func(m, through *machine) {
		id, list := through.add(m, "https", true)
		m.shell(script, "MEMBERS="+list)
		m.until("promote", func(ctx context.Context) error {
			if _, err := through.client.MemberPromote(ctx, id); !errors.Is(err, rpctypes.ErrMemberNotLearner) {
				return err
			}
			return nil // by an attempt that timed out
		})
		m.has("early")
	}
	ms[0].shell(script)
	ms[0].put("early")
	join(ms[1], ms[0])
	join(ms[2], ms[1])
	founder := ms[2].lists("n1", "n2", "n3")["n1"]

	ms[0].Kill()
	testenv.Check(t, os.RemoveAll(filepath.Join(ms[0].root, "var")))
	ms[0].shell(script, "ETCD_ELECTION_TIMEOUT=50000") // it listens for so long, however the machine stalls
	ms[0].MustExitWith(cli.Failed, "etcdctl member add n1")
	ms[0].shell(script, "MEMBERS=n1=https://"+ms[0].peer+",n2=https://"+ms[1].peer+",n3=https://"+ms[2].peer)
	ms[0].MustExitWith(cli.Failed, "has started before")
	ms[1].remove(founder.ID)
	ms[0].shell(script) // no member dials it any more
	ms[0].MustExitWith(cli.Failed, "so it bootstraps no other")
	join(ms[0], ms[2])
	second := ms[0].lists("n1", "n2", "n3")["n2"]

	ms[0].remove(second.ID) // kubeadm reset
	testenv.Check(t, ms[1].Exit())
	ms[1].MustLog("was removed")
}

// plainServer starts a server at the peer port that the variables of etcdctl member add name.
const plainServer = "exec veche ${VERB:-serve} --data-dir data --listen-client 127.0.0.1:$CLIENT --listen-http 127.0.0.1:$METRICS --listen-peer $IP:$PEER $MORE"

// printed returns the variables that etcdctl member add prints.
func printed(m *machine, list string) []string {
	return []string{"ETCD_NAME=" + m.Name, "ETCD_INITIAL_CLUSTER=" + list, "ETCD_INITIAL_ADVERTISE_PEER_URLS=http://" + m.peer, "ETCD_INITIAL_CLUSTER_STATE=existing"}
}

// Goal: the advice of serve leads to a cluster, and that grows by what etcdctl member add prints,
// although clients need a password. A server that was not added stays out.
func TestServe_FoundsAndGrowsAsAdvised(t *testing.T) {
	testenv.Long(t)
	testenv.Parallel(t)
	ms := newMachines(testbed.Processes(t, 0), 3, nil)
	first := ms[0]
	first.shell(plainServer, "ETCD_NAME=n1")
	first.until("status", func(ctx context.Context) error {
		_, err := first.client.Status(ctx, first.client.Endpoints()[0])
		return err
	})
	first.Stop()
	first.MustLog("veche found, with the same settings")
	first.shell(plainServer, "ETCD_NAME=n1", "VERB=found")
	first.put("early")
	first.Stop()
	first.shell(plainServer, "ETCD_NAME=n1", "VERB=found")
	first.MustExitWith(cli.Usage, "the cluster already exists")
	first.shell(plainServer, "ETCD_NAME=n1", "ETCD_BCRYPT_COST=4")
	first.has("early")

	ms[1].shell(plainServer, printed(ms[1], "n1=http://"+first.peer+",n2=http://"+ms[1].peer)...)
	ms[1].MustExitWith(cli.Failed, "etcdctl member add n2 --peer-urls http://"+ms[1].peer)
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
	testenv.Check(t, err)
	first.client.Close()
	first.client = root
	first.add(ms[2], "http", true) // it never starts, so the list has no name for it
	_, list := first.add(ms[1], "http", false)
	ms[1].shell(plainServer, printed(ms[1], list)...)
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
	testenv.Long(t)
	testenv.Parallel(t)
	ms := newMachines(testbed.Processes(t, 0), 3, nil)
	env := []string{"VERB=etcd", "ETCD_NAME=n1", "ETCD_INITIAL_CLUSTER=n1=" + ms[0].peer + ",n2=" + ms[1].peer + ",n3=" + ms[2].peer}
	for _, m := range ms {
		m.shell(plainServer, append(env, "ETCD_NAME="+m.Name)...)
	}
	ms[0].put("early")
	for _, m := range ms {
		m.Kill()
	}
	forced := append(env, "MORE=--force-new-cluster")
	ms[0].shell(plainServer, forced...)
	ms[0].has("early")
	ms[0].lists("n1")

	ms[1].Wipe()
	_, list := ms[0].add(ms[1], "http", false)
	ms[1].shell(plainServer, printed(ms[1], list)...)
	ms[1].lists("n1", "n2")
	for _, again := range [][]string{forced, env} {
		ms[0].Stop()
		ms[0].shell(plainServer, again...)
		ms[0].lists("n1", "n2")
	}
	ms[0].Stop()
	ms[0].shell(plainServer, forced...)
	ms[0].lists("n1")

	ms[2].Wipe()
	ms[2].shell(plainServer, "ETCD_NAME=n3", "MORE=--join "+ms[0].peer) // a peer address serves too
	ms[2].lists("n1", "n3")
}

// Goal: a unit of Type=notify is ready when a lone server takes writes, and a link's name chooses
// the command.
func TestEtcd_ReadyMeansFounded(t *testing.T) {
	m := newMachines(testbed.Processes(t, 0), 1, nil)[0]
	variable, notified := notifySocket(t)
	m.shell(setUp(t, "integration-tests"), variable)
	state := notified()
	status, err := m.client.Status(t.Context(), m.client.Endpoints()[0])
	if err != nil || state != "READY=1" || status.Leader == 0 {
		t.Errorf("after %q the status is %v, %v", state, status, err)
	}
	for program, want := range map[string]bool{"/usr/bin/etcd": true, "etcd-v3.5.21": true, "etcd/veche": false, "etcdctl": false} {
		if calledAsEtcd(program) != want {
			t.Errorf("%s is etcd: %v", program, !want)
		}
	}
}

// Goal: a server in a founder's place that loses its disk learns that, although the founder's id is
// a removed one. Method: replace a founder, wipe it, and start it with the list of founders, in both roles.
func TestAdvice_SuccessorOfAFounderLosesItsDisk(t *testing.T) {
	testenv.Long(t)
	testenv.Parallel(t)
	ms := newMachines(testbed.Processes(t, 0), 3, nil)
	const flags = " --name $NAME --data-dir data --listen-client-urls http://127.0.0.1:$CLIENT --advertise-client-urls http://127.0.0.1:$CLIENT" +
		" --listen-metrics-urls http://127.0.0.1:$METRICS --listen-peer-urls http://$IP:$PEER --initial-cluster n1=http://$PEER1,n2=http://$PEER2,n3=http://$PEER3"
	for _, m := range ms {
		m.shell("exec etcd" + flags)
	}
	ms[0].put("early")
	wipe := func() {
		if ms[1].Runs() {
			ms[1].Kill()
		}
		ms[1].Wipe()
	}
	replace := func() {
		ms[0].remove(ms[0].lists("n1", "n2", "n3")["n2"].ID)
		wipe()
		ms[0].add(ms[1], "http", false)
		ms[1].shell("exec etcd" + flags + " --initial-cluster-state existing")
		ms[1].has("early")
	}
	replace()
	ms[1].lists("n1", "n2", "n3")
	for program, remedy := range map[string]string{"etcd": "etcdctl member remove", "veche serve": "veche member replace n2 --detach --endpoints 127.0.0.1:"} {
		wipe()
		ms[1].shell("exec " + program + flags)
		ms[1].MustExitWith(cli.Failed, "has lost its data")
		if log := strings.ReplaceAll(ms[1].Log(), "--endpoints http://", "--endpoints "); !strings.Contains(log, remedy) {
			t.Errorf("%s does not say %q", program, remedy)
		}
	}
	replace()
	ms[1].lists("n1", "n2", "n3")
	if strings.Contains(ms[1].Log(), "swapped") {
		t.Error("a replacement is taken for a wrong list")
	}
}
