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
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"veche/cluster"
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
	store     *exec.Cmd
	health    string // URL of the store
	apiServer *exec.Cmd
	api       string // URL of the default namespace
	client    *http.Client
}

// Goal: Kubernetes moves from etcd to Veche and back with the same certificates, command line
// and resource versions, and its watches miss nothing. Method: one API server runs throughout, and
// is suspended during each move. Objects change before and after each; watches stay open, and
// others begin at a resource version from before the moves.
func TestKubernetes_MovesFromEtcdAndBack(t *testing.T) {
	n := &node{controlPlane: &controlPlane{t, t.TempDir()}, client: &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}}
	program := func(name, pkg string) string {
		return testenv.Program(t, name, "../etcd", "go.etcd.io/etcd/"+pkg+"/v3")
	}
	etcd, etcdctl, etcdutl, veche := program("etcd", "server"), program("etcdctl", "etcdctl"), program("etcdutl", "etcdutl"), testenv.Veche(t)
	asEtcd, data, file := filepath.Join(n.dir, "etcd"), filepath.Join(n.dir, "data"), filepath.Join(n.dir, "etcd.db")
	n.must(os.Symlink(veche, asEtcd))
	client, peer, metrics, port := n.ports()
	ca := testpki.New(t, testpki.KubeadmShape)
	certs := ca.Kubeadm("node1")
	asClient := append(ca.ClientFlags(certs.Healthcheck), "--endpoints=https://"+client)
	member := []string{"--name=node1", "--data-dir=" + data, "--initial-cluster=node1=https://" + peer, "--initial-advertise-peer-urls=https://" + peer}
	n.storeArgs = slices.Concat(member, ca.Flags("", certs.Server), ca.Flags("peer-", certs.Peer), []string{
		"--advertise-client-urls=https://" + client, "--listen-client-urls=https://" + client, "--listen-peer-urls=https://" + peer, "--listen-metrics-urls=http://" + metrics,
		"--feature-gates=InitialCorruptCheck=true", "--snapshot-count=10000", "--watch-progress-notify-interval=5s"})
	n.health, n.api = "http://"+metrics, "https://127.0.0.1:"+port+"/api/v1/namespaces/default/"

	n.startStore(etcd, false)
	n.prepare(port)
	n.apiServer = n.startAPIServer(port, "--etcd-servers=https://"+client, "--etcd-cafile="+ca.File, "--etcd-certfile="+certs.APIServer.Cert, "--etcd-keyfile="+certs.APIServer.Key,
		"--watch-cache-sizes=secrets#0")
	n.await("namespace/default\n", readyMax, "get", "namespace", "default", "-o", "name")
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
		n.must(os.RemoveAll(data))
		n.run(etcdutl, append([]string{"snapshot", "restore", file}, member...)...)
	})
	change("on-etcd-again")
}

func (n *node) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

// ports returns three addresses and a port that no other test takes.
func (n *node) ports() (client, peer, metrics, api string) {
	held, claims, err := cluster.HoldPorts(4)
	n.must(err)
	for _, l := range held {
		l.Close()
	}
	for _, c := range claims {
		n.t.Cleanup(func() { c.Close() })
	}
	_, api, _ = strings.Cut(held[3].Addr().String(), ":")
	return held[0].Addr().String(), held[1].Addr().String(), held[2].Addr().String(), api
}

// startStore starts a program with the command line of the store, and waits until it serves.
func (n *node) startStore(program string, isVeche bool) {
	n.t.Helper()
	n.store = n.start(program, n.storeArgs...)
	for late := time.After(readyMax); ; {
		if res, err := http.Get(n.health + "/health"); err == nil && res.Body.Close() == nil && res.StatusCode == http.StatusOK {
			break
		}
		select {
		case <-late:
			n.t.Fatalf("%s does not serve", program)
		case <-time.After(lookNext):
		}
	}
	res, err := http.Get(n.health + "/metrics")
	n.must(err)
	if text := n.read(res); strings.Contains(text, "\nveche_") != isVeche {
		n.t.Fatalf("%s is not the program that is expected", program)
	}
}

func (n *node) killStore() {
	n.t.Helper()
	n.must(n.store.Process.Kill())
	_ = n.store.Wait() // it reports the signal
}

// move replaces the program of the store while the API server is suspended, and compares all that
// the test has stored.
func (n *node) move(from, to string, save, restore func()) {
	n.t.Helper()
	contents := func() string {
		var list struct{ Items json.RawMessage }
		n.must(json.Unmarshal([]byte(n.read(n.request("GET", kinds[1], ""))), &list))
		return string(list.Items)
	}
	before, toVeche := contents(), filepath.Dir(to) == n.dir
	n.must(n.apiServer.Process.Signal(syscall.SIGSTOP))
	n.killStore() // so that no write of the API server is still under way
	n.startStore(from, !toVeche)
	save()
	n.killStore()
	restore()
	n.startStore(to, toVeche)
	n.must(n.apiServer.Process.Signal(syscall.SIGCONT))
	n.await("ok", readyMax, "get", "--raw", "/readyz")
	if after := contents(); after != before || !strings.Contains(before, "resourceVersion") {
		n.t.Fatalf("before the move: %s\nafter it: %s", before, after)
	}
}

// request sends a request about objects in the default namespace.
func (n *node) request(method, path, body string) *http.Response {
	n.t.Helper()
	ctx, cancel := context.WithTimeout(n.t.Context(), 5*readyMax) // of a watch
	n.t.Cleanup(cancel)
	r, err := http.NewRequestWithContext(ctx, method, n.api+path, strings.NewReader(body))
	n.must(err)
	r.Header.Set("Authorization", "Bearer operator")
	r.Header.Set("Content-Type", "application/json")
	res, err := n.client.Do(r)
	n.must(err)
	if res.StatusCode/100 != 2 {
		n.t.Fatalf("%s %s: %s", method, path, n.read(res))
	}
	return res
}

func (n *node) read(res *http.Response) string {
	n.t.Helper()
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
	n.t.Helper()
	var o object
	n.must(json.Unmarshal([]byte(n.read(n.request(method, path, body))), &o))
	return o.Metadata.ResourceVersion
}

// change creates two objects, updates one and deletes the other. It returns the events.
func (n *node) change(kind, name string) []string {
	n.t.Helper()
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
	n.t.Helper()
	res := n.request("GET", kind+"?watch=true&resourceVersion="+after, "")
	n.t.Cleanup(func() { res.Body.Close() })
	return json.NewDecoder(res.Body)
}

// expect reads the next events of a watch.
func (n *node) expect(watch *json.Decoder, events []string) {
	n.t.Helper()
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
			n.t.Fatalf("the watch has %q (%v), not %q", got, err, want)
		}
	}
}
