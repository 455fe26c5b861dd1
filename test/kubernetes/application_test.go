//go:build kubernetes

package kubernetes

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"veche/cluster"
	"veche/internal/testenv"
)

const (
	applicationManifest = "../../deploy/kubernetes/application.yaml"
	// dnsCacheMax is for how long the usual settings of CoreDNS and NodeLocal DNSCache keep an answer.
	dnsCacheMax = 30 * time.Second
)

// Goal: Kubernetes takes the application of deploy/kubernetes, its flags agree with its Service, and that
// lists pods that are unready or terminating. Method: an API server and controllers run the README's commands.
// The test plays the kubelet, and reads the EndpointSlices from which DNS answers.
func TestApplication_IsListedWhileItRuns(t *testing.T) {
	p := &controlPlane{t, t.TempDir()}
	c, err := cluster.New(cluster.Options{Nodes: 1, Founders: 1, Program: testenv.Veche(t)})
	testenv.Check(t, err)
	t.Cleanup(c.Close)
	testenv.Check(t, c.StartAll())
	held, claims, err := cluster.HoldPorts(1)
	testenv.Check(t, err)
	defer claims[0].Close()
	_, port, _ := strings.Cut(held[0].Addr().String(), ":")
	held[0].Close()
	p.prepare(port)
	p.startAPIServer(port, "--etcd-servers=http://"+c.Endpoints()[0])
	p.start("kube-controller-manager", "--kubeconfig=config", "--leader-elect=false", "--secure-port=0")

	p.applyApplication()
	p.await("xxx", readyMax, "-n", "scheduler", "get", "pods", "-o", `jsonpath={range .items[*]}x{end}`)
	pods := strings.Fields(p.must("get", "pods", "-o", "name"))
	p.checkSettings(pods[0])

	for i, pod := range pods {
		p.must("patch", pod, "--subresource=status", "--type=merge", "-p",
			fmt.Sprintf(`{"status": {"phase": "Running", "podIP": "192.0.2.1%d", "podIPs": [{"ip": "192.0.2.1%[1]d"}]}}`, i))
	}
	listed := func(i int, want string) {
		t.Helper()
		p.await(want, readyMax, "-n", "scheduler", "get", "endpointslices", "-l", "kubernetes.io/service-name=scheduler-peers", "-o",
			fmt.Sprintf(`jsonpath={.items[*].endpoints[?(@.addresses[0]=="192.0.2.1%d")].conditions}`, i))
	}
	for i := range pods {
		listed(i, `{"ready":true,"serving":false,"terminating":false}`)
	}
	// A pod without a node is deleted at once, unless a finalizer holds it.
	p.must("patch", pods[0], "--type=merge", "-p", `{"metadata": {"finalizers": ["example.com/running"]}}`)
	p.must("delete", pods[0], "--wait=false")
	listed(0, `{"ready":true,"serving":false,"terminating":true}`)
}

// applyApplication runs the README's commands.
func (p *controlPlane) applyApplication() {
	p.t.Helper()
	manifest, err := os.ReadFile(applicationManifest)
	testenv.Check(p.t, err)
	testenv.Check(p.t, os.WriteFile(filepath.Join(p.dir, "application.yaml"), manifest, 0o600))
	commands := testenv.CodeBlocks(p.t, filepath.Join(filepath.Dir(applicationManifest), "README.md"), "sh", 3)[2]
	p.run("sh", "-ec", `cd "$0"; PATH="$1:$PATH"; export KUBECONFIG=config KUBECACHEDIR=cache`+"\n"+commands, p.dir, filepath.Dir(testenv.Veche(p.t)))
	p.must("apply", "--validate=strict", "-f", "application.yaml")
}

// checkSettings compares the flags of a pod with the objects that they refer to.
func (p *controlPlane) checkSettings(pod string) {
	p.t.Helper()
	get := func(object, path string) string { return p.must("get", object, "-o", "jsonpath="+path) }
	var args []string
	testenv.Check(p.t, json.Unmarshal([]byte(get(pod, "{.spec.containers[0].args}")), &args))
	flags := map[string]string{}
	for _, arg := range args[:slices.Index(args, "--")] {
		name, value, _ := strings.Cut(arg, "=")
		flags[name] = value
	}
	const service, deployment = "service/scheduler-peers", "deployment/scheduler"
	port, key := get(service, "{.spec.ports[0].port}"), get(pod, `{.spec.volumes[?(@.name=="secret")].secret.items[0].key}`)
	secret := "secret/" + get(pod, `{.spec.volumes[?(@.name=="secret")].secret.secretName}`)
	for what, c := range map[string]struct{ got, want string }{
		"the Service":    {get(service, "{.spec.clusterIP} {.spec.publishNotReadyAddresses}"), "None true"},
		"its selector":   {get(service, "{.spec.selector}"), get(deployment, "{.spec.selector.matchLabels}")},
		"--peers":        {flags["--peers"], "dns:" + get(service, "{.metadata.name}.{.metadata.namespace}") + ".svc.cluster.local.:" + port},
		"--expect":       {flags["--expect"], get(deployment, "{.spec.replicas}")},
		"--secret-file":  {flags["--secret-file"], get(pod, `{.spec.containers[0].volumeMounts[?(@.name=="secret")].mountPath}/{.spec.volumes[?(@.name=="secret")].secret.items[0].path}`)},
		"the Secret":     {get(secret, "{.data}")[:len(key)+3], `{"` + key + `"`},
		"the pod's port": {get(pod, `{.spec.containers[0].ports[?(@.name=="peer")].containerPort}`), port},
		"the probe":      {get(pod, "{.spec.containers[0].readinessProbe.httpGet}"), `{"path":"/readyz","port":"peer","scheme":"HTTP"}`},
		"an update":      {get(deployment, "{.spec.strategy.rollingUpdate}"), `{"maxSurge":1,"maxUnavailable":0}`},
		"the budget":     {get("pdb/scheduler", "{.spec.maxUnavailable} {.spec.selector}"), "1 " + get(deployment, "{.spec.selector}")},
		"/tmp":           {get(pod, `{.spec.containers[0].volumeMounts[?(@.name=="tmp")].mountPath} {.spec.volumes[?(@.name=="tmp")].emptyDir}`), "/tmp {}"},
	} {
		if c.got != c.want {
			p.t.Errorf("%s: got %s, want %s", what, c.got, c.want)
		}
	}
	if delay, err := time.ParseDuration(flags["--dns-delay"]); err != nil || delay <= dnsCacheMax {
		p.t.Errorf("--dns-delay is %v, but an answer may be cached for %v: %v", delay, dnsCacheMax, err)
	}
}

// must runs kubectl in the application's namespace, and returns its output.
func (p *controlPlane) must(args ...string) string {
	p.t.Helper()
	out, err := p.kubectl(append([]string{"-n", "scheduler"}, args...)...)
	if err != nil {
		p.t.Fatalf("kubectl %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return out
}
