//go:build kubernetes && linux

package kubernetes

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"veche/internal/dev/beam"
	"veche/internal/dev/child"
	"veche/internal/dev/kubelet"
	"veche/internal/dev/testenv"
	"veche/test/internal/releases"
)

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
	testenv.Check(t, beam.Installed())
	s.install(s.image, "../..", testenv.Veche(t))
	manager, err := exec.LookPath("kube-controller-manager")
	testenv.Check(t, err)
	testenv.Check(t, os.Symlink(manager, filepath.Join(s.image, "kube-controller-manager")))

	s.serveAPI()
	authority, err := os.ReadFile(filepath.Join(s.dir, "apiserver.crt"))
	testenv.Check(t, err)
	s.api = kubelet.NewAPI(s.addr, "operator", authority)
	alone := []string{"--kubeconfig=config", "--leader-elect=false", "--secure-port=0", "--kube-api-qps=200"}
	s.start("kube-controller-manager", append(alone, "--root-ca-file=apiserver.crt")...)
	s.start("kube-scheduler", alone...)
	return s
}

// install puts a program, the Erlang package of its sources and the jobs into a directory of the image.
func (s *site) install(dir, sources, program string) {
	s.Helper()
	ebin := filepath.Join(dir, "app/veche/ebin")
	testenv.Check(s, os.MkdirAll(ebin, 0o755))
	testenv.Check(s, beam.Compile(ebin, filepath.Join(sources, "clients/erlang/veche"), "testdata/scheduler.erl"))
	s.run("cp", program, "testdata/node", "testdata/scheduler", "testdata/client-go", dir)
	s.run("chmod", "-R", "a+rx", dir)
}

// addRelease builds the last release, and installs it where its versions expect it.
func (s *site) addRelease() {
	s.Helper()
	sources := s.TempDir()
	program, err := releases.Last().Build(sources)
	testenv.Check(s, err)
	s.install(filepath.Join(s.image, filepath.Dir(released.program)), sources, program)
}

func (s *site) serveAPI() {
	s.Helper()
	s.apiServer = s.startAPIServer("--etcd-servers=http://"+s.Members[0].ClientAddr(),
		"--enable-admission-plugins=PodNodeSelector")
}

// awaitMachines waits until the scheduler may use all machines of a team.
func (s *site) awaitMachines(team string) {
	s.Helper()
	s.Await(func(ctx context.Context) error {
		type machine struct{ Spec struct{ Taints []any } }
		var list struct{ Items []machine }
		err := s.api.Get(ctx, "/api/v1/nodes?labelSelector=team="+team, &list)
		tainted := slices.ContainsFunc(list.Items, func(m machine) bool { return m.Spec.Taints != nil })
		if len(list.Items) < len(machines) || tainted {
			return fmt.Errorf("the machines are %v: %v", list.Items, err)
		}
		return nil
	})
}

// shell runs commands of the manual, with the programs veche and kubectl.
func (s *site) shell(commands string) {
	s.Helper()
	const setup = `cd "$0"; PATH="$1:$PATH"; export KUBECONFIG=config KUBECACHEDIR=cache`
	s.run("sh", "-ec", setup+"\n"+commands, s.dir, s.image)
}
