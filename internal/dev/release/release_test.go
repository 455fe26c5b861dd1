package main

import (
	"crypto/sha256"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

// Import paths are renamed wherever they are, and no other use of the word. § marks the module.
func TestRename_OnlyImportPaths(t *testing.T) {
	const module = "example.com/veche/cmd.git"
	r := newRenamer(module, []string{"cmd", "raft"})
	for name, text := range map[string]string{
		"imports.go": "package p\n\nimport (\n\tv \"§\"\n\t\"§/raft\"\n)\n\nconst cluster = \"veche\"\n",
		"strings.go": "package p\n\n" + `var s = []string{"§/cmd/veche", "-gcflags=§/...=-l", "§/", "replace § => .."}` + "\n",
		"stored.go":  "package p\n\n" + `var s = []string{"veche/id", "veche/rafts", "/veche/raft", "@veche/", "veche://veche/cmd"}` + "\n",
		"go.mod":     "module §/cmd\n\nrequire (\n\t§ v0.0.0\n)\n\nreplace § => ../\n",
		"README.md":  "import (\n\t\"§\"\n)\n\nveche found\n",
	} {
		got, err := r.rename(name, strings.ReplaceAll(text, "§", mainModule))
		if want := strings.ReplaceAll(text, "§", module); err != nil || got != want {
			t.Errorf("%s: %v\n%s\nwant:\n%s", name, err, got, want)
		}
	}
}

// A module with a major version in its path is required with that version.
func TestRename_KeepsTheMajorVersion(t *testing.T) {
	got, err := newRenamer("example.com/a/v2", nil).rename("go.mod", "require "+mainModule+" v0.0.0\n")
	if want := "require example.com/a/v2 v2.0.0\n"; err != nil || got != want {
		t.Errorf("got %q, want %q: %v", got, want, err)
	}
}

// No tag is made that the go command would refuse.
func TestCheckNames(t *testing.T) {
	for _, c := range []struct {
		module, version string
		good            bool
	}{
		{"example.com/Team/veche", "v0.1.0", true},
		{"10.0.0.1/veche.git", "v1.2.3-rc.1", true},
		{"example.com/veche/v2", "v2.0.0", true},
		{"example.com/veche", "v2.0.0", false},
		{"example.com/veche/v2", "v1.0.0", false},
		{"", "v0.1.0", false},
		{"host/veche", "v0.1.0", false},
		{"https://example.com/veche", "v0.1.0", false},
		{"example.com/veche/", "v0.1.0", false},
		{"example.com/veche/v1", "v1.0.0", false},
		{"example.com/aux/veche", "v0.1.0", false}, // Windows reserves the name
		{"example.com/veche", "", false},
		{"example.com/veche", "0.1.0", false},
		{"example.com/veche", "v0.1", false},
		{"example.com/veche", "v0.0.0-dev+abc", false},
	} {
		if err := checkNames(c.module, c.version); (err == nil) != c.good {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

// A tag's pages name its own version, and no index that lacks it.
func TestAddresses(t *testing.T) {
	const git = "https://git.test/team/veche.git"
	plain := release{module: "git.test/team/veche/v2", version: "v2.1.0"}
	published := plain
	published.project, published.image, published.wheel = "https://git.test/team/veche", "images.test/veche", "WHEEL"
	listed := published
	listed.onPyPI, listed.onHex, listed.pythonVersion = true, true, "2.1.0"
	for _, c := range []struct {
		release
		main, tag string
	}{
		{plain, "pip install veche", "pip install 'git+" + git + "@v2.1.0#subdirectory=clients/python'"},
		{published, "pip install veche", "pip install WHEEL"},
		{listed, "pip install veche", "pip install veche==2.1.0"},
		{published, `{:veche, "~> 0.1"}`,
			`{:veche, git: "` + git + `", tag: "v2.1.0", sparse: "clients/erlang/veche"}`},
		{listed, `{:veche, "~> 0.1"}`, `{:veche, "~> 2.1.0"}`},
		{listed, `{deps, [veche]}.`, `{deps, [{veche, "2.1.0"}]}.`},
		{plain, mainImage, "veche"},
		{listed, mainImage, "images.test/veche:v2.1.0"},
		{plain, "https://" + mainAddress + ".git", git},
		{listed, "https://" + mainAddress + "/releases/latest", published.project + "/releases/tag/v2.1.0"},
		{plain, "go get " + mainAddress + "@latest", "go get git.test/team/veche/v2@v2.1.0"},
		{plain, "=> " + mainAddress + ".git COMMIT", "=> git.test/team/veche COMMIT"},
	} {
		if got := strings.NewReplacer(c.addresses()...).Replace(c.main); got != c.tag {
			t.Errorf("%s becomes %s, want %s", c.main, got, c.tag)
		}
	}
}

// The page on installing has each text that a release replaces, so a line that changes there is noticed here.
func TestAddresses_AreOnThePage(t *testing.T) {
	if mod, _ := os.ReadFile("../../../go.mod"); !strings.HasPrefix(string(mod), "module "+mainModule+"\n") {
		return // this tree is a tag, whose pages are edited already
	}
	page, err := os.ReadFile("../../../docs/start/install.md")
	for pair := range slices.Chunk(release{}.addresses(), 2) {
		if !strings.Contains(string(page), pair[0]) {
			t.Errorf("the page lacks %s: %v", pair[0], err)
		}
	}
}

// The notes are the newest section of the changelog, with links that work on the release's page.
func TestNotes(t *testing.T) {
	r := release{project: "https://git.test/veche", version: "v1.0.0"}
	const blob = "https://git.test/veche/blob/v1.0.0/"
	got, err := r.notes([]byte("# Changelog\n\nText.\n\n## Unreleased\n\n## v1.0.0\n\n### Added\n\n" +
		"[a](docs/a.md#b) [c](#c) [d](https://d.test)\n\n## v0.9.0\n\nOld.\n"))
	want := "[Install this release](" + blob + "docs/start/install.md).\n\n### Added\n\n" +
		"[a](" + blob + "docs/a.md#b) [c](" + blob + "CHANGELOG.md#c) [d](https://d.test)\n"
	if err != nil || string(got) != want {
		t.Errorf("%v\n%s\nwant:\n%s", err, got, want)
	}
	if _, err := r.notes([]byte("# Changelog\n")); err == nil {
		t.Error("a changelog without a section gives notes")
	}
}

// Each platform's download has the name that uname -s and uname -m give there.
func TestDownloadName(t *testing.T) {
	for platform, want := range map[string]string{
		"linux/amd64": "Linux-x86_64", "linux/arm64": "Linux-aarch64",
		"darwin/amd64": "Darwin-x86_64", "darwin/arm64": "Darwin-arm64",
	} {
		if got := downloadName(platform); got != "veche-"+want+".gz" {
			t.Errorf("%s: %s", platform, got)
		}
	}
}

// A second run publishes no program but those that the tag names.
func TestCheckPrograms(t *testing.T) {
	line := func(name, program string) string {
		return fmt.Sprintf(`{"", "https://git.test/veche-%s.gz", "%x"}`, name, sha256.Sum256([]byte(program)))
	}
	tag := []byte(line("Linux-x86_64", "one") + line("Linux-aarch64", "two"))
	for want, programs := range map[string]files{
		"<nil>":               {"linux/amd64": []byte("one"), "linux/arm64": []byte("two")},
		"which the tag lacks": {"linux/amd64": []byte("two"), "linux/arm64": []byte("one")},
		"names 2 programs":    {"linux/amd64": []byte("one")},
	} {
		if err := checkPrograms(tag, programs); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: %v, want %s", programs, err, want)
		}
	}
}
