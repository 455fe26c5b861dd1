package tree

import (
	"go/build"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// isQuick reports whether a file is a test that needs no build tag.
func isQuick(f goFile) bool {
	matches, _ := build.Default.MatchFile(f.dir, path.Base(f.path)) // it has been read before
	return f.test && matches
}

// isVirtual reports whether such a file has tests in virtual time.
func isVirtual(f goFile) bool {
	return isQuick(f) && (strings.Contains(f.text, "synctest.Test(") || strings.Contains(f.text, ".Virtual("))
}

// Goal: a busy machine cannot fail the pure and virtual tiers. Method: look for the calls that open real ports and
// start processes. The examples are for users, and this package asks only go list.
func TestTiers_OnlySystemTestsUseTheMachine(t *testing.T) {
	machine := regexp.MustCompile(`\b(Processes|child\.Start|exec\.Command\w*|net\.Listen\w*|HoldPorts|httptest\.New\w*Server|cluster\.New|testenv\.(FreeAddr|Listen|\w*Veche|Program|Self))\(`)
	found := 0
	for _, f := range sources(t) {
		call := machine.FindString(f.text)
		if call == "" || f.dir == "test/tree" || path.Base(f.path) == "example_test.go" {
			continue
		}
		if found++; isQuick(f) {
			t.Errorf("%s calls %s), and so needs the build tag system", f.path, call)
		}
	}
	if found == 0 {
		t.Error("no file has such a call")
	}
}

// Goal: no suite builds a harness of its own on package cluster, which is for the demo and the benchmarks.
func TestTiers_SuitesUseTheBed(t *testing.T) {
	for _, f := range sources(t) {
		allowed := []string{"internal/local/bench", "internal/local/demo", "test/tree"}
		if f.test && strings.Contains(f.text, "cluster.Options{") && !slices.Contains(allowed, f.dir) {
			t.Errorf("%s should start its servers with package testbed", f.path)
		}
	}
}
