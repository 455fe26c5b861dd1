package tree

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// Goal: each claim about the platform has a test. Method: each row of test/platform.tsv has all its columns, and
// each test that it names is a function in Go or Erlang.
func TestPlatform_ClaimsHaveATest(t *testing.T) {
	_, rows, _ := strings.Cut(read(t, "test/platform.tsv"), "\n")
	if rows == "" {
		t.Fatal("test/platform.tsv has no claim")
	}
	for row := range strings.Lines(rows) {
		columns := strings.Split(strings.TrimSpace(row), "\t")
		if len(columns) != 5 || slices.Contains(columns, "") {
			t.Errorf("this row does not have five columns: %q", row)
			continue
		}
		for name := range strings.SplitSeq(columns[3], " ") {
			if !hasTest(t, name) {
				t.Errorf("test/platform.tsv names the test %q, which does not exist", name)
			}
		}
	}
}

// hasTest reports whether a test exists. The name of one in Erlang has the form module:function.
func hasTest(t *testing.T, name string) bool {
	if module, function, isErlang := strings.Cut(name, ":"); isErlang {
		return strings.Contains(read(t, filepath.Join("clients/erlang/veche/test", module+".erl")), "\n"+function+"(")
	}
	for _, f := range sources(t) {
		if f.test && strings.Contains(f.text, "\nfunc "+name+"(") {
			return true
		}
	}
	return false
}
