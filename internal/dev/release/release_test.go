package main

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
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
		{"example.com/veche", "0.1.0", false},
		{"example.com/veche", "v0.1", false},
		{"example.com/veche", "v0.0.0-dev+abc", false},
	} {
		if err := checkNames(c.module, c.version); (err == nil) != c.good {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

// Each edit still fits today's pages, and a tag's pages name no placeholder and no index that lacks the release.
func TestPages_HaveRealAddresses(t *testing.T) {
	tree := os.DirFS("../../..")
	if mod, _ := fs.ReadFile(tree, "go.mod"); !strings.HasPrefix(string(mod), "module "+mainModule+"\n") {
		// This tree is a tag, whose pages are edited already.
		if page, err := fs.ReadFile(tree, "README.md"); err != nil || strings.Contains(string(page), "HOST/veche") {
			t.Errorf("README.md has a placeholder: %v", err)
		}
		return
	}
	plain := release{Module: "git.test/team/veche/v2", Version: "v2.1.0"}
	published := plain
	published.project, published.Image, published.Wheel = "https://git.test/team/veche", "images.test/veche", "WHEEL"
	listed := published
	listed.PyPI, listed.Hex, listed.PythonVersion = true, true, "2.1.0"
	for _, c := range []struct {
		release
		has, lacks string // in the page on installing
	}{
		{plain, `"git+https://git.test/team/veche.git@v2.1.0#subdirectory=`, "releases/download"},
		{published, "pip install WHEEL", "From hex.pm"},
		{listed, "pip install veche==2.1.0", "WHEEL"},
	} {
		pages, err := c.pages(tree)
		if err != nil {
			t.Fatal(err)
		}
		for name, text := range pages {
			if strings.Contains(string(text), "HOST/veche") ||
				c.project != "" && strings.HasSuffix(name, ".md") && strings.Contains(string(text), "Replace the URL") {
				t.Errorf("%s of %+v has a placeholder", name, c.release)
			}
		}
		page := string(pages["docs/start/install.md"])
		for _, want := range []string{
			c.has, `"https://git.test/team/veche.git", {tag, "v2.1.0"}`, `tag: "v2.1.0", sparse:`, "=> git.test/team/veche COMMIT",
		} {
			if !strings.Contains(page, want) || strings.Contains(page, c.lacks) {
				t.Errorf("the page must have %s, and lack %s:\n%s", want, c.lacks, page)
			}
		}
	}
	if err := published.applyEdits(files{"a.md": []byte("text")}, "=a.md\n-other\n+new\n"); err == nil {
		t.Error("an edit that does not fit is passed over")
	}
}

// A second run publishes no program but those that the tag names.
func TestCheckPrograms(t *testing.T) {
	line := func(name, program string) string {
		return fmt.Sprintf(`{"", "https://git.test/veche_1.0.0_%s.gz", "%x"}`, name, sha256.Sum256([]byte(program)))
	}
	tag := []byte(line("linux_amd64", "one") + line("linux_arm64", "two"))
	for want, programs := range map[string]files{
		"<nil>":               {"linux/amd64": []byte("one"), "linux/arm64": []byte("two")},
		"which the tag lacks": {"linux/amd64": []byte("two"), "linux/arm64": []byte("one")},
		"names 2 programs":    {"linux/amd64": []byte("one")},
	} {
		if err := checkPrograms(tag, "v1.0.0", programs); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: %v, want %s", programs, err, want)
		}
	}
}
