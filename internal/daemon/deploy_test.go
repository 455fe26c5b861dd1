package daemon

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// Goal: the settings in deploy/ are those of this program. Method: read them as servers do: the
// file for systemd, and the variables of the StatefulSet with the names that Kubernetes puts in.
func TestDeploy_SettingsAreRight(t *testing.T) {
	dir := t.TempDir()
	certs(t, dir, "n2=10.0.0.2", "veche-1=veche-1.veche-peers.veche.svc")
	c, err := configure(t, []string{"--config", "../../deploy/systemd/veche.yaml", "--tls", filepath.Join(dir, "n2")}, nil, "")
	if err != nil {
		t.Fatal(err)
	}
	if c.Name != "n2" || c.peerAddr("") != "10.0.0.2:2380" || c.AdvertiseClient != "10.0.0.2:2379" {
		t.Errorf("with the file for systemd n2 is %s at %s and %s", c.Name, c.peerAddr(""), c.AdvertiseClient)
	}

	text, err := os.ReadFile("../../deploy/kubernetes/veche.yaml")
	if err != nil {
		t.Fatal(err)
	}
	_, last, _ := strings.Cut(string(text), "kind: StatefulSet")
	var set struct {
		Spec struct {
			Template struct {
				Spec struct {
					Containers []struct {
						Env []struct{ Name, Value string }
					}
				}
			}
		}
	}
	if err := yaml.Unmarshal([]byte("kind: StatefulSet"+last), &set); err != nil {
		t.Fatal(err)
	}
	vars := map[string]string{}
	var environ []string
	for _, e := range set.Spec.Template.Spec.Containers[0].Env {
		if e.Name == "VECHE_NAME" {
			e.Value = "veche-1"
		}
		e.Value = strings.NewReplacer("$(VECHE_NAME)", vars["VECHE_NAME"], "/tls/", dir+"/").Replace(e.Value)
		vars[e.Name] = e.Value
		environ = append(environ, e.Name+"="+e.Value)
	}
	if c, err = configure(t, nil, vars, ""); err != nil {
		t.Fatal(err)
	}
	if len(vars) < 5 || c.Name != "veche-1" || c.peerAddr("") != "veche-1.veche-peers:2380" || c.ListenClient != ":2379" || c.ListenHTTP != ":2381" {
		t.Errorf("in Kubernetes veche-1 is %s at %s, and listens on %s and %s", c.Name, c.peerAddr(""), c.ListenClient, c.ListenHTTP)
	}
	if unknown := unknownVariables(environ); unknown != "" {
		t.Errorf("the StatefulSet sets %q, which are no settings", unknown)
	}
}
