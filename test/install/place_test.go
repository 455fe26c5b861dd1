//go:build install

package install

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"veche/internal/dev/testenv"
)

// place is a directory and additional variables for commands.
type place struct {
	dir string
	env []string
}

// copyCheckout commits the source tree, as it is now, to a new repository.
func copyCheckout(t *testing.T) place {
	source, err := filepath.Abs("../..")
	must(t, err)
	repo := place{dir: t.TempDir()}.with("GIT_CONFIG_GLOBAL="+os.DevNull, "MAKEFLAGS=", "CGO_ENABLED=0", "GOFLAGS=-trimpath -buildvcs=false")
	repo.run(t, "git", "init", "--quiet", "--initial-branch=main")
	repo.run(t, "git", "--work-tree="+source, "add", "--all")
	repo.run(t, "git", "-c", "user.name=Test", "-c", "user.email=test@"+host, "commit", "--quiet", "-m", "source")
	repo.run(t, "git", "reset", "--quiet", "--hard")
	return repo
}

// newUser publishes repo, and returns a user with an empty module cache. The user needs no
// network: other modules come from this machine's cache, which the test's release never enters.
func newUser(t *testing.T, repo place) place {
	home := t.TempDir()
	repo.run(t, "git", "clone", "--quiet", "--bare", ".", filepath.Join(home, "veche.git"))
	repo.run(t, "go", "mod", "download")
	return place{home, repo.env}.with(
		"GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=url.file://"+home+"/.insteadOf", "GIT_CONFIG_VALUE_0=https://"+host+"/", "GIT_ALLOW_PROTOCOL=https:file",
		"GONOPROXY="+module, "GOSUMDB=off", "GOPROXY=file://"+repo.run(t, "go", "env", "GOMODCACHE")+"/cache/download",
		"GOMODCACHE="+filepath.Join(home, "mod"), "GOFLAGS=-trimpath -modcacherw")
}

func (p place) with(env ...string) place { return place{p.dir, slices.Concat(p.env, env)} }

// run returns the output of a command, which must succeed.
func (p place) run(t *testing.T, name string, args ...string) string {
	t.Helper()
	t.Log(filepath.Base(name), strings.Join(args, " "))
	var errs bytes.Buffer
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Dir, cmd.Stderr = p.dir, &errs
	cmd.Env = append(cmd.Environ(), p.env...)
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v\n%s%s", err, out, &errs)
	}
	return strings.TrimSpace(string(out))
}

func read(t *testing.T, dir, name string) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(dir, name))
	must(t, err)
	return string(b)
}

var must = testenv.Check

func equal(t *testing.T, what, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %q, want %q", what, got, want)
	}
}
