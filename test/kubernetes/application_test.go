//go:build kubernetes

package kubernetes

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"veche/internal/dev/testenv"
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
	p := newControlPlane(t, 1)
	p.startAPIServer("--etcd-servers=http://" + p.Members[0].ClientAddr())
	p.start("kube-controller-manager", "--kubeconfig=config", "--leader-elect=false", "--secure-port=0")

	p.applyApplication()
	p.await("xxx", "-n", "scheduler", "get", "pods", "-o", `jsonpath={range .items[*]}x{end}`)
	pods := strings.Fields(p.must("get", "pods", "-o", "name"))
	p.checkSettings(pods[0])

	for i, pod := range pods {
		p.must("patch", pod, "--subresource=status", "--type=merge", "-p",
			fmt.Sprintf(`{"status": {"phase": "Running", "podIP": "192.0.2.1%d", "podIPs": [{"ip": "192.0.2.1%[1]d"}]}}`, i))
	}
	listed := func(i int, want string) {
		t.Helper()
		p.await(want, "-n", "scheduler", "get", "endpointslices", "-l", "kubernetes.io/service-name=scheduler-peers", "-o",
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
	p.Helper()
	manifest, err := os.ReadFile(applicationManifest)
	testenv.Check(p, err)
	testenv.Check(p, os.WriteFile(filepath.Join(p.dir, "application.yaml"), manifest, 0o600))
	commands := testenv.CodeBlocks(p, filepath.Join(filepath.Dir(applicationManifest), "README.md"), "sh", 3)[2]
	p.run("sh", "-ec", `cd "$0"; PATH="$1:$PATH"; export KUBECONFIG=config KUBECACHEDIR=cache`+"\n"+commands, p.dir, filepath.Dir(testenv.Veche(p)))
	p.must("apply", "--validate=strict", "-f", "application.yaml")
}

// checkSettings compares the flags of a pod with the objects that they refer to, and has the real program take them.
func (p *controlPlane) checkSettings(pod string) {
	p.Helper()
	get := func(object, path string) string { return p.must("get", object, "-o", "jsonpath="+path) }
	var args []string
	testenv.Check(p, json.Unmarshal([]byte(get(pod, "{.spec.containers[0].args}")), &args))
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
			p.Errorf("%s: got %s, want %s", what, c.got, c.want)
		}
	}
	if delay, err := time.ParseDuration(flags["--dns-delay"]); err != nil || delay <= dnsCacheMax {
		p.Errorf("--dns-delay is %v, but an answer may be cached for %v: %v", delay, dnsCacheMax, err)
	}
	p.runCandidate(args, flags)
}

// runCandidate starts the real program with the arguments of a pod. Only the secret's directory, the DNS
// server and the peer port's address are the test's. The program must ask for the Service's name, and
// answer the probe with 503, since it gets no answer.
func (p *controlPlane) runCandidate(args []string, flags map[string]string) {
	p.Helper()
	dns, err := net.ListenPacket("udp", "127.0.0.1:0")
	testenv.Check(p, err)
	defer dns.Close()
	peer, name := testenv.FreeAddr(p), strings.TrimPrefix(flags["--peers"], "dns:")
	args = slices.Clone(args)
	args[slices.Index(args, "--peers="+flags["--peers"])] = "--peers=dns://" + dns.LocalAddr().String() + "/" + name
	args[slices.Index(args, "--secret-file="+flags["--secret-file"])] = "--secret-file=" + filepath.Base(flags["--secret-file"])
	args[len(args)-1] = "true" // the application
	cmd := p.start("env", slices.Concat([]string{"TMPDIR=" + p.dir, testenv.Veche(p)}, args[:2], []string{"--listen-peer=" + peer, "--advertise-peer=" + peer}, args[2:])...)
	defer func() {
		cmd.Signal(syscall.SIGTERM)
		cmd.Exit()
	}()

	query := make([]byte, 512)
	testenv.Check(p, dns.SetReadDeadline(time.Now().Add(readyMax)))
	_, _, err = dns.ReadFrom(query)
	testenv.Check(p, err)
	if want := "\x0fscheduler-peers\x09scheduler\x03svc\x07cluster\x05local\x00"; !strings.Contains(string(query), want) {
		p.Errorf("the query is %.80q, and lacks %q", query, want)
	}
	answer, err := (&http.Client{Timeout: readyMax}).Get("http://" + peer + "/readyz")
	testenv.Check(p, err)
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusServiceUnavailable {
		p.Errorf("the probe gets %s", answer.Status)
	}
}

// must runs kubectl in the application's namespace, and returns its output.
func (p *controlPlane) must(args ...string) string {
	p.Helper()
	out, err := p.kubectl(append([]string{"-n", "scheduler"}, args...)...)
	if err != nil {
		p.Fatalf("kubectl %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return out
}
