package manual

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var identifier = regexp.MustCompile(`[A-Za-z_][A-Za-z0-9_./-]*[A-Za-z0-9]`)

// Goal: the pages in the top directory do not outlive what they name. Method: each word between
// backquotes is a path of the tree, or all its parts occur in the code (wal.Open is wal and Open).
func TestPages_NamesExist(t *testing.T) {
	var all strings.Builder
	for _, file := range append(Files(t, ""), ".ci/run") {
		if slices.Contains([]string{".go", ".mod", ".html", ".js", ".patch", ".txt", ".mk"}, path.Ext(file)) || path.Base(file) == "Makefile" || file == ".ci/run" {
			all.WriteString(file + "\n" + Read(t, file))
		}
	}
	missing := func(part string) bool { return !strings.Contains(all.String(), part) }
	pages := slices.DeleteFunc(Pages(t), func(p Page) bool { return path.Dir(p.Path) != "." || p.Path == "CHANGELOG.md" })
	if len(pages) < 4 {
		t.Fatalf("found only %d pages", len(pages))
	}
	for _, p := range pages {
		for _, piece := range slices.DeleteFunc(p.Code, func(c Piece) bool { return !c.Inline }) {
			for _, word := range identifier.FindAllString(piece.Text, -1) {
				parts := strings.FieldsFunc(word, func(r rune) bool { return r == '.' || r == '/' })
				if _, err := os.Stat(filepath.Join(Root, word)); err != nil && slices.ContainsFunc(parts, missing) {
					t.Errorf("%s:%d names %q, which is nowhere in the tree", p.Path, piece.Line, word)
				}
			}
		}
	}
}

// Goal: ARCHITECTURE.md names each part of the tree. Method: its tables have each top folder with Go files,
// each test suite and each layer, between backquotes. test/tree checks the packages of the layers.
func TestArchitecture_NamesEveryPart(t *testing.T) {
	named := map[string]bool{}
	for _, line := range Parse("", Read(t, "ARCHITECTURE.md")).Prose {
		if strings.HasPrefix(line.Text, "|") {
			for _, m := range span.FindAllStringSubmatch(line.Text, -1) {
				named[m[1]] = true
			}
		}
	}
	named["."] = named["veche"]
	part := regexp.MustCompile(`^((internal|test|web|cmd)/)?[^/]+`)
	for _, file := range Files(t, ".go") {
		if dir := part.FindString(path.Dir(file)); !named[dir] {
			t.Errorf("ARCHITECTURE.md has no row for %s", dir)
			named[dir] = true // one error is enough
		}
	}
}

// Goal: each test that a page names exists. Method: look for its function in the tests of Go and Erlang.
func TestPages_TestsExist(t *testing.T) {
	var tests strings.Builder
	for _, suffix := range []string{"_test.go", "_tests.erl"} {
		for _, file := range Files(t, suffix) {
			tests.WriteString(Read(t, file))
		}
	}
	named := regexp.MustCompile(`^(Test[A-Z]\w*_\w+)$|^\w+_tests:(\w+)$`)
	found := 0
	for _, p := range Pages(t) {
		for _, piece := range p.Code {
			if m := named.FindStringSubmatch(piece.Text); m != nil && piece.Inline {
				found++
				if name := m[1] + m[2] + "("; !strings.Contains(tests.String(), "\nfunc "+name) && !strings.Contains(tests.String(), "\n"+name) {
					t.Errorf("%s:%d names the test %s, which does not exist", p.Path, piece.Line, piece.Text)
				}
			}
		}
	}
	if found == 0 {
		t.Error("no page names a test")
	}
}
