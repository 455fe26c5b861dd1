package testenv

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// Seed returns VECHE_TEST_SEED, or 1 if it is not set. If the test fails, it logs the command
// that replays it.
func Seed(t testing.TB) uint64 {
	t.Helper()
	seed, err := strconv.ParseUint(cmp.Or(os.Getenv("VECHE_TEST_SEED"), "1"), 10, 64)
	if err != nil {
		t.Fatalf("VECHE_TEST_SEED: %v", err)
	}
	dir, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("replay: VECHE_TEST_SEED=%d go test -C %s -run '^%s$'", seed, dir, t.Name())
		}
	})
	return seed
}

// Bench reports whether speed thresholds apply, as they do in make bench.
func Bench() bool { return os.Getenv("VECHE_BENCH") != "" }

// Pick returns bench in make bench, and usual otherwise.
func Pick[T any](usual, bench T) T {
	if Bench() {
		return bench
	}
	return usual
}

// Size returns the size of a search, such as its number of seeds. With -short, as in make test, that is a fifth.
func Size[N int | uint64](full N) N {
	if testing.Short() {
		return (full + 4) / 5
	}
	return full
}

// Rows returns the rows of a table whose cases are costly. With -short, that is only the first one.
func Rows[Row any](all []Row) []Row {
	if testing.Short() {
		return all[:1]
	}
	return all
}

// NamedRows is Rows for a map. With -short, it returns only the row with that name.
func NamedRows[Row any](short string, all map[string]Row) map[string]Row {
	row, ok := all[short]
	if !ok {
		panic("the table has no row " + short)
	}
	if testing.Short() {
		return map[string]Row{short: row}
	}
	return all
}

// Long marks a test that has no short form. With -short, as in make test, the test is left out.
// The release check runs it.
func Long(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("it is long, and runs only without -short")
	}
}

// TooSlow reports a missed speed threshold. It fails the test in make bench. Elsewhere it only
// logs, because the machine may be busy.
func TooSlow(t testing.TB, format string, args ...any) {
	t.Helper()
	Pick(t.Logf, t.Errorf)("too slow: "+format, args...)
}

// Parallel runs the test beside others, except in make bench.
func Parallel(t *testing.T) {
	if !Bench() {
		t.Parallel()
	}
}

// Connections returns n, or fewer if this process may not have both ends of n connections open.
func Connections(n int) int {
	const otherFiles = 200
	return min(n, (openFilesMax()-otherFiles)/2)
}

// Prebuilt returns the path of a program in the directory VECHE_PROGRAMS, if that is set.
func Prebuilt(name string) (path string, ok bool) {
	dir := os.Getenv("VECHE_PROGRAMS")
	return filepath.Join(dir, name), dir != ""
}

// Program returns the path of a prebuilt program. Without make, it builds the program for this
// test: it runs go build with args in dir.
func Program(t testing.TB, name, dir string, args ...string) string {
	t.Helper()
	if path, ok := Prebuilt(name); ok {
		return path
	}
	path := filepath.Join(t.TempDir(), name)
	build := exec.Command("go", append([]string{"build", "-C", dir, "-buildvcs=false", "-o", path}, args...)...)
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build %s: %v\n%s", name, err, out)
	}
	return path
}

// Veche returns the path of the veche program.
func Veche(t testing.TB) string {
	t.Helper()
	return Program(t, "veche", ".", "veche/cmd/veche")
}

// Self returns the path of the test's own program.
func Self(t testing.TB) string {
	t.Helper()
	path, err := os.Executable()
	Check(t, err)
	return path
}

// RacingVeche is Veche, but the program has the race detector if the test has.
func RacingVeche(t testing.TB) string {
	t.Helper()
	if racing {
		return Program(t, "veche-race", ".", "-race", "veche/cmd/veche")
	}
	return Veche(t)
}

// CodeBlocks returns the contents of the fenced code blocks of a Markdown page, in order. It fails
// the test unless there are n in the language, so that a new example cannot go untested.
// The page may end in an anchor, as for PageText.
func CodeBlocks(t testing.TB, page, language string, n int) []string {
	t.Helper()
	var blocks []string
	for k, part := range strings.Split(PageText(t, page), "```") {
		if code, ok := strings.CutPrefix(part, language+"\n"); ok && k%2 == 1 {
			blocks = append(blocks, code)
		}
	}
	if len(blocks) != n {
		t.Fatalf("%s has %d blocks of %s; this test is for %d", page, len(blocks), language, n)
	}
	return blocks
}

// PageText returns the text of a Markdown file. If page ends in an anchor, such as #add-a-server, it returns only that
// section with its subsections. The section's heading must have no punctuation but dots and hyphens.
func PageText(t testing.TB, page string) string {
	t.Helper()
	file, anchor, _ := strings.Cut(page, "#")
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if anchor == "" {
		return string(text)
	}
	var section strings.Builder
	level := 0 // of the section's heading, once it is found
	for line := range strings.Lines(string(text)) {
		marks, title, _ := strings.Cut(strings.TrimRight(line, "\n"), " ")
		heading := strings.HasPrefix(marks, "##") && strings.Trim(marks, "#") == ""
		switch {
		case heading && len(marks) <= level:
			return section.String()
		case level > 0:
			section.WriteString(line)
		case heading && strings.EqualFold(strings.NewReplacer(" ", "-", ".", "").Replace(title), anchor):
			level = len(marks)
		}
	}
	if level == 0 {
		t.Fatalf("%s has no section #%s", file, anchor)
	}
	return section.String()
}
