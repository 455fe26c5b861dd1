//go:build kubernetes

package kubernetes

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"veche/cluster"
	"veche/internal/daemon/cli/view"
	"veche/internal/dev/testenv"
	"veche/secure"
)

const (
	readyMax = 2 * time.Minute // of an API server on two busy cores
	lookMax  = 15 * time.Second
	lookNext = 100 * time.Millisecond
)

// controlPlane is an API server with its controllers, but no node.
type controlPlane struct {
	t   *testing.T
	dir string
}

// Goal: Kubernetes keeps its objects in Veche over TLS, also when the leader dies, and takes the
// StatefulSet of deploy/kubernetes as it is. Method: an API server and controllers of Kubernetes
// on three servers of Veche; the controllers must make all three pods although none is ready,
// and after kill -9 of Veche's leader remove one again.
func TestKubernetes_RunsOnVeche(t *testing.T) {
	p := &controlPlane{t, t.TempDir()}
	binary := testenv.Veche(t)
	certs := filepath.Join(p.dir, "certs")
	p.run(binary, "certs", "--dir", certs, "n1=127.0.0.1", "n2=127.0.0.1", "n3=127.0.0.1")
	p.run(binary, "certs", "--dir", certs, "--role", "writer", "kubernetes")
	keys := filepath.Join(certs, "kubernetes")
	operator, err := secure.Open(filepath.Join(certs, "admin"), nil)
	if err != nil {
		t.Fatal(err)
	}
	ctx := secure.NewContext(t.Context(), operator)
	c, err := cluster.New(cluster.Options{Nodes: 3, Founders: 3, Program: binary})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for _, n := range c.Nodes {
		n.Args = []string{"--tls", filepath.Join(certs, n.Name)}
	}
	if err := c.StartAll(); err != nil {
		t.Fatal(err)
	}
	if _, err = c.Await(ctx, "all three follow", view.AllFollow); err != nil {
		t.Fatal(err)
	}

	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	port := fmt.Sprint(l.Addr().(*net.TCPAddr).Port)
	l.Close()
	p.prepare(port)
	p.startAPIServer(port, "--etcd-servers=https://"+strings.Join(c.Endpoints(), ",https://"), "--etcd-cafile="+keys+"/ca.crt", "--etcd-certfile="+keys+"/tls.crt", "--etcd-keyfile="+keys+"/tls.key")
	p.start("kube-controller-manager", "--kubeconfig=config", "--leader-elect=false", "--secure-port=0")

	manifest, err := filepath.Abs("../../deploy/kubernetes/veche.yaml")
	if err != nil {
		t.Fatal(err)
	}
	if out, err := p.kubectl("apply", "--validate=strict", "-f", manifest); err != nil {
		t.Fatal(err, out)
	}
	pods := []string{"get", "pods", "-n", "veche", "-o", "name", "--sort-by", "metadata.name"}
	p.await("pod/veche-0\npod/veche-1\npod/veche-2\n", readyMax, pods...)

	p.setEnvAndApply(manifest)

	leader, _, err := c.AwaitLeader(ctx)
	if err != nil {
		t.Fatal(err)
	}
	c.Kill(leader)
	if out, err := p.kubectl("scale", "-n", "veche", "statefulset/veche", "--replicas", "2"); err != nil {
		t.Fatal(err, out)
	}
	p.await("pod/veche-0\npod/veche-1\n", readyMax, pods...)
}

// setEnvAndApply runs the kubectl set env of the manifest's README, and applies the manifest again. The
// servers must then have VECHE_JOIN and no list of founders, since they refuse both together.
func (p *controlPlane) setEnvAndApply(manifest string) {
	p.t.Helper()
	readme, err := os.ReadFile(filepath.Join(filepath.Dir(manifest), "README.md"))
	if err != nil {
		p.t.Fatal(err)
	}
	_, command, _ := strings.Cut(string(readme), "```sh\nkubectl ")
	command, _, _ = strings.Cut(strings.ReplaceAll(command, "\\\n", ""), "\n")
	for _, args := range [][]string{strings.Fields(command), {"apply", "-f", manifest}} {
		if out, err := p.kubectl(args...); err != nil {
			p.t.Fatal(args, err, out)
		}
	}
	out, err := p.kubectl("-n", "veche", "set", "env", "statefulset/veche", "--list")
	if err != nil || !strings.Contains(out, "\nVECHE_INITIAL_CLUSTER=\n") || !strings.Contains(out, "\nVECHE_JOIN=veche-0.") {
		p.t.Errorf("after set env and apply, the variables are %s: %v", out, err)
	}
	p.await("kubernetes.io/hostname", readyMax, "get", "-n", "veche", "pod/veche-0", "-o",
		"jsonpath={.spec.affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution[0].topologyKey}")
}

// startAPIServer starts an API server with the flags of its store, and waits until it is ready.
func (p *controlPlane) startAPIServer(port string, store ...string) *exec.Cmd {
	p.t.Helper()
	cmd := p.start("kube-apiserver", append(store, "--bind-address=127.0.0.1", "--secure-port="+port, "--advertise-address=192.0.2.1", "--cert-dir="+p.dir,
		"--service-cluster-ip-range=10.98.0.0/24", "--service-account-issuer=https://kubernetes", "--service-account-key-file=sa.pub", "--service-account-signing-key-file=sa.key",
		"--token-auth-file=tokens.csv", "--authorization-mode=AlwaysAllow", "--disable-admission-plugins=ServiceAccount")...)
	p.await("ok", readyMax, "get", "--raw", "/readyz")
	return cmd
}

// prepare writes the files that the programs need.
func (p *controlPlane) prepare(port string) {
	p.t.Helper()
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		p.t.Fatal(err)
	}
	public, err := x509.MarshalPKIXPublicKey(key.Public())
	if err != nil {
		p.t.Fatal(err)
	}
	for name, text := range map[string][]byte{
		"sa.key":     pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)}),
		"sa.pub":     pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: public}),
		"tokens.csv": []byte("operator,operator,1,system:masters\n"),
		"config": []byte(`{"apiVersion": "v1", "kind": "Config", "current-context": "test",
"clusters": [{"name": "test", "cluster": {"server": "https://127.0.0.1:` + port + `", "insecure-skip-tls-verify": true}}],
"users": [{"name": "test", "user": {"token": "operator"}}],
"contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]}`),
	} {
		if err := os.WriteFile(filepath.Join(p.dir, name), text, 0o600); err != nil {
			p.t.Fatal(err)
		}
	}
}

// run runs a program to its end.
func (p *controlPlane) run(program string, args ...string) {
	p.t.Helper()
	if out, err := exec.Command(program, args...).CombinedOutput(); err != nil {
		p.t.Fatalf("%s %s: %v\n%s", program, strings.Join(args, " "), err, out)
	}
}

// start runs a program until the test ends, and shows the end of its log if that has failed.
func (p *controlPlane) start(program string, args ...string) *exec.Cmd {
	p.t.Helper()
	cmd := exec.Command(program, args...)
	cmd.Dir = p.dir
	log, err := os.CreateTemp(p.dir, "*.log")
	if err == nil {
		defer log.Close()
		cmd.Stdout, cmd.Stderr = log, log
		err = cmd.Start()
	}
	if err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait()
		if text, err := os.ReadFile(log.Name()); err == nil && p.t.Failed() {
			p.t.Logf("the end of the log of %s:\n%s", program, text[max(0, len(text)-4000):])
		}
	})
	return cmd
}

func (p *controlPlane) kubectl(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(p.t.Context(), lookMax)
	defer cancel()
	cmd := exec.CommandContext(ctx, "kubectl", append([]string{"--kubeconfig", "config", "--cache-dir", "cache"}, args...)...)
	cmd.Dir = p.dir
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// await repeats a question until it has the answer.
func (p *controlPlane) await(answer string, limit time.Duration, question ...string) {
	p.t.Helper()
	late := time.After(limit)
	for {
		out, err := p.kubectl(question...)
		if err == nil && out == answer {
			return
		}
		select {
		case <-late:
			p.t.Fatalf("kubectl %s answers %q (%v), not %q", strings.Join(question, " "), out, err, answer)
		case <-time.After(lookNext):
		}
	}
}
