//go:build mutants

package mutants

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// Goal: every mutant is found by the check that its patch names. Method: run that check
// without the mutant and with it. With -short, it only counts the mutants whose checks find them in make test.
func TestPinned_EveryMutantIsFound(t *testing.T) {
	some := chosen(t)
	all := len(some)
	if testing.Short() { // make test explores fewer states than a check
		some = slices.DeleteFunc(some, func(m *Mutant) bool { return strings.HasPrefix(m.FoundBy, string(Explorer)) })
	}
	r := newTrial(root, t.TempDir(), some...)
	r.short = testing.Short()
	// With a mutant, a test of real servers may wait for a minute before it fails. So those begin
	// first, and there are more workers than cores.
	waits := regexp.MustCompile(`^test (server|internal/daemon) `).MatchString
	late := slices.DeleteFunc(slices.Clone(some), func(m *Mutant) bool { return waits(m.FoundBy) })
	some = append(slices.DeleteFunc(some, func(m *Mutant) bool { return !waits(m.FoundBy) }), late...)
	var done, found atomic.Int32
	inParallel(len(some), workers()+1, func(_, k int) {
		m, began := some[k], time.Now()
		err := r.try(m)
		switch n := done.Add(1); {
		case err != nil && r.short:
			t.Logf("%3d/%d %s is left to the release check: %v", n, len(some), m.Name, err)
		case err != nil:
			t.Errorf("%s: %v\nrepeat: make mutants NAME=%[1]s\nlook for another check: make mutants-search NAME=%[1]s", m.Name, err)
		default:
			found.Add(1)
			t.Logf("%3d/%d %4.1fs %s: %s", n, len(some), time.Since(began).Seconds(), m.Name, m.FoundBy)
		}
	})
	t.Logf("%d of %d mutants are found", found.Load(), all)
}

// module writes a module whose code has the function one. TestOne passes if that returns 1.
func module(t *testing.T, code string) (dir string) {
	dir = t.TempDir()
	for name, text := range map[string]string{
		"go.mod": "module one\n",
		"one.go": "package one\n" + code,
		"one_test.go": `package one
import "testing"
func TestOne(t *testing.T) { if one() != 1 { t.Fail() } }
func TestBroken(t *testing.T) { t.Fail() }`,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// Goal: mutants that share a program act one at a time, and as their patches say. Method: harmful and
// harmless mutants of the same functions; those that cannot have a switch get their own program.
func TestPinned_MutantsOfOneProgramAreApart(t *testing.T) {
	dir := module(t, `const start = 0
type sum struct{ n int }
func (s *sum) add(list ...int) { for _, n := range list { s.n += n } }
func first(n, _ int) int { return n }
func one() int { s := sum{start}; s.add(3, -2); return first(s.n, 0) }`)
	imports := Hunk{"package one\n", "package one\nimport \"math\"\n"}
	cases := []struct {
		hunks           []Hunk
		switched, found bool
	}{
		{[]Hunk{{"s.n += n", "s.n -= n"}}, true, true},
		{[]Hunk{{"s.n += n", "s.n = n + s.n"}}, true, false},
		{[]Hunk{{"s.n += n", "s.n -= n"}, {"3, -2", "-3, 2"}}, true, false},
		{[]Hunk{imports, {"3, -2", "math.MaxInt8"}}, true, true},
		{[]Hunk{imports, {"3, -2", "math.MaxInt8, -126"}}, true, false},
		{[]Hunk{{"start = 0", "start = 1"}}, false, true},
		{[]Hunk{{"return n }", "return +n }"}}, false, false},
	}
	var some []*Mutant
	for k, c := range cases {
		some = append(some, &Mutant{Name: fmt.Sprint("m", k), FoundBy: "test . TestOne", Files: []FilePatch{{"one.go", c.hunks}}})
	}
	r := newTrial(dir, t.TempDir(), some...)
	for k, c := range cases {
		err := r.try(some[k])
		if r.switched[some[k]] != c.switched || (err == nil) != c.found || err != nil && !strings.Contains(err.Error(), "survives") {
			t.Errorf("%+v: switched is %v, and the result %v", c, r.switched[some[k]], err)
		}
	}
}

// Goal: only a test that passes without a mutant and fails with it counts as a find. Method:
// mutants of a module with one function.
func TestPinned_OnlyAFailureIsAFind(t *testing.T) {
	dir := module(t, "func one() int {\nreturn 1\n}\n")
	timeout := time.Minute
	try := func(test, body string) error {
		m := &Mutant{Name: "m", FoundBy: "test . " + test, Files: []FilePatch{{"one.go", []Hunk{{"return 1", body}}}}}
		r := newTrial(dir, t.TempDir(), m)
		r.timeout = timeout
		return r.try(m)
	}
	if err := try("TestOne", "return 2"); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ test, body, want string }{
		{"TestOne", "return 2 - 1", "survives"},
		{"TestOne", "return two", "does not build"},
		{"TestOne", "go panic(0); select {}", "no verdict"},
		{"TestOn", "return 2", "no test called"},
		{"TestBroken", "return 2", "fails without the mutant"},
	} {
		if err := try(c.test, c.body); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s with %q: %v; want %q", c.test, c.body, err, c.want)
		}
	}
	timeout = 100 * time.Millisecond
	if err := try("TestOne", "select {}"); err == nil || !strings.Contains(err.Error(), "test timed out") {
		t.Errorf("a mutant that hangs: %v", err)
	}
}

// Goal: a story or scope that does not exist neither passes nor finds anything.
func TestPinned_UnknownChecksAreRefused(t *testing.T) {
	r := newTrial(root, t.TempDir())
	for text, want := range map[string]string{
		"story untold":        "no story",
		"explorer nowhere 10": "no such scope",
	} {
		if err := r.try(&Mutant{FoundBy: text}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v; want %q", text, err, want)
		}
	}
}
