package walkthrough

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testenv"
)

// blocks returns the n shell blocks of a page.
func blocks(t *testing.T, page string, n int) []string { return unindented(t, page, "sh", n) }

// outputs returns the n blocks of a page that show what is printed.
func outputs(t *testing.T, page string, n int) []string { return unindented(t, page, "text", n) }

// unindented returns blocks without the indentation that they have in a numbered step.
func unindented(t *testing.T, page, language string, n int) []string {
	t.Helper()
	all := testenv.CodeBlocks(t, "../../docs/"+page, language, n)
	for k, block := range all {
		indent := block[strings.LastIndex(block, "\n"):] // of the closing fence
		all[k] = strings.ReplaceAll("\n"+block, indent, "\n")[1:]
	}
	return all
}

// varying matches what differs between runs: ids, sizes, durations, addresses and other numbers.
var varying = regexp.MustCompile(`\b[0-9a-f]{12,}\b|\d([\d.:]*\d)?( (bytes|[KMG]iB)|[mµ]?s\b)?`)

// missingLine returns the first line of a page's output that got lacks, or "". It ignores what
// varies, the width of columns and the order of lines. The line "..." stands for omitted ones.
func missingLine(got, shown string) string {
	shape := func(text string) string {
		return strings.Join(strings.Fields(varying.ReplaceAllString(text, "#")), " ")
	}
	got = shape(got)
	for line := range strings.Lines(shown) {
		if line != "...\n" && !strings.Contains(got, shape(line)) {
			return line
		}
	}
	return ""
}

// shows checks that a command has printed what the page shows.
func (m *machines) shows(got, shown string) {
	m.t.Helper()
	if line := missingLine(got, shown); line != "" {
		m.t.Fatalf("the page shows\n%sbut the output is\n%s", line, got)
	}
}

// awaitShown repeats a script on machine n until it prints what the page shows, whatever its exit code.
func (m *machines) awaitShown(n int, script, shown string) {
	m.t.Helper()
	got, _ := m.try(n, script)
	for deadline := time.Now().Add(hang); missingLine(got, shown) != "" && time.Now().Before(deadline); {
		<-time.After(100 * time.Millisecond)
		got, _ = m.try(n, script)
	}
	m.shows(got, shown)
}

// Goal: a changed word fails the comparison with a page, and a changed number does not.
func TestMissingLine(t *testing.T) {
	const shown = "...\nn1  7394dbd4fe3f1f76  has 1.0 KiB after 10ms\n"
	for got, want := range map[string]bool{
		"first\nn2 ec04bc2439ea4287 has 157 bytes after 0s\n": true,
		"n1  7394dbd4fe3f1f76  had 1.0 KiB after 10ms\n":      false,
		"": false,
	} {
		if line := missingLine(got, shown); (line == "") != want {
			t.Errorf("%q lacks %q", got, line)
		}
	}
}
