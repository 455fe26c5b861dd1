package mutants

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const (
	root = "../.."
	// promised is how many faults there are at least.
	promised = 175
)

// TestParse_RefusesWhatIsNoPatch parses patches that are wrong in one way each.
func TestParse_RefusesWhatIsNoPatch(t *testing.T) {
	const head = "# fault: f\n# idea: i\n"
	for _, c := range []struct{ name, text, want string }{
		{"no head", "--- a/x\n+++ b/x\n@@\n-a\n+b\n", "must begin"},
		{"no change", head, "changes nothing"},
		{"hunk without a file", head + "@@\n-a\n", "before its file"},
		{"line of another kind", head + "+++ b/x\n@@\n!a\n", "neither"},
	} {
		if _, err := Parse("m", c.text); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}

// TestFilePatch_AppliesByTextAlone moves a patch's place in the file. It must fit there,
// but not if its lines are there twice or not at all.
func TestFilePatch_AppliesByTextAlone(t *testing.T) {
	m, err := Parse("m", "# fault: f\n# idea: i\n--- a/x\n+++ b/x\n@@ -7,2 +7,2 @@\n one\n-two\n+three\n")
	if err != nil {
		t.Fatal(err)
	}
	f := &m.Files[0]
	if got, err := f.Apply("zero\none\ntwo\nfour\n"); err != nil || got != "zero\none\nthree\nfour\n" {
		t.Errorf("%q, %v", got, err)
	}
	for _, text := range []string{"one\nthree\n", "one\ntwo\none\ntwo\n"} {
		if _, err := f.Apply(text); err == nil {
			t.Errorf("it fits %q", text)
		}
	}
}

// Goal: every planted fault names a check, and still fits after a change of the code. Method:
// apply every patch to the files that it changes.
func TestPatches_HaveTheirPlace(t *testing.T) {
	all, err := Load(".")
	if err != nil {
		t.Fatal(err)
	}
	if len(all) < promised {
		t.Fatalf("there are %d planted faults; %d were promised", len(all), promised)
	}
	for k, m := range all {
		if k > 0 && all[k-1].Name == m.Name {
			t.Errorf("two mutants are called %s", m.Name)
		}
		if _, err := parseCheck(m.FoundBy); err != nil {
			t.Errorf("%s: %v; make mutants-search NAME=%[1]s prints the line", m.Name, err)
		}
		for _, f := range m.Files {
			source, err := os.ReadFile(filepath.Join(root, f.Path))
			if err != nil {
				t.Fatal(err)
			}
			if _, err := f.Apply(string(source)); err != nil {
				t.Errorf("%s: %v", m.Name, err)
			}
		}
	}
}
