//go:build mutants

package mutants

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"
)

// trial runs mutants against the checks that they name. It never writes to the tree.
type trial struct {
	root    string        // of the tree
	scratch string        // for programs and overlays
	timeout time.Duration // after which a test counts as hung
	short   bool          // tests are built and run as in make test

	shared   map[string]string // the files that have switches, by path
	switched map[*Mutant]bool  // the mutants in those files
	tests    map[string]bool   // the names of the tests that are checks

	programs sync.Map // package → func() (string, error), its program with the shared files
	passed   sync.Map // Mutant.FoundBy → func() (string, error), its result without a mutant
}

// newTrial prepares a trial of some mutants. What is wrong with one of them is left for try to report.
func newTrial(root, scratch string, some ...*Mutant) *trial {
	r := &trial{root: root, scratch: scratch, timeout: 2 * time.Minute, switched: map[*Mutant]bool{}, tests: map[string]bool{"TestMain": true}}
	all := switches{map[string]source{}, map[string][]insertion{}}
	for _, m := range some {
		if c, err := parseCheck(m.FoundBy); err == nil && c.layer == Unit {
			r.tests[c.args[0]] = true
		}
		before, after, err := r.patched(m)
		r.switched[m] = err == nil && all.add(m.Name, before, after)
	}
	r.shared = all.files()
	return r
}

// try returns nil if the check of m passes without m and fails with it.
func (r *trial) try(m *Mutant) error {
	c, err := parseCheck(m.FoundBy)
	if err != nil {
		return err
	}
	program, err := once(&r.programs, c.program, func() (string, error) { return r.build(c, nil) })
	if err != nil {
		return err
	}
	failure, err := once(&r.passed, m.FoundBy, func() (string, error) { return r.run(c, program, "") })
	if err != nil {
		return fmt.Errorf("without the mutant: %w", err)
	}
	if failure != "" {
		return fmt.Errorf("%s fails without the mutant:\n%s", m.FoundBy, failure)
	}
	if !r.switched[m] {
		_, after, err := r.patched(m)
		if err != nil {
			return err
		}
		if program, err = r.build(c, after); err != nil {
			return err
		}
		defer os.Remove(program)
	}
	if failure, err = r.run(c, program, m.Name); err == nil && failure == "" {
		err = fmt.Errorf("the mutant survives %s: %s", m.FoundBy, m.Fault)
	}
	return err
}

// once returns the result of the first f that was passed with key.
func once(results *sync.Map, key string, f func() (string, error)) (string, error) {
	first, _ := results.LoadOrStore(key, sync.OnceValues(f))
	return first.(func() (string, error))()
}

// build returns the path of the program of c, compiled with the shared files, or own ones in their
// place. With -trimpath the build cache serves a clone in any directory.
func (r *trial) build(c check, own map[string]string) (string, error) {
	dir, err := os.MkdirTemp(r.scratch, "")
	if err != nil {
		return "", err
	}
	files := maps.Clone(r.shared)
	maps.Copy(files, own)
	if c.layer == Unit {
		if err := r.dropOtherTests(c, files); err != nil {
			return "", err
		}
	}
	overlay, err := writeOverlay(dir, files)
	if err != nil {
		return "", err
	}
	program, args := filepath.Join(dir, "check"), []string{"build"}
	if c.layer == Unit {
		tags := "-tags=mutants" // it leaves out tests that are slow to link
		if !r.short {
			tags += ",system,postgres"
		}
		args = []string{"test", "-c", "-vet=off", tags}
	}
	if c.program == programTests {
		if err := r.compile([]string{"build"}, overlay, filepath.Join(dir, "veche"), "cmd/veche"); err != nil {
			return "", err
		}
	}
	return program, r.compile(args, overlay, program, c.program)
}

// programTests is the package whose tests run the program veche, so that must have the mutants too.
const programTests = "test/elect"

// compile runs the go command with args, and writes the program of a package to a path.
func (r *trial) compile(args []string, overlay, path, pkg string) error {
	args = append(args, "-trimpath", "-buildvcs=false", "-gcflags=./...=-dwarf=false", "-ldflags=-s -w")
	cmd := exec.Command("go", append(args, "-overlay", overlay, "-o", path, "./"+pkg)...)
	cmd.Dir, cmd.Env = r.root, append(os.Environ(), "CGO_ENABLED=0", "GOGC=off", "GOMEMLIMIT=768MiB")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s does not build: %w\n%s", pkg, err, out)
	}
	return nil
}

// patched returns the old and the new text of each file that m changes.
func (r *trial) patched(m *Mutant) (before, after map[string]string, err error) {
	before, after = map[string]string{}, map[string]string{}
	for _, p := range m.Files {
		original, err := os.ReadFile(filepath.Join(r.root, p.Path))
		if err != nil {
			return nil, nil, err
		}
		before[p.Path] = string(original)
		if after[p.Path], err = p.Apply(cmp.Or(after[p.Path], before[p.Path])); err != nil {
			return nil, nil, err
		}
	}
	return before, after, nil
}

var testFunc = regexp.MustCompile(`(?m)^func (Test|Fuzz|Benchmark|Example)\w*\(`)

// dropOtherTests adds the test files of c to files, with the tests that are no checks renamed to _.
// The compiler generates no code for those, which saves a third of its time.
func (r *trial) dropOtherTests(c check, files map[string]string) error {
	tree := os.DirFS(r.root)
	names, err := fs.Glob(tree, path.Join(c.program, "*_test.go"))
	if err != nil {
		return err
	}
	for _, name := range names {
		text, err := fs.ReadFile(tree, name)
		if err != nil {
			return err
		}
		files[name] = testFunc.ReplaceAllStringFunc(string(text), func(head string) string {
			if r.tests[head[len("func "):len(head)-1]] {
				return head
			}
			return "func _("
		})
	}
	return nil
}

// writeOverlay writes files to dir, and returns the argument of go build -overlay.
func writeOverlay(dir string, files map[string]string) (string, error) {
	replace := map[string]string{}
	for name, text := range files {
		replace[name] = filepath.Join(dir, strconv.Itoa(len(replace)))
		if err := os.WriteFile(replace[name], []byte(text), 0o600); err != nil {
			return "", err
		}
	}
	list, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return "", err
	}
	name := filepath.Join(dir, "overlay.json")
	return name, os.WriteFile(name, list, 0o600)
}

// run returns how c fails with a mutant turned on, or "" if it passes. An error means that it did neither.
func (r *trial) run(c check, path, mutant string) (failure string, err error) {
	var f *Find
	program := command{path: path, dir: r.root, env: []string{switchVariable + "=" + mutant}}
	if strings.HasPrefix(c.program, "internal/sim") || c.layer == Story {
		program.env = append(program.env, "GOGC=400") // as in make test: their heaps are small
	}
	if c.program == programTests {
		program.env = append(program.env, "VECHE_PROGRAMS="+filepath.Dir(path))
	}
	switch c.layer {
	case Unit:
		return r.runTest(c, program)
	case Explorer:
		f, err = runExplorer(program, c.args...)
	default:
		f, err = runExam(program, c.args...)
	}
	if f == nil {
		return "", err
	}
	return fmt.Sprintf("%+v", *f), nil
}

func (r *trial) runTest(c check, program command) (failure string, err error) {
	name := c.args[0]
	program.dir = filepath.Join(r.root, c.program)
	out, said, failed, err := program.run("-test.v", "-test.failfast", "-test.timeout", r.timeout.String(),
		"-test.short="+strconv.FormatBool(r.short), "-test.run", "^"+name+"$")
	reports := func(result string) bool { return bytes.Contains(out, []byte("--- "+result+": "+name+" (")) }
	switch {
	case err != nil:
		return "", err
	case failed && reports("FAIL"):
		return string(out), nil
	case failed:
		return "", fmt.Errorf("%s hangs or its process dies, which is no verdict:\n%s%s", name, out, said)
	case !reports("PASS"):
		return "", fmt.Errorf("%s runs no test called %s", c.program, name)
	}
	return "", nil
}
