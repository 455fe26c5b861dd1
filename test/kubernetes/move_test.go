//go:build kubernetes

package kubernetes

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"veche/internal/dev/child"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/dev/testpki"
)

// kinds are the objects that the test changes. The API server caches the first; it reads and
// watches the second in its store.
var kinds = []string{"configmaps", "secrets"}

// A node is a control plane with kubeadm's certificates and command line for its store.
type node struct {
	*controlPlane
	storeArgs []string
	store     *testbed.Member
	health    string // URL of the store
	apiServer *child.Process
	api       string // URL of the default namespace
	client    *http.Client
}

// Goal: Kubernetes moves from etcd to Veche and back with the same certificates, command line
// and resource versions, and its watches miss nothing. Method: one API server runs throughout, and
// is suspended during each move. Objects change before and after each; watches stay open, and
// others begin at a resource version from before the moves.
func TestKubernetes_MovesFromEtcdAndBack(t *testing.T) {
	n := &node{controlPlane: newControlPlane(t, 0), client: &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}}
	program := func(name, pkg string) string {
		return testenv.Program(t, name, "../etcd", "go.etcd.io/etcd/"+pkg+"/v3")
	}
	etcd, etcdctl, etcdutl, veche := program("etcd", "server"), program("etcdctl", "etcdctl"), program("etcdutl", "etcdutl"), testenv.Veche(t)
	n.store = n.Add("node1")
	asEtcd, data, file := filepath.Join(n.dir, "etcd"), n.store.Dir(), filepath.Join(n.dir, "etcd.db")
	n.must(os.Symlink(veche, asEtcd))
	client, peer, metrics := n.store.ClientAddr(), n.store.PeerAddr(), n.store.HTTPAddr()
	ca := testpki.New(t, testpki.KubeadmShape)
	certs := ca.Kubeadm("node1")
	asClient := append(ca.ClientFlags(certs.Healthcheck), "--endpoints=https://"+client)
	member := []string{"--name=node1", "--data-dir=" + data, "--initial-cluster=node1=https://" + peer, "--initial-advertise-peer-urls=https://" + peer}
	n.storeArgs = slices.Concat(member, ca.Flags("", certs.Server), ca.Flags("peer-", certs.Peer), []string{
		"--advertise-client-urls=https://" + client, "--listen-client-urls=https://" + client, "--listen-peer-urls=https://" + peer, "--listen-metrics-urls=http://" + metrics,
		"--feature-gates=InitialCorruptCheck=true", "--snapshot-count=10000", "--watch-progress-notify-interval=5s"})
	n.health, n.api = "http://"+metrics, "https://"+n.addr+"/api/v1/namespaces/default/"

	n.startStore(etcd, false)
	n.apiServer = n.startAPIServer("--etcd-servers=https://"+client, "--etcd-cafile="+ca.File, "--etcd-certfile="+certs.APIServer.Cert, "--etcd-keyfile="+certs.APIServer.Key,
		"--watch-cache-sizes=secrets#0")
	n.await("namespace/default\n", "get", "namespace", "default", "-o", "name")
	first := n.object("POST", kinds[0], `{"metadata": {"name": "start"}}`)
	open := []*json.Decoder{n.watch(kinds[0], first), n.watch(kinds[1], first)}
	var history []string // of the second kind
	change := func(name string) {
		t.Helper()
		for k, kind := range kinds {
			events := n.change(kind, name)
			n.expect(open[k], events)
			if k == 1 {
				history = append(history, events...)
			}
		}
		n.expect(n.watch(kinds[1], first), history)
	}
	change("on-etcd")

	n.move(etcd, asEtcd, func() { n.run(etcdctl, append(asClient, "snapshot", "save", file)...) }, func() {
		n.must(os.Rename(data+"/member", data+"/before-veche"))
		n.run(veche, "restore", file, "--name=node1", "--data-dir="+data, "--keep-members")
	})
	change("on-veche")

	n.move(asEtcd, etcd, func() { n.run(veche, append([]string{"backup", file, "--overwrite", "--format=etcd"}, asClient...)...) }, func() {
		n.store.Wipe()
		n.run(etcdutl, append([]string{"snapshot", "restore", file}, member...)...)
	})
	change("on-etcd-again")
}

func (n *node) must(err error) {
	n.Helper()
	if err != nil {
		n.Fatal(err)
	}
}

// startStore starts a program with the command line of the store, and waits until it serves.
func (n *node) startStore(program string, isVeche bool) {
	n.Helper()
	n.store.Exec(append([]string{program}, n.storeArgs...)...)
	n.Until(program+" is healthy", func() bool {
		res, err := http.Get(n.health + "/health")
		return err == nil && res.Body.Close() == nil && res.StatusCode == http.StatusOK
	})
	res, err := http.Get(n.health + "/metrics")
	n.must(err)
	if text := n.read(res); strings.Contains(text, "\nveche_") != isVeche {
		n.Fatalf("%s is not the program that is expected", program)
	}
}

// move replaces the program of the store while the API server is suspended, and compares all that
// the test has stored.
func (n *node) move(from, to string, save, restore func()) {
	n.Helper()
	contents := func() string {
		var list struct{ Items json.RawMessage }
		n.must(json.Unmarshal([]byte(n.read(n.request("GET", kinds[1], ""))), &list))
		return string(list.Items)
	}
	before, toVeche := contents(), filepath.Dir(to) == n.dir
	n.apiServer.Signal(syscall.SIGSTOP)
	n.store.Kill() // so that no write of the API server is still under way
	n.startStore(from, !toVeche)
	save()
	n.store.Kill()
	restore()
	n.startStore(to, toVeche)
	n.apiServer.Signal(syscall.SIGCONT)
	n.await("ok", "get", "--raw", "/readyz")
	if after := contents(); after != before || !strings.Contains(before, "resourceVersion") {
		n.Fatalf("before the move: %s\nafter it: %s", before, after)
	}
}

// request sends a request about objects in the default namespace.
func (n *node) request(method, path, body string) *http.Response {
	n.Helper()
	ctx, cancel := context.WithTimeout(n.Context(), 5*readyMax) // of a watch
	n.Cleanup(cancel)
	r, err := http.NewRequestWithContext(ctx, method, n.api+path, strings.NewReader(body))
	n.must(err)
	r.Header.Set("Authorization", "Bearer operator")
	r.Header.Set("Content-Type", "application/json")
	res, err := n.client.Do(r)
	n.must(err)
	if res.StatusCode/100 != 2 {
		n.Fatalf("%s %s: %s", method, path, n.read(res))
	}
	return res
}

func (n *node) read(res *http.Response) string {
	n.Helper()
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	n.must(err)
	return string(text)
}

type object struct {
	Metadata struct{ Name, ResourceVersion string }
}

// object writes an object, and returns its resource version.
func (n *node) object(method, path, body string) string {
	n.Helper()
	var o object
	n.must(json.Unmarshal([]byte(n.read(n.request(method, path, body))), &o))
	return o.Metadata.ResourceVersion
}

// change creates two objects, updates one and deletes the other. It returns the events.
func (n *node) change(kind, name string) []string {
	n.Helper()
	body := func(name, version, value string) string {
		return fmt.Sprintf(`{"metadata": {"name": %q, "resourceVersion": %q}, "data": {"value": %q}}`, name, version, value)
	}
	created := n.object("POST", kind, body(name, "", "YQ=="))
	events := []string{"ADDED " + name + " " + created, "ADDED gone " + n.object("POST", kind, body("gone", "", "YQ==")),
		"MODIFIED " + name + " " + n.object("PUT", kind+"/"+name, body(name, created, "Yg=="))}
	n.read(n.request("DELETE", kind+"/gone", ""))
	return append(events, "DELETED gone ") // the answer has no resource version
}

func (n *node) watch(kind, after string) *json.Decoder {
	n.Helper()
	res := n.request("GET", kind+"?watch=true&resourceVersion="+after, "")
	n.Cleanup(func() { res.Body.Close() })
	return json.NewDecoder(res.Body)
}

// expect reads the next events of a watch.
func (n *node) expect(watch *json.Decoder, events []string) {
	n.Helper()
	for _, want := range events {
		var e struct {
			Type   string
			Object object
		}
		err := watch.Decode(&e)
		if e.Type == "DELETED" {
			e.Object.Metadata.ResourceVersion = ""
		}
		if got := e.Type + " " + e.Object.Metadata.Name + " " + e.Object.Metadata.ResourceVersion; err != nil || got != want {
			n.Fatalf("the watch has %q (%v), not %q", got, err, want)
		}
	}
}
