//go:build kubernetes && linux

package kubernetes

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"veche/internal/dev/beam"
	"veche/internal/dev/child"
	"veche/internal/dev/kubelet"
	"veche/internal/dev/testenv"
)

const applicationManifest = "../../deploy/kubernetes/application.yaml"

var machines = []string{"machine-1", "machine-2", "machine-3"}

// A site is a whole control plane, and the image for its pods.
type site struct {
	*controlPlane
	apiServer *child.Process
	api       *kubelet.API
	image     string
}

func newSite(t *testing.T) *site {
	t.Helper()
	s := &site{controlPlane: newControlPlane(t, 1), image: t.TempDir()}
	ebin := filepath.Join(s.image, "app/veche/ebin")
	testenv.Check(t, beam.Installed())
	testenv.Check(t, os.MkdirAll(ebin, 0o755))
	testenv.Check(t, beam.Compile(ebin, "../../clients/erlang/veche", "testdata/scheduler.erl"))
	s.run("cp", testenv.Veche(t), "testdata/node", "testdata/scheduler", s.image)
	s.run("chmod", "-R", "a+rx", s.image)

	s.serveAPI()
	authority, err := os.ReadFile(filepath.Join(s.dir, "apiserver.crt"))
	testenv.Check(t, err)
	s.api = kubelet.NewAPI(s.addr, "operator", authority)
	alone := []string{"--kubeconfig=config", "--leader-elect=false", "--secure-port=0"}
	s.start("kube-controller-manager", append(alone, "--root-ca-file=apiserver.crt")...)
	s.start("kube-scheduler", alone...)
	return s
}

func (s *site) serveAPI() {
	s.Helper()
	s.apiServer = s.startAPIServer("--etcd-servers=http://" + s.Members[0].ClientAddr())
}

// awaitMachines waits until the scheduler may use all machines.
func (s *site) awaitMachines() {
	s.Helper()
	s.Await(func(ctx context.Context) error {
		type machine struct{ Spec struct{ Taints []any } }
		var list struct{ Items []machine }
		err := s.api.Get(ctx, "/api/v1/nodes", &list)
		if len(list.Items) < len(machines) || slices.ContainsFunc(list.Items, func(m machine) bool { return m.Spec.Taints != nil }) {
			return fmt.Errorf("the machines are %v: %v", list.Items, err)
		}
		return nil
	})
}

// shell runs commands of the README, with the programs veche and kubectl.
func (s *site) shell(commands string) {
	s.Helper()
	s.run("sh", "-ec", `cd "$0"; PATH="$1:$PATH"; export KUBECONFIG=config KUBECACHEDIR=cache`+"\n"+commands, s.dir, s.image)
}
