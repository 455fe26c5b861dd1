package main

import (
	"fmt"
	"go/format"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/mod/module"
)

// mainModule is the module's path on the main branch.
const mainModule = "veche"

// directive matches the module in a go.mod, also in one that a test has in a string.
var directive = regexp.MustCompile(`(?m)(^module |^\t|require |replace )` + mainModule + `( v0\.0\.0| =>|$)`)

// renamer changes the module's path in source files. The same word is also the name of the
// program and of the default cluster, and begins the magic numbers of files. Those must stay, so
// it is renamed only in imports, in go.mod, and before a directory of the tree.
type renamer struct {
	module   string
	packages *regexp.Regexp
}

// newRenamer returns the renamer for a tree with these top-level directories.
func newRenamer(module string, dirs []string) renamer {
	names := `\.\.\.|"` // a pattern for all packages, and the prefix alone
	for _, d := range dirs {
		names += "|" + regexp.QuoteMeta(d) + `\b`
	}
	return renamer{module, regexp.MustCompile("(^|[\\s\"'`=,(])" + mainModule + "/(" + names + ")")}
}

// renameTree renames the module in a checkout.
func renameTree(root, module string) error {
	entries, err := os.ReadDir(root)
	if err != nil {
		return err
	}
	var dirs []string
	for _, e := range entries {
		if e.IsDir() {
			dirs = append(dirs, e.Name())
		}
	}
	r := newRenamer(module, dirs)
	return filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		before, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		after, err := r.rename(d.Name(), string(before))
		if err != nil {
			return fmt.Errorf("rename the module in %s: %w", path, err)
		}
		return os.WriteFile(path, []byte(after), 0o644) // an existing file keeps its mode
	})
}

// rename returns the new text of a file.
func (r renamer) rename(name, text string) (string, error) {
	kind := filepath.Ext(name)
	if !slices.Contains([]string{".go", ".mod", ".md", ".patch", ".mk"}, kind) && name != "Makefile" && !strings.HasSuffix(name, ".go.txt") {
		return text, nil
	}
	text = r.packages.ReplaceAllString(text, "${1}"+r.module+"/${2}")
	if kind == ".md" { // the import of an example; what pages say of the main branch stays true
		return strings.ReplaceAll(text, "\t"+strconv.Quote(mainModule)+"\n", "\t"+strconv.Quote(r.module)+"\n"), nil
	}
	text = directive.ReplaceAllString(text, "${1}"+r.module+"${2}")
	if _, major, _ := module.SplitPathVersion(r.module); major != "" { // go.mod refuses another major version
		text = strings.ReplaceAll(text, r.module+" v0.0.0", r.module+" "+major[1:]+".0.0")
	}
	if kind != ".go" {
		return text, nil
	}
	file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.ImportsOnly)
	if err != nil {
		return "", err
	}
	for _, im := range slices.Backward(file.Imports) {
		if p := im.Path; p.Value == strconv.Quote(mainModule) {
			text = text[:p.Pos()-file.FileStart] + strconv.Quote(r.module) + text[p.End()-file.FileStart:]
		}
	}
	sorted, err := format.Source([]byte(text))
	return string(sorted), err
}
