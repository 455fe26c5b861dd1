//go:build kubernetes && linux

package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"

	"veche/internal/daemon/platform"
	"veche/internal/dev/kubelet"
	"veche/internal/dev/testenv"
	"veche/internal/elect/kube"
	"veche/internal/rules/founding/roster"
)

// A clientTrial runs package kube with the account of a pod. The Lease is named 123, which YAML would take for a number.
type clientTrial struct {
	*controlPlane
	client  *kube.Client
	account string // its directory
	serial  uint64 // of the latest roster
}

// Goal: all that package kube and the bed's API server assume is true of Kubernetes. Method: a Deployment
// begins with nothing, and gets only the YAML of the errors. Then kubectl does to its Lease and pods what operators do.
func TestClient_AgreesWithKubernetes(t *testing.T) {
	c := &clientTrial{controlPlane: newControlPlane(t, 1), account: t.TempDir()}
	c.startAPIServer("--etcd-servers=http://" + c.Members[0].ClientAddr())
	c.do("create", "serviceaccount", "default")
	c.give("apply", `kind: Node
apiVersion: v1
metadata: {name: machine}`)
	for _, kind := range []string{"Deployment", "StatefulSet", "DaemonSet"} {
		c.give("apply", fmt.Sprintf(`kind: %s
apiVersion: apps/v1
metadata: {name: %s}
spec:
  selector: {matchLabels: {kind: %[2]s}}
  template:
    metadata: {labels: {app: shop, kind: %[2]s}}
    spec:
      automountServiceAccountToken: false
      nodeName: machine
      tolerations: [{operator: Exists}]
      containers: [{name: app, image: app}]`, kind, strings.ToLower(kind)))
	}
	c.start("kube-controller-manager", "--kubeconfig=config", "--leader-elect=false", "--secure-port=0", "--controllers=deployment,replicaset,statefulset,daemonset")
	manifest := c.mendLacks()
	c.compareVersions(manifest)
	c.restoreCopies(manifest)
	c.followAPod()
	c.listPages()
	c.listOtherWorkloads()
}

// Goal: an account whose Role names one Lease can create it, and a creation never overwrites it. Method: the account
// gets only the YAML of the error. Then several clients read a missing Lease at once, and a late creation arrives.
func TestClient_CreatesItsLease(t *testing.T) {
	c := &clientTrial{controlPlane: newControlPlane(t, 1), account: t.TempDir()}
	c.startAPIServer("--etcd-servers=http://" + c.Members[0].ClientAddr())
	c.do("create", "serviceaccount", "default")
	c.do("run", "voter", "--image=app")
	c.enter("voter")
	c.give("apply", c.mend(c.client.Read(c.Context())))
	c.Await(func(ctx context.Context) error {
		_, err := c.client.Read(ctx)
		return err
	})
	first := c.read()
	c.do("delete", "lease/123")

	versions := make([]string, 8)
	var reads sync.WaitGroup
	for i := range versions {
		reads.Go(func() {
			if l, err := c.client.Read(c.Context()); err != nil || !l.Roster.Blank() {
				c.Errorf("a read of the missing Lease returns %+v, %v", l, err)
			} else {
				versions[i] = l.Version()
			}
		})
	}
	reads.Wait()
	if len(slices.Compact(versions)) != 1 || versions[0] == first.Version() {
		c.Errorf("the clients have read the versions %q after %s, want one new one", versions, first.Version())
	}

	c.write()
	written := c.read()
	authority, err := os.ReadFile(filepath.Join(c.account, "ca.crt"))
	testenv.Check(c, err)
	api := kubelet.NewAPI(c.addr, strings.TrimSpace(c.do("create", "token", "default")), authority)
	for _, q := range []struct{ method, path, name, want string }{
		{http.MethodPut, "/123", "123", "422"},
		{http.MethodPut, "/other", "other", "403"},
		{http.MethodPost, "", "other", "403"},
	} {
		err := api.Do(c.Context(), q.method, "/apis/coordination.k8s.io/v1/namespaces/default/leases"+q.path,
			map[string]any{"metadata": map[string]any{"name": q.name}}, nil)
		if err == nil || !strings.Contains(err.Error(), ": "+q.want+" ") {
			c.Errorf("a %s of the Lease %s returns %v, want %s", q.method, q.name, err, q.want)
		}
	}
	if now := c.read(); now.Version() != written.Version() {
		c.Errorf("a creation has overwritten the Lease with %+v", now)
	}
}

// mendLacks applies the YAML of each error, and returns that of the Lease.
func (c *clientTrial) mendLacks() string {
	old := c.awaitPod("kind=deployment")
	c.do("rollout", "pause", "deployment/deployment") // so that both patches make one deploy
	c.do("patch", "deployment/deployment", "-p", c.mend(c.open()))
	c.mount()
	c.mend(c.open())
	c.enter(old)
	c.give("apply", c.mend(c.client.Self(c.Context())))
	c.Until("the rights apply", func() bool { return strings.Contains(c.mend(c.client.Self(c.Context())), "labels") })
	c.do("patch", "deployment/deployment", "-p", c.mend(c.client.Self(c.Context())))
	c.do("rollout", "resume", "deployment/deployment")
	c.enter(c.awaitPod("veche/lease=123"))
	c.await("/var/run/secrets/kubernetes.io/serviceaccount", "get", "pod", c.client.Pod.Name, "-o=jsonpath={..mountPath}")
	own, pods := c.self(), c.list()
	if len(pods) != 2 || pods[1] != own || pods[0].Name != old || pods[0].Marked || pods[0].Template == own.Template {
		c.Fatalf("the pod %+v sees %+v, want itself and %s", own, pods, old)
	}
	const manifest = `&lease {apiVersion: coordination.k8s.io/v1, kind: Lease, metadata: {name: '123', labels: {veche/lease: '123'}}}`
	c.give("apply", manifest)
	return manifest
}

// compareVersions checks that a stale write fails, and that a good one changes only the roster and the spec.
func (c *clientTrial) compareVersions(manifest string) {
	mustConflict := func(stale *kube.Lease) {
		c.Helper()
		if err := c.client.Write(c.Context(), stale, c.roster()); !errors.Is(err, kube.ErrConflict) {
			c.Errorf("a stale write returns %v", err)
		}
	}
	c.do("patch", "lease/123", "-p", `{"metadata": {"annotations": {"a": "b"}}, "spec": {"holderIdentity": "c"}}`)
	stale := c.read()
	c.write()
	mustConflict(stale)
	c.await("123bh", "get", "lease/123", "-o=jsonpath={.metadata.labels.*}{.metadata.annotations.a}{.spec.holderIdentity}")
	stale = c.read()
	c.do("delete", "lease/123")
	mustConflict(stale)
	c.give("apply", manifest)
	mustConflict(stale)
}

// restoreCopies checks which changes of the Lease blank its roster.
func (c *clientTrial) restoreCopies(manifest string) {
	save := func(flags ...string) string {
		lines := strings.Split(c.do(append([]string{"get", "lease/123", "-o=yaml"}, flags...)...), "\n")
		return strings.Join(slices.DeleteFunc(lines, func(l string) bool {
			return strings.HasPrefix(l, "  resourceVersion:") || strings.HasPrefix(l, "  uid:")
		}), "\n")
	}
	// If the last configuration stayed, kubectl's first apply on the server would remove the roster.
	const unmanaged = "metadata: {managedFields: [{}], annotations: {kubectl.kubernetes.io/last-applied-configuration: null}}"
	c.write()
	old, managed := save(), save("--show-managed-fields")
	for _, change := range []struct {
		name     string
		do       func()
		blank    bool
		revision int64
	}{
		{"a label", func() { c.do("label", "lease/123", "team=a") }, false, 50},
		{"the manifest, applied", func() { c.give("apply", manifest) }, false, 50},
		{"the manifest, applied by the server", func() { c.give("apply --server-side", manifest) }, false, 50},
		{"a present copy, applied by the server", func() { c.give("apply --server-side", save()) }, false, 50},
		{"a present copy, replaced", func() { c.give("replace", save()) }, false, 50},
		{"the manifest, replaced", func() { c.give("replace", manifest) }, true, 0},
		{"an old copy, replaced", func() { c.give("replace", old) }, true, 50},
		{"an old copy with its managers, replaced", func() { c.give("replace", managed) }, true, 50},
		{"an old copy, applied", func() { c.give("apply", old) }, true, 50},
		{"an old copy, applied by the server", func() { c.give("apply --server-side --force-conflicts", old) }, true, 50},
		{"a backup", func() { c.give("replace --force", managed) }, true, 50},
		{"no managers", func() { c.do("patch", "lease/123", "--type=merge", "-p", unmanaged) }, false, 50},
		{"the first managers", func() { c.give("apply --server-side", manifest) }, false, 50},
	} {
		c.write()
		change.do()
		if l := c.read(); l.Roster.Blank() != change.blank || l.Revision != change.revision {
			c.Errorf("after %s, the roster is %+v at %d:\n%s", change.name, l.Roster, l.Revision, save("--show-managed-fields"))
		}
	}
}

// followAPod leads the pod of a voter, which has no label, through its life.
func (c *clientTrial) followAPod() {
	const manifest = "kind: Pod\napiVersion: v1\nmetadata: {name: voter}\nspec: {nodeName: machine, containers: [{name: app, image: app}]}"
	id := roster.InstanceID{Name: "voter", UID: c.give("create -o=jsonpath={.metadata.uid}", manifest)}
	mustSee := func(want ...roster.Pod) {
		c.Helper()
		if got := slices.DeleteFunc(c.list(id), func(p roster.Pod) bool { return p.Name != id.Name }); !slices.Equal(got, want) {
			c.Errorf("the voter's pod is %+v, want %+v", got, want)
		}
	}
	want := roster.Pod{InstanceID: id, Machine: "machine", Marked: true}
	mustSee(want)
	c.do("patch", "pod/voter", "--subresource=status", "-p", "status: {phase: Running, podIP: '2001:db8::7', podIPs: [{ip: '2001:db8::7'}, {ip: 192.0.2.7}]}")
	c.do("delete", "pod/voter", "--wait=false")
	want.Addr, want.Leaving = "192.0.2.7:7000", true
	mustSee(want)
	c.do("patch", "pod/voter", "--subresource=status", "-p", "status: {phase: Failed}")
	want.Ended = true
	mustSee(want)
	c.do("delete", "pod/voter", "--force")
	mustSee()
	c.give("create", manifest)
	mustSee()
}

// listPages adds more than a page of pods to an earlier ReplicaSet. Those at the end each show a steward in another way.
func (c *clientTrial) listPages() {
	const plain = "containers: [{name: app, image: app}]"
	var manifest strings.Builder
	add := func(name, labels, spec string) {
		fmt.Fprintf(&manifest, `---
kind: Pod
apiVersion: v1
metadata:
  name: %s
  labels: {app: shop, pod-template-hash: old, %s}
  ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: deployment-old, uid: old, controller: true}]
spec: {%s}
`, name, labels, spec)
	}
	for k := range 100 {
		if add(fmt.Sprint("plain-", k), "", plain); k%20 == 0 { // each run of kubectl has a limit of time
			c.give("create --validate=false", manifest.String())
			manifest.Reset()
		}
	}
	add("steward-label", "veche/lease: other", plain)
	add("steward-port", "", "containers: [{name: app, image: app, ports: [{containerPort: 7000}]}]")
	add("steward-env", "", "containers: [{name: app, image: app, env: [{name: PEERS, value: 'dns:app:7000'}]}]")
	add("steward-sidecar", "", plain+", initContainers: [{name: veche, image: app, command: [sh, -c, 'veche elect --peers dns:app:7000 job']}]")
	c.give("create --validate=false", manifest.String())
	pods := slices.DeleteFunc(c.list(), func(p roster.Pod) bool { return p.Template != "old/old" })
	if len(pods) != 104 || slices.ContainsFunc(pods, func(p roster.Pod) bool { return (p.Marked || p.Hinted) != strings.HasPrefix(p.Name, "steward") }) {
		c.Errorf("the list has %d pods: %+v", len(pods), pods)
	}
}

// listOtherWorkloads checks that the pods of other controllers find their own workload without the label, and mends a bare pod.
func (c *clientTrial) listOtherWorkloads() {
	for _, kind := range []string{"statefulset", "daemonset"} {
		c.enter(c.awaitPod("kind=" + kind))
		c.do("label", "pod", c.client.Pod.Name, "veche/lease=123")
		own := c.self()
		c.do("label", "pod", own.Name, "veche/lease-")
		if pods := c.list(); len(pods) != 2 || pods[0].InstanceID != own.InstanceID || own.Template == "" {
			c.Errorf("the pod %+v sees %+v, want itself and the one with the label", own, pods)
		}
	}
	c.enter("voter")
	c.do("patch", "pod/voter", "-p", c.mend(c.client.Self(c.Context())))
	c.self()
}

// do runs kubectl, which must succeed.
func (c *clientTrial) do(args ...string) string {
	c.Helper()
	out, err := c.kubectl(args...)
	if err != nil {
		c.Fatalf("kubectl %q: %v\n%s", args, err, out)
	}
	return out
}

// give runs a command of kubectl on a manifest.
func (c *clientTrial) give(command, manifest string) string {
	c.Helper()
	file := filepath.Join(c.dir, "given.yaml")
	testenv.Check(c, os.WriteFile(file, []byte(manifest), 0o600))
	return c.do(append(strings.Fields(command), "-f", file)...)
}

func (c *clientTrial) awaitPod(selector string) (name string) {
	c.Helper()
	c.Until("a pod has "+selector, func() bool {
		name = c.do("get", "pods", "-l", selector, "-o=jsonpath={.items[*].metadata.name}")
		return name != ""
	})
	return name
}

// mount writes the files of the account, as a kubelet does.
func (c *clientTrial) mount(flags ...string) {
	authority, err := os.ReadFile(filepath.Join(c.dir, "apiserver.crt"))
	testenv.Check(c, err)
	token := c.do(append([]string{"create", "token", "default"}, flags...)...)
	for name, text := range map[string]string{"token": token, "ca.crt": string(authority), "namespace": "default"} {
		testenv.Check(c, os.WriteFile(filepath.Join(c.account, name), []byte(text), 0o600))
	}
}

func (c *clientTrial) open() (*kube.Client, error) {
	host, port, err := net.SplitHostPort(c.addr)
	testenv.Check(c, err)
	return kube.Open(&platform.Platform{Account: &platform.Account{Host: host, Port: port, Dir: c.account}}, "123", 7000)
}

// enter replaces the client by one in a pod.
func (c *clientTrial) enter(pod string) {
	c.mount("--bound-object-kind=Pod", "--bound-object-name="+pod)
	client, err := c.open()
	testenv.Check(c, err)
	c.client = client
	c.Cleanup(client.Close)
}

// mend returns the YAML of an error, which must be a Lack.
func (c *clientTrial) mend(_ any, err error) string {
	c.Helper()
	lack, ok := errors.AsType[*kube.Lack](err)
	if !ok {
		c.Fatalf("the error is %v, want a Lack", err)
	}
	return lack.YAML
}

func (c *clientTrial) self() roster.Pod {
	c.Helper()
	own, err := c.client.Self(c.Context())
	testenv.Check(c, err)
	return own
}

func (c *clientTrial) list(voters ...roster.InstanceID) []roster.Pod {
	c.Helper()
	pods, err := c.client.Pods(c.Context(), voters)
	testenv.Check(c, err)
	return pods
}

func (c *clientTrial) read() *kube.Lease {
	c.Helper()
	l, err := c.client.Read(c.Context())
	testenv.Check(c, err)
	return l
}

func (c *clientTrial) roster() roster.Roster {
	c.serial++
	voters := []roster.Voter{{ID: 7, Instance: c.client.Pod}}
	return roster.Roster{Epoch: 7, Serial: c.serial, Voters: voters, TTL: 2, Revision: 50, Timeout: 20_000, Holder: "h"}
}

// write writes a new roster, and reads it back.
func (c *clientTrial) write() {
	c.Helper()
	r := c.roster()
	testenv.Check(c, c.client.Write(c.Context(), c.read(), r))
	if got := c.read().Roster; !reflect.DeepEqual(got, r) {
		c.Fatalf("the roster is %+v, want %+v", got, r)
	}
}
