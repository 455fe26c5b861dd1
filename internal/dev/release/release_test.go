package main

import (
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
