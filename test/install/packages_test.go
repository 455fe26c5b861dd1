//go:build install

package install

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"testing/fstest"
)

const (
	platform = runtime.GOOS + "/" + runtime.GOARCH
	noGo     = "lacks its program, because Go is not on the path.\nInstall Go"
)

// Goal: the packages of make dist bring the program along. Method: make both kinds of release and a
// virtual environment without Go, and elect a master with each.
func testBuiltPackages(t *testing.T, user builder, dist string) {
	t.Run("rebar3", func(t *testing.T) {
		t.Parallel()
		index, repository := user.serveHex(t, filepath.Join(dist, "hex"))
		p := user.project(t, "rebar3", `{deps, [{veche, "0.1.0"}]}.`+index)
		app := p.rebarRelease(t).without(t, p.dir, repository)
		app.elects(t)
		app.hasOneProgram(t, version)
		app.hasLicences(t, "lib/veche-0.1.0/priv")
	})
	// Debian 12 has no Hex for mix, so the packages lie side by side, as mix deps.get leaves them.
	t.Run("mix", func(t *testing.T) {
		t.Parallel()
		repository := user.hexRepository(t, filepath.Join(dist, "hex"))
		p := user.project(t, "mix", fmt.Sprintf(`{:veche, "0.1.0", path: %q}`, repository+"/unpacked/veche"))
		app := p.mixRelease(t).without(t, p.dir, repository)
		app.elects(t)
		own := app.hasOneProgram(t, version)
		app.searchesInOrder(t, own)
		app.hasLicences(t, "lib/veche-0.1.0/priv")
		elsewhere := t.TempDir()
		must(t, os.Rename(own, filepath.Join(elsewhere, "veche")))
		app.needsProgram(t, elsewhere)
	})
	t.Run("pip", func(t *testing.T) {
		t.Parallel()
		p := user.project(t, "pip", "")
		app := p.environment(t)
		p.pip(t, app, "--find-links", dist, "veche==0.1.0")
		app.without(t, p.dir).elects(t)
		app.searchesInOrder(t, app.hasOneProgram(t, version))
		app.hasLicences(t, "lib/*/site-packages/veche-0.1.0.dist-info/licenses")
		contains(t, app.run(t, filepath.Join(app.dir, "bin/veche"), "version"), "veche "+version)
	})
}

// Goal: from a git URL, the packages build the program if Go is there. Otherwise they say what to do,
// and the build fails. Method: the lines of a98f0ad's manual, with and without Go.
func testGitPackages(t *testing.T, user builder, repo place, installed string) {
	t.Run("rebar3", func(t *testing.T) {
		t.Parallel()
		origin := clone(t, repo)
		p := user.project(t, "rebar3", fmt.Sprintf(`{deps, [{veche, {git_subdir, "file://%s", {branch, "main"}, "clients/erlang/veche"}}]}.`, origin.dir))
		contains(t, p.fails(t, "rebar3", "compile"), noGo)
		app, want := p.withGo().rebarRelease(t), devVersion(t, origin)
		app.without(t, p.dir, origin.dir).elects(t)
		app.hasOneProgram(t, want)
	})
	t.Run("mix", func(t *testing.T) {
		t.Parallel()
		origin := clone(t, repo)
		p := user.project(t, "mix", fmt.Sprintf(`{:veche, git: "file://%s", sparse: "clients/erlang/veche"}`, origin.dir))
		p.say(t, "mix", "deps.get")
		app, want := p.withGo().mixRelease(t), devVersion(t, origin)

		p.say(t, "mix", "deps.compile", "veche") // without Go, so the same commit is not built again
		origin.run(t, "git", "-c", "user.name=Test", "-c", "user.email=test@"+host, "commit", "--quiet", "--allow-empty", "-m", "newer")
		p.say(t, "mix", "deps.update", "veche")
		contains(t, p.fails(t, "mix", "compile"), noGo)
		equal(t, "the old commit's program", p.run(t, "find", "_build", "-type", "f", "-name", "veche"), "")

		app.without(t, p.dir, origin.dir).elects(t)
		app.hasOneProgram(t, want)
	})
	t.Run("pip", func(t *testing.T) {
		t.Parallel()
		origin, p := clone(t, repo), user.project(t, "pip", "")
		app, url := p.environment(t), "git+file://"+origin.dir+"#subdirectory=clients/python"
		contains(t, regexp.MustCompile(`\n +`).ReplaceAllString(p.fails(t, python, app.pipInstall(url)...), "\n"), noGo)
		p.with("VECHE_PLATFORM=none").say(t, python, app.pipInstall(url)...)
		app.needsProgram(t, installed)
		if _, err := os.Stat(filepath.Join(app.dir, "bin/veche")); err == nil {
			t.Error("a command without a program hides that on the path")
		}

		p.withGo().pip(t, app, "--force-reinstall", "--no-cache-dir", url)
		want := devVersion(t, origin)
		app.without(t, p.dir, origin.dir).elects(t)
		app.hasOneProgram(t, want)
	})
}

// Goal: VECHE_PLATFORM selects the program, and a build fails if it cannot have that one. Method: packages
// whose programs are texts that name their platforms.
func testOtherPlatforms(t *testing.T, user builder, repo place) {
	programs, tarballs, priv := t.TempDir(), t.TempDir(), t.TempDir()
	must(t, os.CopyFS(programs, fstest.MapFS{"LICENSE": {}, "THIRD-PARTY.txt": {},
		platform + "/veche": {Data: []byte(platform)}, "darwin/arm64/veche": {Data: []byte("darwin/arm64")}}))
	repo.run(t, "go", "run", "./internal/dev/release", "-hex", tarballs, "-version", "v0.0.0-dev+0123456.changed", "-programs", programs)
	user.dir = filepath.Join(user.hexRepository(t, tarballs), "unpacked/veche")
	for _, c := range []struct{ wanted, got, failure string }{
		{wanted: "", got: platform},
		{wanted: "darwin/arm64", got: "darwin/arm64"},
		{wanted: "none"},
		{wanted: "plan9/386", failure: "has it only for darwin/arm64, " + platform},
		{wanted: "arm64", failure: "is written like linux/arm64"},
	} {
		out, err := user.with("VECHE_PLATFORM="+c.wanted).try(t, "escript", "src/build_program.escript", priv)
		if (err != nil) != (c.failure != "") || !strings.Contains(out, c.failure) {
			t.Errorf("%+v: %v\n%s", c, err, out)
		}
		equal(t, "the programs for "+c.wanted, user.run(t, "sh", "-c", `cat "$0"/*/*/veche || true`, priv), c.got)
	}

	for given, want := range map[string]string{
		"v0.0.0-dev+0123456.changed": "0.0.0.dev0+123456.changed", "v1.2.3-rc.1": "1.2.3rc1", "v1.2.3-dirty": "1.2.3.dev0+dirty",
	} {
		wheels := t.TempDir()
		repo.run(t, python, "clients/python/backend/veche_wheel.py", wheels, given, "darwin/arm64", programs+"/darwin/arm64/veche")
		equal(t, "the wheel of "+given, user.run(t, "ls", wheels), "veche-"+want+"-py3-none-macosx_13_0_arm64.whl")
	}
}

// hexRepository returns a directory to serve as a Hex repository; see hex.escript.
func (b builder) hexRepository(t *testing.T, tarballs string) string {
	rebar, err := exec.LookPath("rebar3")
	must(t, err)
	dir := t.TempDir()
	place{env: b.env}.run(t, "escript", "testdata/hex.escript", rebar, tarballs, dir)
	return dir
}

// serveHex serves packages as a Hex repository. It returns the line of rebar.config that names it, and its directory.
func (b builder) serveHex(t *testing.T, tarballs string) (config, dir string) {
	dir = b.hexRepository(t, tarballs)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("ETag", `"1"`) // rebar3 requires one
		http.FileServer(http.Dir(dir)).ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	return fmt.Sprintf(`
		{hex, [{repos, replace, [#{name => <<"local">>, repo_url => <<%q>>, repo_public_key => <<%q>>}]}]}.`,
		server.URL, read(t, dir, "public_key")), dir
}

func clone(t *testing.T, repo place) place {
	origin := place{t.TempDir(), repo.env}
	repo.run(t, "git", "clone", "--quiet", "--no-checkout", "--no-tags", ".", origin.dir)
	origin.run(t, "git", "read-tree", "HEAD")
	return origin
}

func devVersion(t *testing.T, repo place) string {
	return "v0.0.0-dev+" + repo.run(t, "git", "rev-parse", "--short=7", "HEAD")
}
