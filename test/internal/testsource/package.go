package testsource

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
)

// A Tree is the sources of a release, or today's. It is not for concurrent use.
type Tree struct {
	files    fs.FS
	packages map[string]*Package
	sums     map[string]string // of files and directories
	pages    []string
}

// A Package is the test code in one directory.
type Package struct {
	tree  *Tree
	dir   string
	own   []*declaration
	named map[string][]*declaration // those and the declarations of the test bed that it imports, by their names
}

// always are the names of what runs with each test of a package.
var always = []string{"TestMain", "init", "_"}

var (
	testName = regexp.MustCompile(`^(Test|Example|Fuzz)`)
	// bedImport matches the import of a package that only tests use.
	bedImport = regexp.MustCompile(`^"veche/((internal/dev|test)/.*)"$`)
)

// NewTree returns the tree whose top is that of files.
func NewTree(files fs.FS) *Tree {
	return &Tree{files: files, packages: map[string]*Package{}, sums: map[string]string{}}
}

// Package reads the test code in a directory, whatever its build tags. A missing directory has none.
func (t *Tree) Package(dir string) (p *Package, err error) {
	if p := t.packages[dir]; p != nil {
		return p, nil
	}
	p = &Package{tree: t, dir: dir, named: map[string][]*declaration{}}
	imported := map[string]bool{dir: true}
	p.own, err = p.read(dir, imported)
	if err != nil {
		return nil, err
	}
	for _, d := range p.own { // other code may call a method through an interface, so it comes with its type
		if d.receiver != "" && (token.IsExported(d.names[0][1:]) || !p.calls(d.names[0])) {
			p.named[d.receiver] = append(p.named[d.receiver], d)
		}
	}
	t.packages[dir] = p
	return p, nil
}

// Tests returns the names of the tests, examples and fuzz targets.
func (p *Package) Tests() (names []string) {
	for _, d := range p.own {
		if name := strings.TrimPrefix(d.names[0], p.dir+"."); testName.MatchString(name) && name != "TestMain" {
			names = append(names, name)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

// Shortened reports whether -short may change a test. The library rapid tries fewer cases with it.
func (p *Package) Shortened(test string) bool {
	return slices.ContainsFunc(p.parts(test), func(d *declaration) bool {
		return strings.Contains(d.text, "testing.Short") || strings.Contains(d.text, "rapid.")
	})
}

// Same reports whether both trees have a test in a directory, and it consists of the same in both.
func Same(a, b *Tree, dir, test string) (bool, error) {
	var sums []string
	for _, t := range []*Tree{a, b} {
		p, err := t.Package(dir)
		if err != nil || p.named[dir+"."+test] == nil {
			return false, err
		}
		sum, err := p.sum(test)
		if err != nil {
			return false, err
		}
		sums = append(sums, sum)
	}
	return sums[0] == sums[1], nil
}

// sum returns a checksum of all that a test consists of. Moving a declaration does not change it.
func (p *Package) sum(test string) (string, error) {
	parts := p.parts(test)
	texts, err := p.data(parts)
	for _, d := range parts {
		texts = append(texts, d.text)
	}
	slices.Sort(texts)
	return fmt.Sprintf("%x", sha256.Sum256([]byte(strings.Join(texts, "\x00")))), err
}

// parts returns the declarations to which a test leads. It leads to a method if it leads to its name and to its type.
func (p *Package) parts(test string) []*declaration {
	var next []string
	for _, name := range append([]string{test}, always...) {
		next = append(next, p.dir+"."+name)
	}
	reached, seen, waiting := map[*declaration]bool{}, map[string]bool{}, map[string][]*declaration{}
	for ; len(next) > 0; next = next[1:] {
		name := next[0]
		if seen[name] {
			continue
		}
		seen[name] = true
		for _, d := range slices.Concat(p.named[name], waiting[name]) {
			if d.receiver != "" && !seen[d.receiver] {
				waiting[d.receiver] = append(waiting[d.receiver], d)
			} else {
				reached[d], next = true, append(next, d.uses...)
			}
		}
	}
	return slices.Collect(maps.Keys(reached))
}

func (p *Package) calls(method string) bool {
	return slices.ContainsFunc(p.own, func(d *declaration) bool { return slices.Contains(d.uses, method) })
}

// read adds the test code of a directory to p.named, with the test bed that it imports. It returns the former.
func (p *Package) read(dir string, imported map[string]bool) (found []*declaration, _ error) {
	names, err := fs.Glob(p.tree.files, path.Join(dir, "*.go"))
	if err != nil {
		return nil, err
	}
	isBed := bedImport.MatchString(`"veche/` + dir + `"`)
	for _, name := range names {
		if isTest := strings.HasSuffix(name, "_test.go"); isTest && dir != p.dir || !isTest && !isBed {
			continue
		}
		source, err := fs.ReadFile(p.tree.files, name)
		if err != nil {
			return nil, err
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, source, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		in := scope{dir: dir, imports: map[string]string{}}
		for _, im := range file.Imports {
			m := bedImport.FindStringSubmatch(im.Path.Value)
			if m == nil {
				continue
			}
			in.imports[cmp.Or(im.Name, ast.NewIdent(path.Base(m[1]))).Name] = m[1]
			if !imported[m[1]] {
				imported[m[1]] = true
				if _, err := p.read(m[1], imported); err != nil {
					return nil, err
				}
			}
		}
		for _, node := range file.Decls {
			d := in.describe(node, string(source[node.Pos()-file.FileStart:node.End()-file.FileStart]))
			for _, name := range d.names {
				p.named[name] = append(p.named[name], d)
			}
			if len(d.names) > 0 {
				found = append(found, d)
			}
		}
	}
	return found, nil
}
