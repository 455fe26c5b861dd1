//go:build install

package install

import (
	"bytes"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
)

// Goal: the release workflow publishes what a user without Go can install, and a second run completes one that has
// failed. Method: run its targets of make against stand-ins, and then the lines of the tag's pages.
func TestPublish(t *testing.T) {
	s, source := newStandIn(t), copyCheckout(t)
	origin := place{filepath.Join(s.dir, repository+".git"), source.env}
	source.run(t, "git", "clone", "--quiet", "--bare", ".", origin.dir)

	first := newRun(t, s, source)
	contains(t, first.refused(t, "publish-files", "VERSION=0.1.0"), "VERSION must be like")
	first.run(t, "git", "tag", "v0.0.9")
	contains(t, first.refused(t, "publish-files", "VERSION=v0.0.9"), "exists, but has no checksums")
	contains(t, first.refused(t, "publish-hex", "HEX_API_KEY="), "The secret HEX_API_KEY is missing")
	has(t, first.make(t, "publish-files"), "PyPI is skipped", "Hex is skipped")
	s.fail("POST /upload?label=&name=veche-Linux-aarch64.gz")
	contains(t, first.refused(t, "publish-release"), "HTTP 403")
	equal(t, "the tags while a file is missing", origin.run(t, "git", "tag"), "")
	s.fail("PATCH /api/v3")
	contains(t, first.refused(t, "publish-release"), "HTTP 403")
	tag := origin.run(t, "git", "rev-parse", version)
	s.fail("")

	// The second run has a later commit, another directory, and settings that would change the programs.
	source.run(t, "git", "-c", "user.name=Test", "-c", "user.email=test@"+host, "commit", "--allow-empty", "-m", "later")
	source.run(t, "git", "push", "--quiet", origin.dir, "main")
	second := newRun(t, s, source.with("GOFLAGS=-tags=netgo", "LEAN=", "GOAMD64=v3", "GOARM64=v9.0", "TZ=Asia/Tokyo"))
	contains(t, second.make(t, "publish-files"), "This run completes that release")
	const programs = "release/veche-Linux-"
	for _, name := range []string{programs + "x86_64.gz", programs + "aarch64.gz", "hex/veche-0.1.0.tar"} {
		if read(t, first.out(), name) != read(t, second.out(), name) {
			t.Errorf("two builds of the tag differ in %s", name)
		}
	}
	has(t, second.refused(t, "publish-hex", "HEX_API_KEY=wrong"), "error: 401", "may have expired")
	jobs := []string{"publish-release", "publish-image", "publish-hex"}
	contains(t, second.make(t, jobs...), "release not found") // which it has outlasted
	has(t, second.make(t, jobs...), "is published already", "Hex has v0.1.0 already")
	equal(t, "the tag after the second run", origin.run(t, "git", "rev-parse", version), tag)
	equal(t, "changes in the checkout", second.run(t, "git", "status", "--porcelain"), "")
	s.hasTheRelease(t, second)

	tagged := place{t.TempDir(), source.env}
	tagged.run(t, "git", "-c", "advice.detachedHead=false", "clone", "--quiet", "--branch", version, origin.dir, ".")
	// The tool that replaces the placeholder keeps it.
	found, _ := tagged.try(t, "grep", "-rlE", "(HOST|REGISTRY)/veche", "--exclude-dir=release",
		".", second.out()+"/site")
	equal(t, "the files with a placeholder for the repository", found, "")
	tagged.run(t, "go", "test", "-vet=off", "-short", "./test/manual", "./test/tree", "./internal/dev/release")
	contains(t, read(t, second.out(), "site/docs/start/install.html"), s.URL+"/"+repository+".git")
	contains(t, read(t, second.out(), "site/model/index.html"), "<script")

	blob := s.URL + "/" + repository + "/blob/v0.1.0/"
	has(t, second.run(t, "sh", "-c", `tar -xOf "$0"/hex/* contents.tar.gz | tar -xzO README.md; tar -xOf "$0"/hex/* metadata.config
		python3 -m zipfile -e "$0"/wheels/*x86_64.whl "$1"; cat "$1"/*/METADATA`, second.out(), t.TempDir()),
		"]("+blob+"clients/erlang/elixir.md)", "]("+blob+"docs/start/install.md#from-source",
		"]("+blob+"docs/elect/postgres.md",
		`{<<"Source">>, <<"`+s.URL, "Project-URL: Source, "+s.URL,
		`{<<"Manual">>, <<"`+blob+"docs/README.md", "Project-URL: Documentation, "+blob+"docs/README.md")
	s.locked(func() { has(t, s.notes, "]("+blob+"docs/start/install.md)", "\n### ") })

	t.Run("without Go", func(t *testing.T) { testWithoutGo(t, s, source, tagged, second.out()) })
	t.Run("download", func(t *testing.T) { testDownload(t, s, tagged, second.out()) })
	t.Run("image", func(t *testing.T) { testPublishedImage(t, s, tagged, second.out()) })
}

// Goal: only the highest version that is no pre-release becomes the latest release, to which the main branch links.
// Method: publish-files for tags that exist, whose Makefile builds nothing.
func TestPublish_OnlyTheHighestVersionIsTheLatest(t *testing.T) {
	rules, err := filepath.Abs("../../deploy/publish.mk")
	must(t, err)
	repo := place{dir: t.TempDir()}.with("GIT_CONFIG_GLOBAL="+os.DevNull, "MAKEFLAGS=",
		"GITHUB_SERVER_URL=https://"+host, "GITHUB_REPOSITORY="+repository)
	repo.run(t, "sh", "-ec", `git init --quiet; git config user.name Test; git config user.email test@localhost
		mkdir deploy; touch deploy/go-version; echo 'tagged-files: ; mkdir "$(OUT)/site"' >Makefile
		git commit --quiet --allow-empty -m main; git add .; git commit --quiet -m release`)
	for _, c := range []struct{ version, latest string }{
		{"v0.1.0-rc.1", "false"}, {"v0.1.0", "true"}, {"v0.10.0", "true"},
		{"v0.9.1", "false"}, {"v1.0.0-rc.1", "false"},
	} {
		repo.run(t, "git", "tag", c.version)
		repo.run(t, "make", "-f", rules, "publish-files", "VERSION="+c.version)
		commands := repo.run(t, "make", "-f", rules, "--dry-run", "publish-release", "VERSION="+c.version)
		contains(t, commands, "--latest="+c.latest)
	}
}

// Goal: each workflow allows user namespaces before it needs them, which GitHub's Ubuntu 24.04 does not by itself.
func TestWorkflows_AllowUserNamespaces(t *testing.T) {
	for name, step := range map[string]string{"check.yml": "run: make ci", "release.yml": "run: make publish-files"} {
		before, _, _ := strings.Cut(read(t, "../../.github/workflows", name), step)
		contains(t, before, "apparmor_restrict_unprivileged_userns")
	}
}

// run is a run of the release workflow, in a checkout of its own.
type run struct {
	place
	settings []string
}

func newRun(t *testing.T, s *standIn, source place) run {
	r := run{place: place{t.TempDir(), source.env}.with(
		"GITHUB_SERVER_URL="+s.URL, "GITHUB_REPOSITORY="+repository, "GITHUB_ACTOR=owner", "PYPI=", "HEX=",
		"GH_HOST="+s.host(), "GH_CONFIG_DIR="+t.TempDir(), "GH_NO_UPDATE_NOTIFIER=1", "GH_ENTERPRISE_TOKEN="+token,
		"REGISTRY_TOKEN="+token, "HEX_API_KEY="+token, "GIT_SSL_CAINFO="+s.authority,
		// The buffer keeps a push in one piece, as CGI requires.
		"GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=http.postBuffer", "GIT_CONFIG_VALUE_0=100000000")}
	// A module's path has no port. The programs for macOS would take minutes, and make cross compiles them.
	r.settings = []string{"VERSION=" + version, "PUBLIC_MODULE=" + module, "PLATFORMS=linux/amd64 linux/arm64",
		"RELEASE_GO=" + runtime.Version(), "REGISTRY=" + s.host(), "HEX_API=" + s.URL + "/hex", "PAUSES=0"}
	r.run(t, "git", "clone", "--quiet", s.URL+"/"+repository+".git", ".")
	r.env = append(r.env, "AUTHORITY="+s.authority)
	return r
}

func (r run) out() string { return filepath.Join(r.dir, "bin/publish") }

// attempt runs make. Only the targets that send something trust the stand-in, since the build may download its tools.
func (r run) attempt(t *testing.T, args ...string) (string, error) {
	trust := `[ "$1" = publish-files ] || export SSL_CERT_FILE="$AUTHORITY" CURL_CA_BUNDLE="$AUTHORITY"; `
	return r.try(t, "sh", slices.Concat([]string{"-c", trust + `exec make "$@"`, "sh", args[0]}, r.settings, args[1:])...)
}

func (r run) make(t *testing.T, args ...string) string {
	t.Helper()
	out, err := r.attempt(t, args...)
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return out
}

func (r run) refused(t *testing.T, args ...string) string {
	t.Helper()
	out, err := r.attempt(t, args...)
	if err == nil {
		t.Fatalf("make %s has succeeded:\n%s", args, out)
	}
	return out
}

// hasTheRelease checks that GitHub and Hex have one release each, with the files of a run.
func (s *standIn) hasTheRelease(t *testing.T, r run) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.releases != 1 || !s.published || len(s.hex) != 1 || string(s.hex[0]) != read(t, r.out(), "hex/veche-0.1.0.tar") {
		t.Fatalf("GitHub has %d releases, and Hex %d; published: %t", s.releases, len(s.hex), s.published)
	}
	const want = "SHA256SUMS " +
		"veche-0.1.0-py3-none-manylinux2014_aarch64.manylinux_2_17_aarch64.musllinux_1_1_aarch64.whl " +
		"veche-0.1.0-py3-none-manylinux2014_x86_64.manylinux_2_17_x86_64.musllinux_1_1_x86_64.whl " +
		"veche-Linux-aarch64.gz veche-Linux-x86_64.gz " +
		"veche_0.1.0_linux_amd64.deb veche_0.1.0_linux_amd64.tar.gz " +
		"veche_0.1.0_linux_arm64.deb veche_0.1.0_linux_arm64.tar.gz"
	equal(t, "the release's files", strings.Join(slices.Sorted(maps.Keys(s.assets)), " "), want)
	files := place{dir: t.TempDir()}
	for name, data := range s.assets {
		must(t, os.WriteFile(filepath.Join(files.dir, name), data, 0o600))
		if strings.HasSuffix(name, ".whl") && !bytes.Equal(data, []byte(read(t, r.out(), "wheels/"+name))) {
			t.Errorf("PyPI would get another %s", name)
		}
	}
	if got := strings.Count(files.run(t, "sha256sum", "--check", "SHA256SUMS"), ": OK"); got != len(s.assets)-1 {
		t.Errorf("SHA256SUMS covers %d of %d files", got, len(s.assets)-1)
	}
}
