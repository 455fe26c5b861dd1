//go:build api

package compat

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"veche/test/internal/releases"
)

// moved are the packages of each release whose types are now aliases of those in another one.
// apidiff reports such an alias as a change, so they are compared with that package instead.
var moved = map[string]map[string]string{
	"0ad6395": {"explore": "sim/explore", "model": "web/model", "host": "internal/consensus/replica"},
}

// split are the packages among which the types of server are divided since a98f0ad. renamed
// has those that also have another name there than in release 0ad6395.
var (
	split   = []string{"internal/service/api", "internal/service/monitor", "internal/service"}
	renamed = strings.NewReplacer("Picture", "Status", "SightReport", "FrameMember", "Watched", "DashboardMember", "WatchConfig", "WatchConfig", "Watch", "Dashboard")
)

// wingPath matches the folders above an internal package. Programs cannot import such a package, so it may move.
var wingPath = regexp.MustCompile(`internal/(\w+/)+`)

// withinSplit returns those changes from server to a package of split that are within a type that
// has moved there, as changes of server. report has the changes of the whole module.
func withinSplit(changes, report, to string) (kept string) {
	for _, m := range regexp.MustCompile(`(?m)^- (?:\(\*)?(\w+).*\n`).FindAllStringSubmatch(changes, -1) {
		if name := m[1]; strings.Contains(report, "- ./server."+name+": changed from "+name+" to veche/"+to+"."+name+"\n") {
			kept += "- ./server." + m[0][2:]
		}
	}
	return kept
}

// onlyMoved reports whether a change is that of types to their aliases.
func onlyMoved(change string, moved map[string]string) bool {
	flat := func(s string) string { return wingPath.ReplaceAllString(s, "internal/") }
	change = flat(change)
	for from, to := range moved {
		change = strings.NewReplacer("veche/"+from+".", "", "veche/"+flat(to)+".", "").Replace(change)
	}
	for _, p := range append([]string{"server"}, split...) {
		change = strings.ReplaceAll(change, "veche/"+flat(p)+".", "")
	}
	_, types, _ := strings.Cut(strings.TrimSpace(change), ": changed from ")
	before, after, ok := strings.Cut(types, " to ")
	return ok && (before == after || strings.HasPrefix(change, "- ./server.") && renamed.Replace(before) == after)
}

// The incompatible changes that apidiff finds since each release are exactly those in its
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
		for from, to := range moved[release] {
			_, err := run(sources, apidiff, "-w", filepath.Join(dir, "package"), "./"+from)
			check(t, err)
			more, err := run("../..", apidiff, "-incompatible", filepath.Join(dir, "package"), "./"+to)
			check(t, err)
			report += strings.ReplaceAll("\n"+more, "\n- ", "\n- "+from+" in "+to+": ")[1:]
		}
		if !r.Has("a98f0ad") {
			_, err = run(sources, apidiff, "-w", filepath.Join(dir, "server"), "./server")
			check(t, err)
			for _, to := range split {
				more, err := run("../..", apidiff, "-incompatible", filepath.Join(dir, "server"), "./"+to)
				check(t, err)
				report += withinSplit(more, report, to)
			}
		}
		changes := slices.DeleteFunc(slices.Collect(strings.Lines(report)), func(c string) bool { return onlyMoved(c, moved[release]) })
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
	for _, r := range releases.All {
		t.Run(r.Commit, func(t *testing.T) { compare(t, r) })
	}
}
