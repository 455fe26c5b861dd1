package tree

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// Goal: test/cases.tsv and the code agree. Method: every test and story in the table exists, and
// every number that a test's comment cites is in the table, once.
func TestTidy_CasesHaveTheirTests(t *testing.T) {
	var tests strings.Builder
	for _, f := range sources(t) {
		if f.test {
			tests.WriteString(f.text)
		}
	}
	listed := map[string]bool{}
	_, rows, _ := strings.Cut(read(t, "test/cases.tsv"), "\n")
	for row := range strings.Lines(rows) {
		columns := strings.Split(row, "\t")
		if len(columns) != 3 {
			t.Fatalf("%q has %d columns, want 3", row, len(columns))
		}
		for number := range strings.SplitSeq(columns[0], ",") {
			if listed[number] {
				t.Errorf("case %s is listed twice", number)
			}
			listed[number] = true
		}
		for name := range strings.FieldsSeq(columns[2]) {
			if _, err := os.Stat(name); err != nil && name != "-" && !strings.Contains(tests.String(), "\nfunc "+name+"(") {
				t.Errorf("case %s names %s, which does not exist", columns[0], name)
			}
		}
	}
	cited := regexp.MustCompile(`[(;] ?cases? (\d+(?:, \d+)*)`).FindAllStringSubmatch(tests.String(), -1)
	if len(cited) == 0 {
		t.Error("no test cites a case")
	}
	for _, c := range cited {
		for number := range strings.SplitSeq(c[1], ", ") {
			if !listed[number] {
				t.Errorf("a test cites case %s, which is not listed", number)
			}
		}
	}
}
