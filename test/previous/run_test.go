//go:build system

package main

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testenv"
)

// Goal: a test that hangs, panics or exits fails by itself, and each other one gets its own verdict.
func TestRunAll_GivesEachTestItsVerdict(t *testing.T) {
	tree := t.TempDir()
	testenv.Check(t, os.CopyFS(tree, os.DirFS("testdata")))
	testenv.Check(t, os.WriteFile(filepath.Join(tree, "go.mod"), []byte("module sample\n\ngo 1.27\n"), 0o600))
	tests, err := suite{tags: "sample"}.compile(t.Context(), tree, "sample")
	testenv.Check(t, err)
	got := map[string]string{}
	runAll(t.Context(), tests, 2, 5*time.Second, func(o outcome) {
		got[o.name] = fmt.Sprint(o.failed, o.skipped)
		if o.name == "TestHangs" && !strings.Contains(string(o.output), "time.Sleep") {
			t.Errorf("the test that hangs has printed no stacks:\n%s", o.output)
		}
	})
	want := map[string]string{
		"TestHangs": "[TestHangs] false", "TestPanics": "[TestPanics] false", "TestExits": "[TestExits] false",
		"TestFailsInPart": "[TestFailsInPart/bad/inner TestFailsInPart/worse] false",
		"TestSkips":       "[] true", "TestPasses": "[] false",
	}
	if !maps.Equal(got, want) {
		t.Errorf("the verdicts are %v, want %v", got, want)
	}
}
