//go:build system

package products

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// Goal: the library's lines in docs/elect/go.md work as they stand there, in a module of its own: one of three
// processes leads, and when it is killed, another one. Method: build them as main, with
// other ports.
func TestReadme_FirstProgramWorks(t *testing.T) {
	module := strings.TrimSuffix("veche/", "/") // a release renames the module in this form
	head := `package main; import ("context"; "log"; "os"; "` + module + `")
		func main() { name, ctx := os.Args[1], context.Background();`
	text := head + testenv.CodeBlocks(t, "../../docs/elect/go.md#without-a-second-process", "go", 1)[0] + "}"
	text = withFreePorts(t, text, "127.0.0.1:7001", "127.0.0.1:7002", "127.0.0.1:7003")
	awaitFailover(t, newModule(t, map[string]string{"main.go": text}))
}

// Goal: so does the first program of docs/library/guide.md, with the keys that the page makes.
func TestReadme_LibraryGuideLeads(t *testing.T) {
	testenv.Long(t)
	text := testenv.CodeBlocks(t, "../../docs/library/guide.md", "go", 5)[0]
	text = withFreePorts(t, text, "10.0.0.1:7000", "10.0.0.2:7000", "10.0.0.3:7000")
	dir := newModule(t, map[string]string{"main.go": text})
	certs := strings.Fields(testenv.CodeBlocks(t, "../../docs/library/guide.md", "sh", 2)[1])
	runIn(t, dir, testenv.Veche(t), certs[1:]...)
	awaitFailover(t, dir)
}

// Goal: the test in docs/library/guide.md passes with the page's state machine. The tests of
// examples/kv run that program itself.
func TestReadme_LibraryGuideTests(t *testing.T) {
	testenv.Long(t)
	blocks := testenv.CodeBlocks(t, "../../docs/library/guide.md", "go", 5)
	dir := newModule(t, map[string]string{"main.go": blocks[1], "main_test.go": blocks[4]})
	if out := runIn(t, dir, "go", "test", "-mod=mod", "-vet=off", "-v", "."); !strings.Contains(out, "--- PASS") {
		t.Errorf("no test has run:\n%s", out)
	}
}

// withFreePorts replaces each of the addresses in a program by a free one on loopback.
func withFreePorts(t *testing.T, text string, addresses ...string) string {
	t.Helper()
	for _, old := range addresses {
		if strings.Count(text, old) != 1 {
			t.Fatalf("the program does not name %s", old)
		}
		text = strings.Replace(text, old, testenv.FreeAddr(t), 1)
	}
	return text
}

// newModule writes files into a new module that uses this checkout, and returns its directory.
func newModule(t *testing.T, files map[string]string) string {
	t.Helper()
	root, err := filepath.Abs("../..")
	testenv.Check(t, err)
	sums, err := os.ReadFile(filepath.Join(root, "go.sum"))
	testenv.Check(t, err)
	files["go.mod"] = fmt.Sprintf("module example\n\ngo 1.27\n\nrequire veche v0.0.0\n\nreplace veche => %q\n", root)
	files["go.sum"] = string(sums)
	dir := t.TempDir()
	for name, data := range files {
		testenv.Check(t, os.WriteFile(filepath.Join(dir, name), []byte(data), 0o600))
	}
	return dir
}

// runIn returns the output of a command that must succeed in dir.
func runIn(t *testing.T, dir, program string, args ...string) string {
	t.Helper()
	cmd := exec.Command(program, args...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
	return string(out)
}

// awaitFailover builds the program in dir and runs it there as a, b and c. It kills the first one that
// leads, and waits until another one does.
func awaitFailover(t *testing.T, dir string) {
	t.Helper()
	runIn(t, dir, "go", "build", "-mod=mod", "-o", "example", ".")
	c := testbed.Processes(t, 0)
	for _, name := range []string{"a", "b", "c"} {
		c.Add(name).Exec("sh", "-c", `cd "$0" && exec ./example "$1"`, dir, name)
	}
	first := awaitLogged(c, " leads, with token", c.Members)
	first.Kill()
	awaitLogged(c, " leads, with token", c.Others(first))
}

// awaitLogged returns the first of some members that logs its name and a text.
func awaitLogged(c *testbed.Cluster, text string, among []*testbed.Member) *testbed.Member {
	c.Helper()
	logged := func(m *testbed.Member) bool { return strings.Contains(m.Log(), m.Name+text) }
	c.Until(fmt.Sprint("one of ", among, text), func() bool { return slices.ContainsFunc(among, logged) })
	return among[slices.IndexFunc(among, logged)]
}
