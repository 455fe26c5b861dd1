//go:build install

package install

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
)

// newShop returns a user's git repository, which has changed since a tag with the name of Veche's release.
func newShop(t *testing.T) place {
	shop := place{dir: t.TempDir()}.with("GIT_CONFIG_GLOBAL="+os.DevNull, "VECHE_PLATFORM=", "VECHE_MIRROR=",
		"no_proxy=*", "MAKEFLAGS=")
	shop.run(t, "sh", "-ec", `git init --quiet; git config user.name Test; git config user.email test@localhost
		echo old >README; git add .; git commit --quiet -m old; git tag -a -m old "$0"; echo new >README`, version)
	return shop
}

// addPackage puts a release of the package for Erlang into a directory of shop. Its program is a text, whose server
// answers with 502 some times at first.
func addPackage(t *testing.T, shop place, dir string, failures int32) (app place, requests *atomic.Int32) {
	const program = "the program"
	file, requests := gzipped(t, program), new(atomic.Int32)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if requests.Add(1) <= failures {
			w.WriteHeader(http.StatusBadGateway)
		}
		_, _ = w.Write(file)
	}))
	t.Cleanup(server.Close)
	app = place{filepath.Join(shop.dir, dir), shop.env}
	must(t, os.CopyFS(app.dir, os.DirFS("../../clients/erlang/veche")))
	config := fmt.Sprintf(`{%q, [{%q, %q, "%x"}]}.`, version, platform, server.URL, sha256.Sum256([]byte(program)))
	for name, text := range map[string]string{"release.config": config, "LICENSE": "", "THIRD-PARTY.txt": ""} {
		must(t, os.WriteFile(filepath.Join(app.dir, name), []byte(text), 0o600))
	}
	return app, requests
}

// Goal: a release's package for Erlang downloads its program wherever it lies, tries three times, and then fails.
func TestProgram_IsDownloadedOrTheBuildFails(t *testing.T) {
	const fromHex, fromGit = "backend/deps/veche", "clients/erlang/veche"
	for name, c := range map[string]struct {
		dir                string
		source             bool // whether the repository also has Veche's source
		failures, requests int32
	}{
		"three directories below a user's repository": {dir: fromHex, requests: 1},
		"copied into a user's repository":             {dir: fromGit, requests: 1},
		"in a project within Veche's source":          {dir: fromHex, source: true, requests: 1},
		"after two failures":                          {dir: "deps/veche", failures: 2, requests: 3},
		"after three failures":                        {dir: "deps/veche", failures: 3, requests: 3},
		"after three failures, beside the source":     {dir: "a/" + fromGit, source: true, failures: 3, requests: 3},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			app, requests := addPackage(t, newShop(t), c.dir, c.failures)
			if c.source {
				must(t, os.MkdirAll(filepath.Join(app.dir, "../../../cmd/veche"), 0o700))
			}
			said, err := app.try(t, "escript", "src/build_program.escript", "priv")
			_, missing := os.Stat(filepath.Join(app.dir, "priv", platform, "veche"))
			fails := c.failures == c.requests
			if (err != nil) != fails || (missing != nil) != fails || requests.Load() != c.requests ||
				strings.Contains(said, "Building") {
				t.Errorf("%d requests, the build: %v, the program: %v\n%s", requests.Load(), err, missing, said)
			}
		})
	}
}

// Goal: a copy of Veche's source does not take its version from the tags of a repository around it.
func TestProgram_HasNoVersionOfTheUser(t *testing.T) {
	shop := newShop(t)
	shop.run(t, "git", "checkout", "--quiet", "README")
	source := place{filepath.Join(shop.dir, "veche"), shop.env}
	must(t, os.CopyFS(source.dir, os.DirFS("../../deploy")))
	equal(t, "the version", source.run(t, "make", "--silent", "-f", "package.mk", "--eval=v: ; echo $(VERSION)", "v"),
		"v0.0.0-dev+source")
}
