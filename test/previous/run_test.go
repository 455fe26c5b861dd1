//go:build system

package main

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testenv"
	"veche/test/internal/testsource"
)

func sampleTests(t *testing.T) []test {
	tree := t.TempDir()
	testenv.Check(t, os.CopyFS(tree, os.DirFS("testdata")))
	testenv.Check(t, os.WriteFile(filepath.Join(tree, "go.mod"), []byte("module sample\n\ngo 1.27\n"), 0o600))
	s := suite{tags: "sample"}
	tests, err := s.tests(t.Context(), tree, "sample")
	testenv.Check(t, err)
	testenv.Check(t, s.compile(t.Context(), tests[0]))
	return tests
}

// Goal: only a test that today's suite runs unchanged is left out. Method: today's sample has one test changed, and
// one moved to a file of another suite.
func TestCheck_LeavesOutOnlyUnchangedTests(t *testing.T) {
	tests := sampleTests(t)
	released, today := filepath.Dir(tests[0].dir), t.TempDir()
	testenv.Check(t, os.CopyFS(today, os.DirFS(released)))
	t.Chdir(today)
	const moved = "func TestPasses(t *testing.T) {}\n"
	for file, edit := range map[string]*strings.Replacer{
		"sample/sample_test.go":   strings.NewReplacer("os.Exit(3)", "os.Exit(4)", moved, ""),
		"sample/untagged_test.go": strings.NewReplacer("func Test", moved+"func Test"),
	} {
		text, err := os.ReadFile(file)
		testenv.Check(t, err)
		testenv.Check(t, os.WriteFile(file, []byte(edit.Replace(string(text))), 0o600))
	}
	tests[0].listed = []string{tests[0].name}
	all := "TestHangs TestHangsInPart TestPanics TestExits TestFailsInPart TestSkips TestPasses"
	for _, x := range []struct {
		whole      bool
		only, want string
	}{{false, "", "TestHangs TestExits TestPasses"}, {true, "", all}, {false, "Test", all}} {
		c := check{only: regexp.MustCompile(x.only), counts: map[string]int{},
			released: testsource.NewTree(os.DirFS(released)), today: testsource.NewTree(os.DirFS(today))}
		kept, err := c.dropUnchanged(t.Context(), suite{tags: "sample", whole: x.whole}, "sample", tests)
		testenv.Check(t, err)
		var names []string
		for _, k := range kept {
			names = append(names, k.name)
		}
		if got := strings.Join(names, " "); got != x.want {
			t.Errorf("%+v keeps %s", x, got)
		}
	}
}

// Goal: what is listed as failing ends at its own limit, and hides no other failure of its test.
func TestRunAll_EndsListedTestsEarly(t *testing.T) {
	listed := map[string][]string{"TestHangs": {"TestHangs"}, "TestHangsInPart": {"TestHangsInPart/waits_(long)"}}
	tests := slices.DeleteFunc(sampleTests(t), func(x test) bool { return listed[x.name] == nil })
	for k := range tests {
		tests[k].listed = listed[tests[k].name]
	}
	var got []string
	runAll(t.Context(), tests, 2, limits{usual: time.Hour, listed: time.Second}, func(o outcome) {
		got = append(got, o.failed...)
	})
	want := []string{"TestHangs", "TestHangsInPart/bad", "TestHangsInPart/waits_(long)"}
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Errorf("the failures are %q, want %q", got, want)
	}
}

// Goal: a test that hangs, panics or exits fails by itself, and each other one gets its own verdict.
func TestRunAll_GivesEachTestItsVerdict(t *testing.T) {
	tests := sampleTests(t)
	got := map[string]string{}
	runAll(t.Context(), tests, 2, limits{usual: 5 * time.Second}, func(o outcome) {
		got[o.name] = fmt.Sprint(o.failed, o.skipped)
		if o.name == "TestHangs" && !strings.Contains(string(o.output), "time.Sleep") {
			t.Errorf("the test that hangs has printed no stacks:\n%s", o.output)
		}
	})
	want := map[string]string{
		"TestHangs": "[TestHangs] false", "TestPanics": "[TestPanics] false", "TestExits": "[TestExits] false",
		"TestFailsInPart": "[TestFailsInPart/bad/inner TestFailsInPart/worse] false",
		"TestHangsInPart": "[TestHangsInPart] false", "TestSkips": "[] true", "TestPasses": "[] false",
	}
	if !maps.Equal(got, want) {
		t.Errorf("the verdicts are %v, want %v", got, want)
	}
}
