package tree

import (
	"bytes"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
)

// goFile is one parsed source file of the tree.
type goFile struct {
	path string // from the root, with slashes
	dir  string
	test bool
	set  *token.FileSet
	ast  *ast.File
	text string
}

// sources returns every Go file of this module.
func sources(t *testing.T) []goFile {
	t.Helper()
	all, err := parseSources()
	if err != nil {
		t.Fatal(err)
	}
	return all
}

var parseSources = sync.OnceValues(func() (all []goFile, err error) {
	err = filepath.WalkDir(".", func(p string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() {
			if p != "." && (strings.HasPrefix(d.Name(), ".") || d.Name() == "testdata" || hasModule(p)) {
				return filepath.SkipDir
			}
			return nil
		}
		if !strings.HasSuffix(p, ".go") {
			return nil
		}
		text, err := os.ReadFile(p)
		if err != nil {
			return err
		}
		set := token.NewFileSet()
		f, err := parser.ParseFile(set, p, text, parser.ParseComments)
		if err != nil {
			return err
		}
		p = filepath.ToSlash(p)
		all = append(all, goFile{path: p, dir: path.Dir(p), test: strings.HasSuffix(p, "_test.go"), set: set, ast: f, text: string(text)})
		return nil
	})
	return all, err
})

// hasModule says whether a folder is a module of its own, which this test leaves alone.
func hasModule(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, "go.mod"))
	return err == nil && dir != "."
}

func read(t *testing.T, name string) string {
	t.Helper()
	b, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// pureRooms have no clock, disk, net, lock or goroutine of their own. Nor has any package of internal/rules.
var pureRooms = []string{
	"raft", "raft/explain", "internal/state/store", "internal/sim", "wal",
	"internal/consensus/capacity", "internal/consensus/format2", "internal/consensus/progress", "internal/consensus/replica", "internal/consensus/survivor",
	"internal/state/btree", "internal/state/zkwire", "internal/state/znode", "internal/protocols/zkauth", "internal/protocols/zkconn",
}

func isPure(dir string) bool {
	return slices.Contains(pureRooms, dir) || isWithin(dir, "internal/rules")
}

// machineFiles of the pure rooms meet the machine; their build tag keeps them
// out of the browser.
var machineFiles = []string{"wal/osfs.go", "wal/osfs_linux.go", "wal/osfs_unix.go", "wal/osfs_windows.go"}

// Goal: the pure rooms stay pure. Method: look at their direct imports and for
// `go` statements; files that meet the machine are few, named, and have a tag.
func TestTidy_PureRoomsArePure(t *testing.T) {
	forbidden := []string{"fmt", "encoding/json", "log", "log/slog", "net", "math/rand", "math/rand/v2", "crypto/rand",
		"time", "sync", "sync/atomic", "reflect", "os"}
	met := map[string]bool{}
	for _, f := range sources(t) {
		if f.test || !isPure(f.dir) {
			continue
		}
		if slices.Contains(machineFiles, f.path) {
			met[f.path] = true
			if head, _, _ := strings.Cut(f.text, "package "); !strings.Contains(head, "!wasip1") && !strings.HasSuffix(f.path, "_linux.go") {
				t.Errorf("%s meets the machine and must begin with a build tag that keeps it out of the browser", f.path)
			}
			continue
		}
		for _, im := range f.ast.Imports {
			p := strings.Trim(im.Path.Value, `"`)
			if f.dir == "wal" && (p == "sync" || p == "veche/internal/sys/longlock") {
				continue // the keeper prepares a segment while the writer appends
			}
			if f.dir == "internal/sim" && p == "veche/internal/state/values" {
				continue // it has locks, which the simulator's one goroutine never finds taken
			}
			if dir, ours := folderOf(p); slices.Contains(forbidden, p) || ours && !isPure(dir) {
				t.Errorf("%s imports %s", f.path, p)
			}
		}
		ast.Inspect(f.ast, func(n ast.Node) bool {
			if g, ok := n.(*ast.GoStmt); ok {
				t.Errorf("%s starts a goroutine", f.set.Position(g.Pos()))
			}
			return true
		})
	}
	for _, p := range machineFiles {
		if !met[p] {
			t.Errorf("%s is listed as meeting the machine, but does not exist", p)
		}
	}
}

// Goal: what the browser will link stays small. Method: ask the go command what
// the simulator pulls in for WebAssembly.
func TestTidy_SimulatorLinksNothingHeavy(t *testing.T) {
	cmd := exec.Command("go", "list", "-deps", "./internal/sim")
	cmd.Env = append(os.Environ(), "GOOS=wasip1", "GOARCH=wasm", "CGO_ENABLED=0")
	var errs bytes.Buffer
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go list: %v\n%s", err, errs.String())
	}
	deps := strings.Fields(string(out))
	if len(deps) < 10 {
		t.Fatalf("go list gave only %q", deps)
	}
	for _, d := range deps {
		switch {
		case d == "fmt", d == "encoding/json", d == "log", d == "log/slog", d == "net", strings.HasPrefix(d, "net/"),
			d == "math/rand", d == "math/rand/v2", strings.HasPrefix(d, "crypto/"), strings.Contains(d, "protobuf"):
			t.Errorf("the simulator links %s", d)
		}
	}
}

// Goal: only the program reads etcd's files. Method: ask the go command for all that a server links.
func TestTidy_ServerLinksNoBbolt(t *testing.T) {
	out, err := exec.Command("go", "list", "-deps", ".", "./internal/daemon/server", "./internal/daemon").Output()
	if err != nil || strings.Contains(string(out), "go.etcd.io/bbolt") {
		t.Errorf("a server links bbolt, or go list fails: %v", err)
	}
}

// Goal: only the program links Pebble. Method: ask the go command for all that the libraries and the
// browser's model link.
func TestTidy_LibrariesLinkNoPebble(t *testing.T) {
	for packages, env := range map[string][]string{". ./elect ./internal/daemon/server ./vechetest": nil,
		"./internal/sim/model/...": {"GOOS=wasip1", "GOARCH=wasm"}} {
		cmd := exec.Command("go", strings.Fields("list -deps "+packages)...)
		cmd.Env = append(os.Environ(), env...)
		out, err := cmd.Output()
		if err != nil || !strings.Contains(string(out), "veche/raft") || strings.Contains(string(out), "cockroachdb") {
			t.Errorf("%v link Pebble, or go list fails: %v", packages, err)
		}
	}
}

// Goal: a program that imports elect depends on no other module. Method: ask the go command for the
// modules that it links on each system.
func TestTidy_ElectLinksNoOtherModule(t *testing.T) {
	for _, system := range []string{"linux", "darwin", "windows"} {
		cmd := exec.Command("go", "list", "-deps", "-f", "{{with .Module}}{{.Path}}{{end}}", "./elect")
		cmd.Env = append(os.Environ(), "GOOS="+system, "GOARCH=amd64")
		out, err := cmd.Output()
		own := []string{strings.TrimSuffix("veche/", "/")} // a release renames the module in this form
		if modules := slices.Compact(strings.Fields(string(out))); err != nil || !slices.Equal(modules, own) {
			t.Errorf("on %s, elect links the modules %v: %v", system, modules, err)
		}
	}
}

// Goal: the service's core knows no protocol. Method: ask the go command for all that it links.
func TestTidy_ServiceLinksNoProtocol(t *testing.T) {
	out, err := exec.Command("go", "list", "-deps", "./internal/service").Output()
	deps := strings.Fields(string(out))
	if err != nil || !slices.Contains(deps, "veche/internal/state/store") {
		t.Fatalf("go list gave %q, %v", deps, err)
	}
	for _, d := range deps {
		if strings.Contains(d, "grpc") || strings.Contains(d, "etcd") || strings.Contains(d, "protobuf") {
			t.Errorf("internal/service links %s", d)
		}
	}
}

// Goal: every package says what it is. Method: each folder with Go code has a package comment,
// in doc.go or in its only file.
func TestTidy_EveryPackageHasADoc(t *testing.T) {
	has, files := map[string]bool{}, map[string][]goFile{}
	for _, f := range sources(t) {
		if f.test {
			continue
		}
		files[f.dir] = append(files[f.dir], f)
		if path.Base(f.path) == "doc.go" && f.ast.Doc != nil {
			has[f.dir] = true
		}
	}
	for d, all := range files {
		if !has[d] && (len(all) > 1 || all[0].ast.Doc == nil) {
			t.Errorf("%s has no doc.go with a package comment", d)
		}
	}
}

// Goal: no test skips, none sleeps outside virtual time, and nothing starts at import time. Method:
// look for the calls.
func TestTidy_NoSleepNoSkipNoInit(t *testing.T) {
	for _, f := range sources(t) {
		ast.Inspect(f.ast, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.CallExpr:
				s, ok := n.Fun.(*ast.SelectorExpr)
				if !ok {
					return true
				}
				x, _ := s.X.(*ast.Ident)
				switch {
				case x == nil:
				case f.test && x.Name == "time" && s.Sel.Name == "Sleep" && !isVirtual(f):
					t.Errorf("%s: a test sleeps on the real clock", f.set.Position(n.Pos()))
				case f.test && x.Name == "t" && strings.HasPrefix(s.Sel.Name, "Skip"):
					t.Errorf("%s: a test skips", f.set.Position(n.Pos()))
				}
			case *ast.FuncDecl:
				if n.Name.Name == "init" && n.Recv == nil {
					t.Errorf("%s: an init function", f.set.Position(n.Pos()))
				}
			}
			return true
		})
		for _, g := range f.ast.Comments {
			if regexp.MustCompile(`\b(TODO|FIXME|XXX)\b`).MatchString(g.Text()) && f.path != "test/tree/tidy_test.go" {
				t.Errorf("%s: a comment leaves something undone", f.set.Position(g.Pos()))
			}
		}
	}
}

// Goal: no verdict depends on how the tests were started. Method: a package that starts processes
// or reads settings from the environment must call testenv.Isolate. The simulator starts only go.
func TestTidy_TestsAreIsolated(t *testing.T) {
	exposing := []string{"os/exec", "veche/internal/local/cluster", "veche/internal/dev/testbed", "veche/elect",
		"veche/internal/daemon/cli", "veche/internal/daemon/config", "veche/internal/daemon", "veche/internal/elect/steward"}
	tested, exposed, isolated := map[string]bool{}, map[string]bool{}, map[string]bool{}
	for _, f := range sources(t) {
		tested[f.dir] = tested[f.dir] || f.test && !isWithin(f.dir, "internal/sim") && !isWithin(f.dir, "test/mutants")
		isolated[f.dir] = isolated[f.dir] || f.test && strings.Contains(f.text, "\tIsolate()\n") || strings.Contains(f.text, "\ttestenv.Isolate()\n")
		for _, im := range f.ast.Imports {
			exposed[f.dir] = exposed[f.dir] || slices.Contains(exposing, strings.Trim(im.Path.Value, `"`))
		}
	}
	for dir := range tested {
		if tested[dir] && exposed[dir] && !isolated[dir] {
			t.Errorf("%s needs a TestMain that calls testenv.Isolate first", dir)
		}
	}
}

// Goal: a return statement cannot change what a goroutine or a timer works on, as `return nil, err`
// does to a named result. Method: look for the names of results in the functions that those run.
func TestTidy_LateFunctionsUseNoResults(t *testing.T) {
	for _, f := range sources(t) {
		ast.PreorderStack(f.ast, nil, func(n ast.Node, around []ast.Node) bool {
			if id, ok := n.(*ast.Ident); ok && !f.test && isResultOutside(id, around) {
				t.Errorf("%s: %s is a named result, and this function may run after the return", f.set.Position(id.Pos()), id.Name)
			}
			return true
		})
	}
}

// isResultOutside reports whether a go statement or an AfterFunc lies between a name and the function
// whose result it is. The nodes around the name begin with the outermost.
func isResultOutside(id *ast.Ident, around []ast.Node) bool {
	if id.Obj == nil { //nolint:staticcheck // the parser's resolution is right for local variables
		return false
	}
	field, _ := id.Obj.Decl.(*ast.Field) //nolint:staticcheck // as above
	late := false
	for i, n := range slices.Backward(around) {
		var signature *ast.FuncType
		switch n := n.(type) {
		case *ast.FuncDecl:
			signature = n.Type
		case *ast.FuncLit:
			signature = n.Type
		default:
			continue
		}
		if signature.Results != nil && slices.Contains(signature.Results.List, field) {
			return late
		}
		if call, ok := around[i-1].(*ast.CallExpr); ok {
			_, started := around[i-2].(*ast.GoStmt)
			name, _ := call.Fun.(*ast.SelectorExpr)
			late = late || started || name != nil && name.Sel.Name == "AfterFunc"
		}
	}
	return false
}
