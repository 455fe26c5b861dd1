//go:build install

package install

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// fakeTools stands in for .ci/tools.sh. Its make notes each call, and fails for the target $FAILING.
// It runs $MEANWHILE during the stage system.
const fakeTools = `
gate_tools() { echo gate_tools >>"$CALLS"; }
release_tools() { echo release_tools >>"$CALLS"; }
make() {
	echo "$*${PKG:-}" >>"$CALLS"
	[ "$1" != test-system ] || sh -c "${MEANWHILE:-}"
	[ "$1" != "$FAILING" ]
}
tool_versions() { echo "${TOOLS:-}"; }
go() { :; }
awkwardly() { "$@"; }
export -f gate_tools release_tools make go awkwardly
`

// ciCheckout is a repository with the real .ci/run, whose stages do nothing.
type ciCheckout struct {
	place
	t *testing.T
}

func newCICheckout(t *testing.T) ciCheckout {
	c := ciCheckout{place{dir: t.TempDir()}.with("GIT_CONFIG_GLOBAL=" + os.DevNull), t}
	must(t, os.CopyFS(filepath.Join(c.dir, ".ci"), os.DirFS("../../.ci")))
	c.write(".ci/tools.sh", fakeTools)
	c.write(".gitignore", "/bin/\n")
	c.run(t, "git", "init", "--quiet")
	c.commit()
	return c
}

func (c ciCheckout) write(name, text string) {
	must(c.t, os.MkdirAll(filepath.Dir(filepath.Join(c.dir, name)), 0o700))
	must(c.t, os.WriteFile(filepath.Join(c.dir, name), []byte(text), 0o600))
}

func (c ciCheckout) commit() {
	c.run(c.t, "git", "add", "--all")
	c.run(c.t, "git", "-c", "user.name=Test", "-c", "user.email=test@"+host, "commit", "--quiet", "-m", "change")
}

// ci runs .ci/run while a target fails. It returns the sorted calls, and the output with the exit code.
func (c ciCheckout) ci(failing, args string) (calls []string, output string) {
	dir := c.t.TempDir()
	output = c.with("CALLS="+dir+"/calls", "FAILING="+failing).run(c.t, "sh", "-c",
		`: >"$CALLS"; bash .ci/run `+args+` 2>&1; echo "exit $?"`)
	calls = strings.FieldsFunc(read(c.t, dir, "calls"), func(r rune) bool { return r == '\n' })
	slices.Sort(calls)
	return calls, output
}

func has(t *testing.T, output string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(output, text) {
			t.Errorf("the output lacks %q:\n%s", text, output)
		}
	}
}

// Goal: the gate runs each of its stages once, also after a failure or an earlier pass, and needs only its own tools.
func TestCI_GateIsFixed(t *testing.T) {
	const want = "-k lint types test-api; compile; gate_tools; race; test ARGS=-count=1; test-clusters; test-servers; " +
		"test-smoke"
	c := newCICheckout(t)
	for _, failing := range []string{"nothing", "race"} {
		calls, output := c.ci(failing, "")
		equal(t, "the calls", strings.Join(calls, "; "), want)
		if failing == "race" {
			has(t, output, "replay with .ci/run race", "7 passed, 1 failed\nexit 1")
		} else {
			has(t, output, "budget", " 2000 ", "8 passed, 0 failed\nexit 0")
		}
	}
	for _, args := range []string{"all test", "lint+tools", "+", "lint+"} {
		_, output := c.ci("nothing", args)
		has(t, output, "There is no stage", "exit 2")
	}
	c.place = c.with("PKG=./wal")
	calls, _ := c.ci("nothing", "sizes")
	equal(t, "the calls with PKG", strings.Join(calls, "; "), "gate_tools; release_tools; test-sizes")
	calls, _ = newCICheckout(t).ci("nothing", "race-long race-all")
	equal(t, "the nightly calls", strings.Join(calls, "; "), "gate_tools; race-all; race-long; release_tools")
}

// Goal: the release check repeats only the stages that have failed, or whose inputs have changed since they passed.
func TestCI_ReleaseCheckResumes(t *testing.T) {
	c := newCICheckout(t)
	c.write("test/upgrade/a_test.go", `"../../docs/operate/operations.md#upgrade"`)
	calls, output := c.ci("test-faults", "all")
	has(t, output, " 1 failed\nexit 1")
	if !slices.Contains(calls, "mutants NAME=changed") || slices.Contains(calls, "race-all") {
		t.Errorf("the release check has made %q", calls)
	}
	stages := regexp.MustCompile(`(?m)^=== (\w+) \(\d+ s since`)
	ran := func(output string) (names []string) {
		for _, m := range stages.FindAllStringSubmatch(output, -1) {
			names = append(names, m[1])
		}
		return slices.DeleteFunc(slices.Sorted(slices.Values(names)), func(name string) bool { return name == "tools" })
	}
	all := strings.Join(ran(output), " ")
	repeats := func(situation, want string) {
		t.Helper()
		_, output := c.ci("nothing", "all")
		equal(t, situation, strings.Join(ran(output), " "), want)
		has(t, output, " 0 failed\n", "has passed the release check", "exit 0")
	}
	repeats("after a failure", "faults")
	c.commit()
	repeats("on another commit with the same files", "")
	for _, x := range []struct{ file, want string }{
		{"raft/core.go", all},
		{"internal/dev/testbed/cluster.go", all},
		{"test/faults/a_test.go", "compile faults install lint soak suites test vet"},
		{"docs/start/comparison.md", "browser install pages test"},
		{"docs/operate/operations.md", "browser install pages test upgrade"},
	} {
		c.write(x.file, "text")
		repeats("with "+x.file, x.want)
	}
	c.write("docs/start/comparison.md", "another text")
	repeats("with an edit", "browser install pages test")
	must(t, os.Remove(filepath.Join(c.dir, "test/upgrade/a_test.go")))
	repeats("without a file", "compile install lint suites test upgrade vet")
	c.place = c.with("TOOLS=newer")
	repeats("with other tools", all)
}

// Goal: the release check does not pass, and does not record a stage, if an input changes under that.
func TestCI_ReleaseCheckNoticesAChange(t *testing.T) {
	for name, change := range map[string]string{
		"an edit that is undone": "echo >>.gitignore && git checkout .gitignore",
		"a new file":             "echo >new.go",
	} {
		t.Run(name, func(t *testing.T) {
			c := newCICheckout(t)
			c.place = c.with("MEANWHILE=" + change)
			_, output := c.ci("nothing", "all")
			has(t, output, "has changed during the run", "exit 1")
			if _, err := os.Stat(filepath.Join(c.dir, "bin/ci/system.passed")); err == nil {
				t.Error("the stage is recorded")
			}
		})
	}
}

// Goal: without a terminal, make demo counts its packages in a few whole lines, and passes messages on.
func TestDemo_CountsInLinesWithoutATerminal(t *testing.T) {
	got := place{dir: "../.."}.run(t, "sh", "-c",
		`{ echo 'go: downloading a module'; seq 650; } | awk -v all=650 -v terminal= -f internal/local/demo/compiling.awk`)
	want := "go: downloading a module"
	for done := 65; done <= 650; done += 65 {
		want += fmt.Sprintf("\n%d of 650 packages", done)
	}
	equal(t, "the progress", got, want)
}
