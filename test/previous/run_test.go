//go:build system

package main

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testenv"
)

func sampleTests(t *testing.T) []test {
	tree := t.TempDir()
	testenv.Check(t, os.CopyFS(tree, os.DirFS("testdata")))
	testenv.Check(t, os.WriteFile(filepath.Join(tree, "go.mod"), []byte("module sample\n\ngo 1.27\n"), 0o600))
	tests, err := suite{tags: "sample"}.compile(t.Context(), tree, "sample")
	testenv.Check(t, err)
	return tests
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
