package tree

import (
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// layers are the folders of each layer, from the highest layer to the lowest. The first folder is the one in internal.
type layers [][]string

// readLayers reads the table in ARCHITECTURE.md.
func readLayers(t *testing.T) (all layers) {
	t.Helper()
	row := regexp.MustCompile("(?m)^\\| (`internal/\\w+` \\|[^|]*)\\|")
	for _, m := range row.FindAllStringSubmatch(read(t, "ARCHITECTURE.md"), -1) {
		all = append(all, strings.Fields(strings.NewReplacer("`veche`", ".", "`", "", ",", "", "|", "").Replace(m[1])))
	}
	if len(all) != 11 {
		t.Fatalf("ARCHITECTURE.md has the layers %q, want eleven", all)
	}
	return all
}

// depth returns the index of a folder's layer, or -1 if the folder is above all layers.
func (w layers) depth(dir string) int {
	return slices.IndexFunc(w, func(layer []string) bool {
		return slices.ContainsFunc(layer, func(top string) bool { return isWithin(dir, top) })
	})
}

func isWithin(dir, top string) bool { return dir == top || strings.HasPrefix(dir, top+"/") }

// folderOf returns the folder of an import path, and whether that path is of this module.
func folderOf(imported string) (dir string, ours bool) {
	dir, ours = strings.CutPrefix(imported+"/", "veche/")
	return path.Clean(dir), ours
}

// Goal: nothing imports upwards. Method: compare the layers on both sides of each import, except those of tests.
func TestLayers_ImportOnlyDownwards(t *testing.T) {
	all, importing := readLayers(t), map[int]bool{}
	for _, f := range sources(t) {
		from := all.depth(f.dir)
		if from < 0 && isWithin(f.dir, "internal") {
			t.Errorf("%s is in no layer", f.path)
		}
		for _, im := range f.ast.Imports {
			dir, ours := folderOf(strings.Trim(im.Path.Value, `"`))
			if ours && isWithin(dir, "internal") && path.Base(f.path) == "example_test.go" && !isWithin(f.dir, "internal") {
				t.Errorf("%s imports %s, which a user's copy of it could not", f.path, im.Path.Value)
			}
			if !ours || f.test {
				continue
			}
			importing[from] = true
			if all.depth(dir) < from {
				t.Errorf("%s imports %s, which is above the layer %s", f.path, im.Path.Value, all[from][0])
			}
			if isWithin(f.dir, "examples") && isWithin(dir, "internal") {
				t.Errorf("%s imports %s, which a user's copy of it could not", f.path, im.Path.Value)
			}
		}
	}
	if len(importing) != len(all)+1 {
		t.Errorf("imports were seen only at the depths %v", importing)
	}
}

// Goal: the bans in the packages' comments hold. Method: ask the go command for all that each package links,
// apart from the standard library.
func TestLayers_KeepTheirBans(t *testing.T) {
	for packages, banned := range map[string]string{
		"./raft ./internal/sys/pgroup ./internal/local/loopback": ".",
		". ./vechetest ./internal/service/api":                   "grpc|etcd|protobuf|pgx",
		"./cmd/veche":                                            "internal/dev/",
		"./elect ./internal/daemon/server":                       "pgx",
	} {
		const format = "{{if and .DepOnly (not .Standard)}}{{.ImportPath}}{{end}}"
		for _, p := range strings.Fields(packages) {
			out, err := exec.Command("go", "list", "-deps", "-f", format, p).Output()
			if err != nil || regexp.MustCompile(banned).Match(out) {
				t.Errorf("%s must link nothing that matches %q; go list says %v:\n%s", p, banned, err, out)
			}
		}
	}
}

// Goal: a layer's mutants are in its folder. Method: look at the first file that each patch changes.
func TestLayers_HaveTheirMutants(t *testing.T) {
	all, changed := readLayers(t), regexp.MustCompile(`(?m)^\+\+\+ b/(\S+)`)
	sorted, _ := filepath.Glob("test/mutants/*/*.patch")
	if stray, _ := filepath.Glob("test/mutants/*.patch"); len(stray) > 0 || len(sorted) == 0 {
		t.Errorf("%d mutants are in the folder of a layer, and these are not: %q", len(sorted), stray)
	}
	for _, name := range sorted {
		file := changed.FindStringSubmatch(read(t, name))[1]
		if k := all.depth(path.Dir(file)); k >= 0 && path.Base(all[k][0]) != filepath.Base(filepath.Dir(name)) {
			t.Errorf("%s changes %s, which is in the layer %s", name, file, all[k][0])
		}
	}
}

// Goal: users can import only what the manual shows. Method: list the packages outside internal and test.
func TestLayers_HideAllButEightPackages(t *testing.T) {
	var public []string
	for _, f := range sources(t) {
		hidden := f.test || f.ast.Name.Name == "main" || isWithin(f.dir, "test") || isWithin(f.dir, "internal")
		if !hidden && !slices.Contains(public, f.dir) {
			public = append(public, f.dir)
		}
	}
	slices.Sort(public)
	if got, want := strings.Join(public, " "), ". elect host raft raft/explain transport vechetest wal"; got != want {
		t.Errorf("users can import %s, want %s", got, want)
	}
}
