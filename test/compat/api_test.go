//go:build api

package compat

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"veche/test/internal/releases"
)

// The incompatible changes that apidiff finds since the last release are exactly those in its
// api.txt. A line there is the beginning of one of apidiff's; one that begins with ? need
// not occur.
func TestAPI_ChangesAreListed(t *testing.T) {
	dir := t.TempDir()
	apidiff := filepath.Join(dir, "apidiff")
	_, err := run("apidiff", "go", "build", "-o", apidiff, "golang.org/x/exp/cmd/apidiff")
	check(t, err)
	export := func(t *testing.T, name, sources string) {
		_, err := run(sources, apidiff, "-m", "-w", filepath.Join(dir, name), "veche")
		check(t, err)
	}
	export(t, "today", "../..")
	compare := func(t *testing.T, r releases.Release) {
		release, sources := r.Commit, checkout(t, r)
		export(t, release, sources)
		report, err := run(dir, apidiff, "-m", "-incompatible", release, "today")
		check(t, err)
		changes := slices.Collect(strings.Lines(report))
		for line := range strings.Lines(text(t, os.DirFS("testdata"), release+"/api.txt")) {
			line, optional := strings.CutPrefix(strings.TrimSpace(line), "? ")
			if line == "" || line[0] == '#' {
				continue
			}
			before := len(changes)
			changes = slices.DeleteFunc(changes, func(c string) bool { return strings.HasPrefix(c, "- "+line) })
			if len(changes) == before && !optional {
				t.Errorf("%s/api.txt lists a change that does not exist: %s", release, line)
			}
		}
		if len(changes) > 0 {
			t.Errorf("programs written against %s would break:\n%s", release, strings.Join(changes, ""))
		}
	}
	compare(t, releases.Last())
}
