//go:build mutants

package mutants

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strconv"
	"sync"
	"time"
)

// trial runs mutants against the checks that they name. It never writes to the tree.
type trial struct {
	root    string        // of the tree
	scratch string        // for programs and overlays
	timeout time.Duration // after which a test counts as hung
	sound   sync.Map      // package → func() (string, error), its program without a mutant
	passed  sync.Map      // Mutant.FoundBy → func() (string, error), its result without a mutant
}

// try returns nil if the check of m passes without m and fails with it.
func (r *trial) try(m *Mutant) error {
	c, err := parseCheck(m.FoundBy)
	if err != nil {
		return err
	}
	sound, err := once(&r.sound, c.program, func() (string, error) { return r.build(c, nil) })
	if err != nil {
		return err
	}
	failure, err := once(&r.passed, m.FoundBy, func() (string, error) { return r.run(c, sound) })
	if err != nil {
		return fmt.Errorf("without the mutant: %w", err)
	}
	if failure != "" {
		return fmt.Errorf("%s fails without the mutant:\n%s", m.FoundBy, failure)
	}
	mutated, err := r.build(c, m.Files)
	if err != nil {
		return err
	}
	if failure, err = r.run(c, mutated); err == nil && failure == "" {
		err = fmt.Errorf("the mutant survives %s: %s", m.FoundBy, m.Fault)
	}
	return errors.Join(err, os.RemoveAll(filepath.Dir(mutated)))
}

// once returns the result of the first f that was passed with key.
func once(results *sync.Map, key string, f func() (string, error)) (string, error) {
	first, _ := results.LoadOrStore(key, sync.OnceValues(f))
	return first.(func() (string, error))()
}

// build returns the path of the program of c, compiled with the patches.
//
// Compiling takes longer than most checks, so this module is compiled without optimization
// or debug information. With -trimpath the build cache serves a clone in any directory.
func (r *trial) build(c check, patches []FilePatch) (string, error) {
	dir, err := os.MkdirTemp(r.scratch, "")
	if err != nil {
		return "", err
	}
	files, err := r.patched(patches)
	if err == nil && c.layer == Unit && patches != nil {
		err = r.dropOtherTests(c, files)
	}
	if err != nil {
		return "", err
	}
	overlay, err := writeOverlay(dir, files)
	if err != nil {
		return "", err
	}
	program, args := filepath.Join(dir, "check"), []string{"build"}
	if c.layer == Unit {
		args = []string{"test", "-c", "-vet=off", "-tags=mutants"} // which leaves out tests that are slow to link
	}
	cmd := exec.Command("go", append(args, "-trimpath", "-buildvcs=false", "-gcflags=./...=-N -l -dwarf=false", "-ldflags=-s -w",
		"-overlay", overlay, "-o", program, "./"+c.program)...)
	cmd.Dir, cmd.Env = r.root, append(os.Environ(), "CGO_ENABLED=0", "GOGC=off", "GOMEMLIMIT=768MiB")
	if patches != nil {
		cmd.Env = append(cmd.Env, "GOMAXPROCS=1") // the other cores have their own mutants
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("%s does not build: %w\n%s", c.program, err, out)
	}
	return program, nil
}

// patched returns the new text of each file that the patches change.
func (r *trial) patched(patches []FilePatch) (map[string]string, error) {
	files := map[string]string{}
	for _, p := range patches {
		original, err := os.ReadFile(filepath.Join(r.root, p.Path))
		if err != nil {
			return nil, err
		}
		if files[p.Path], err = p.Apply(cmp.Or(files[p.Path], string(original))); err != nil {
			return nil, err
		}
	}
	return files, nil
}

var testFunc = regexp.MustCompile(`(?m)^func (Test|Fuzz|Benchmark|Example)\w*\(`)

// dropOtherTests adds the test files of c to files, with all other tests renamed to _. The
// compiler generates no code for those, which saves a third of its time.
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
			if head == "func TestMain(" || head == "func "+c.args[0]+"(" {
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

// run returns how c fails, or "" if it passes. An error means that it did neither.
func (r *trial) run(c check, program string) (failure string, err error) {
	var f *Find
	switch c.layer {
	case Unit:
		return r.runTest(c, program)
	case Explorer:
		f, err = runExplorer(r.root, program, c.args...)
	default:
		f, err = runExam(r.root, program, c.args...)
	}
	if f == nil {
		return "", err
	}
	return fmt.Sprintf("%+v", *f), nil
}

func (r *trial) runTest(c check, program string) (failure string, err error) {
	name := c.args[0]
	out, said, failed, err := run(filepath.Join(r.root, c.program), program,
		"-test.v", "-test.failfast", "-test.timeout", r.timeout.String(), "-test.run", "^"+name+"$")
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
