package daemon

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"

	"veche/internal/daemon/config"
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
	if c.Name != "n2" || c.PeerAddr("") != "10.0.0.2:2380" || c.AdvertiseClient != "10.0.0.2:2379" {
		t.Errorf("with the file for systemd n2 is %s at %s and %s", c.Name, c.PeerAddr(""), c.AdvertiseClient)
	}

	text, err := os.ReadFile("../../deploy/kubernetes/veche.yaml")
	if err != nil {
		t.Fatal(err)
	}
	first, last, _ := strings.Cut(string(text), "kind: StatefulSet")
	_, founders, _ := strings.Cut(first, "VECHE_INITIAL_CLUSTER: ")
	founders, _, _ = strings.Cut(founders, "\n")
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
	vars := map[string]string{"VECHE_INITIAL_CLUSTER": founders}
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
	if len(vars) < 6 || len(c.Peers) != 3 || c.Name != "veche-1" || c.PeerAddr("") != "veche-1.veche-peers:2380" ||
		c.ListenClient != ":2379" || c.ListenHTTP != ":2381" {
		t.Errorf("in Kubernetes veche-1 is %s at %s, and listens on %s and %s", c.Name, c.PeerAddr(""), c.ListenClient,
			c.ListenHTTP)
	}
	vars["VECHE_INITIAL_CLUSTER"], vars["VECHE_JOIN"] = "", "veche-0.veche-peers.veche.svc:2379" // as the README sets them
	if c, err = configure(t, nil, vars, ""); err != nil || c.Join == "" {
		t.Errorf("after the founding, veche-1 does not join: %v", err)
	}
	var settings config.Config
	var unknown strings.Builder
	fs := pflag.NewFlagSet("serve", pflag.ContinueOnError)
	settings.Flags(fs)
	settings.NoteVariables(fs, environ)
	if settings.LogNotes(slog.New(slog.NewTextHandler(&unknown, nil))); unknown.Len() > 0 {
		t.Errorf("the StatefulSet sets %q, which are no settings", &unknown)
	}
}
