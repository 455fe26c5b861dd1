package tree

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Goal: each guarantee has a test in the gate. Method: test/guarantees.tsv has a row for each bold item of the
// page, and none for another. Its tests are not long, and have either no build tag or the tag system. The gate
// runs the first kind in make test, and takes the second kind from that file.
func TestGuarantees_HaveATestInTheGate(t *testing.T) {
	page := read(t, "docs/start/guarantees.md")
	before, exceptions, _ := strings.Cut(page, "\n## Exceptions")
	_, after, _ := strings.Cut(exceptions, "\n## ")
	var untested []string
	for _, item := range regexp.MustCompile(`(?m)^(?:-|\d+\.) \*\*(.*?)\*\*`).FindAllStringSubmatch(before+after, -1) {
		untested = append(untested, item[1])
	}

	_, rows, _ := strings.Cut(read(t, "test/guarantees.tsv"), "\n")
	for row := range strings.Lines(rows) {
		beginning, tests, _ := strings.Cut(row, "\t")
		at := slices.IndexFunc(untested, func(g string) bool { return strings.HasPrefix(g, beginning) })
		if at < 0 {
			t.Errorf("the page has no guarantee that begins with %q", beginning)
			continue
		}
		for name := range strings.FieldsSeq(tests) {
			if !gateCanRun(t, name) {
				t.Errorf("%s is missing, long, or in a suite of the release check", name)
			}
		}
		if strings.TrimSpace(tests) != "" {
			untested = slices.Delete(untested, at, at+1)
		}
	}
	for _, guarantee := range untested {
		t.Errorf("test/guarantees.tsv names no test for %q", guarantee)
	}
}

func gateCanRun(t *testing.T, name string) bool {
	for _, f := range sources(t) {
		if _, rest, found := strings.Cut(f.text, "\nfunc "+name+"("); found && f.test {
			body, _, _ := strings.Cut(rest, "\n}\n")
			tagFits := isQuick(f) || strings.HasPrefix(f.text, "//go:build system")
			return tagFits && !strings.Contains(body, "testenv.Long(")
		}
	}
	return false
}
