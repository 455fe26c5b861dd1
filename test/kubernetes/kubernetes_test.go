//go:build kubernetes

package kubernetes

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/child"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/sys/secure"
)

const (
	readyMax = 2 * time.Minute // of an API server on two busy cores
	lookMax  = 15 * time.Second
)

// controlPlane is an API server with its controllers, but no node.
type controlPlane struct {
	*testbed.Cluster
	dir  string
	addr string // of the API server
}

// newControlPlane returns one whose store has that many servers. Kubernetes does not run yet.
func newControlPlane(t *testing.T, servers int) *controlPlane {
	p := &controlPlane{testbed.Processes(t, servers), t.TempDir(), testenv.FreeAddr(t)}
	p.prepare()
	return p
}

// Goal: Kubernetes keeps its objects in Veche over TLS, also when the leader dies, and takes the
// StatefulSet of deploy/kubernetes as it is. Method: an API server and controllers of Kubernetes
// on three servers of Veche; the controllers must make all three pods although none is ready,
// and after kill -9 of Veche's leader remove one again.
func TestKubernetes_RunsOnVeche(t *testing.T) {
	p := newControlPlane(t, 0)
	binary := testenv.Veche(t)
	certs := filepath.Join(p.dir, "certs")
	p.run(binary, "certs", "--dir", certs, "n1=127.0.0.1", "n2=127.0.0.1", "n3=127.0.0.1")
	p.run(binary, "certs", "--dir", certs, "--role", "writer", "kubernetes")
	keys := filepath.Join(certs, "kubernetes")
	operator, err := secure.Open(filepath.Join(certs, "admin"), nil)
	if err != nil {
		t.Fatal(err)
	}
	p.Keys = operator
	for _, name := range []string{"n1", "n2", "n3"} {
		p.Add(name).Flags = []string{"--tls", filepath.Join(certs, name)}
	}
	p.Found(p.Members...)

	p.startAPIServer("--etcd-servers=https://"+strings.Join(testbed.ClientAddrs(p.Members...), ",https://"), "--etcd-cafile="+keys+"/ca.crt", "--etcd-certfile="+keys+"/tls.crt", "--etcd-keyfile="+keys+"/tls.key")
	p.start("kube-controller-manager", "--kubeconfig=config", "--leader-elect=false", "--secure-port=0")

	manifest, err := filepath.Abs("../../deploy/kubernetes/veche.yaml")
	if err != nil {
		t.Fatal(err)
	}
	if out, err := p.kubectl("apply", "--validate=strict", "-f", manifest); err != nil {
		t.Fatal(err, out)
	}
	policy := filepath.Join(filepath.Dir(manifest), "network-policy.yaml")
	for _, args := range [][]string{{"create", "namespace", "scheduler"}, {"apply", "--validate=strict", "-f", policy}} {
		if out, err := p.kubectl(args...); err != nil {
			t.Fatal(err, out)
		}
	}
	pods := []string{"get", "pods", "-n", "veche", "-o", "name", "--sort-by", "metadata.name"}
	p.await("pod/veche-0\npod/veche-1\npod/veche-2\n", pods...)

	p.setEnvAndApply(manifest)

	p.Leader().Kill()
	if out, err := p.kubectl("scale", "-n", "veche", "statefulset/veche", "--replicas", "2"); err != nil {
		t.Fatal(err, out)
	}
	p.await("pod/veche-0\npod/veche-1\n", pods...)
}

// setEnvAndApply runs the kubectl set env of the manual, and applies the manifest again. The
// servers must then have VECHE_JOIN and no list of founders, since they refuse both together.
func (p *controlPlane) setEnvAndApply(manifest string) {
	p.Helper()
	block := testenv.CodeBlocks(p, "../../docs/operate/operations.md#run-on-kubernetes", "sh", 2)[1]
	command := strings.TrimPrefix(block, "kubectl ")
	command, _, _ = strings.Cut(strings.ReplaceAll(command, "\\\n", ""), "\n")
	for _, args := range [][]string{strings.Fields(command), {"apply", "-f", manifest}} {
		if out, err := p.kubectl(args...); err != nil {
			p.Fatal(args, err, out)
		}
	}
	out, err := p.kubectl("-n", "veche", "set", "env", "statefulset/veche", "--list")
	if err != nil || !strings.Contains(out, "\nVECHE_INITIAL_CLUSTER=\n") || !strings.Contains(out, "\nVECHE_JOIN=veche-0.") {
		p.Errorf("after set env and apply, the variables are %s: %v", out, err)
	}
	p.await("kubernetes.io/hostname", "get", "-n", "veche", "pod/veche-0", "-o",
		"jsonpath={.spec.affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution[0].topologyKey}")
}

// startAPIServer starts an API server with the flags of its store, and waits until it is ready.
// It checks rights, and admits a pod only if its service account exists. Its certificate is in apiserver.crt.
func (p *controlPlane) startAPIServer(store ...string) *child.Process {
	p.Helper()
	_, port, _ := strings.Cut(p.addr, ":")
	cmd := p.start("kube-apiserver", append(store, "--bind-address=127.0.0.1", "--secure-port="+port, "--advertise-address=192.0.2.1", "--cert-dir="+p.dir,
		"--service-cluster-ip-range=10.98.0.0/24", "--service-account-issuer=https://kubernetes", "--service-account-key-file=sa.pub", "--service-account-signing-key-file=sa.key",
		"--token-auth-file=tokens.csv", "--authorization-mode=RBAC")...)
	p.await("ok", "get", "--raw", "/readyz")
	return cmd
}

// prepare writes the files that the programs need.
func (p *controlPlane) prepare() {
	p.Helper()
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		p.Fatal(err)
	}
	public, err := x509.MarshalPKIXPublicKey(key.Public())
	if err != nil {
		p.Fatal(err)
	}
	for name, text := range map[string][]byte{
		"sa.key":     pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)}),
		"sa.pub":     pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: public}),
		"tokens.csv": []byte("operator,operator,1,system:masters\n"),
		"config": []byte(`{"apiVersion": "v1", "kind": "Config", "current-context": "test",
"clusters": [{"name": "test", "cluster": {"server": "https://` + p.addr + `", "insecure-skip-tls-verify": true}}],
"users": [{"name": "test", "user": {"token": "operator"}}],
"contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]}`),
	} {
		if err := os.WriteFile(filepath.Join(p.dir, name), text, 0o600); err != nil {
			p.Fatal(err)
		}
	}
}

// run runs a program to its end.
func (p *controlPlane) run(program string, args ...string) {
	p.Helper()
	if out, err := exec.Command(program, args...).CombinedOutput(); err != nil {
		p.Fatalf("%s %s: %v\n%s", program, strings.Join(args, " "), err, out)
	}
}

// start runs a program until the test ends.
func (p *controlPlane) start(program string, args ...string) *child.Process {
	p.Helper()
	cmd := exec.Command(program, args...)
	cmd.Dir = p.dir
	return p.Spawn(cmd)
}

func (p *controlPlane) kubectl(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(p.Context(), lookMax)
	defer cancel()
	cmd := exec.CommandContext(ctx, "kubectl", append([]string{"--kubeconfig", "config", "--cache-dir", "cache"}, args...)...)
	cmd.Dir = p.dir
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// await repeats a question until it has the answer.
func (p *controlPlane) await(answer string, question ...string) {
	p.Helper()
	p.Await(func(context.Context) error {
		if out, err := p.kubectl(question...); err != nil || out != answer {
			return fmt.Errorf("kubectl %s answers %q (%v), not %q", strings.Join(question, " "), out, err, answer)
		}
		return nil
	})
}
