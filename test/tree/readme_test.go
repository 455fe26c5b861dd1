package tree

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"veche/internal/dev/loopback"
	"veche/internal/dev/testenv"
)

// Goal: the README's program works as it stands there, in a module of its own: one of three
// processes leads, and when it is killed, another one. Method: build exactly that text, with
// other ports.
func TestReadme_FirstProgramWorks(t *testing.T) {
	text := testenv.CodeBlocks(t, "README.md", "go", 1)[0]
	text = withFreePorts(t, text, "127.0.0.1:7001", "127.0.0.1:7002", "127.0.0.1:7003")
	awaitFailover(t, newModule(t, map[string]string{"main.go": text}))
}

// Goal: so does the first program of docs/library.md, with the keys that the page makes.
func TestReadme_LibraryGuideLeads(t *testing.T) {
	text := testenv.CodeBlocks(t, "docs/library.md", "go", 3)[0]
	text = withFreePorts(t, text, "10.0.0.1:7000", "10.0.0.2:7000", "10.0.0.3:7000")
	dir := newModule(t, map[string]string{"main.go": text})
	certs := strings.Fields(testenv.CodeBlocks(t, "docs/library.md", "sh", 1)[0])
	runIn(t, dir, testenv.Veche(t), certs[1:]...)
	awaitFailover(t, dir)
}

// Goal: the test in docs/library.md passes with the page's state machine. The tests of
// examples/kv run that program itself.
func TestReadme_LibraryGuideTests(t *testing.T) {
	blocks := testenv.CodeBlocks(t, "docs/library.md", "go", 3)
	dir := newModule(t, map[string]string{"main.go": blocks[1], "main_test.go": blocks[2]})
	if out := runIn(t, dir, "go", "test", "-mod=mod", "-vet=off", "-v", "."); !strings.Contains(out, "--- PASS") {
		t.Errorf("no test has run:\n%s", out)
	}
}

// Goal: the README's lines for Erlang are those that test/clients runs.
func TestReadme_ErlangIsTheTestedExample(t *testing.T) {
	readme := read(t, "README.md")
	for _, language := range []string{"erlang", "sh"} {
		block := testenv.CodeBlocks(t, "clients/erlang/README.md", language, 1)[0]
		if !strings.Contains(readme, "```"+language+"\n"+block+"```") {
			t.Errorf("README.md lacks this block of clients/erlang/README.md:\n%s", block)
		}
	}
}

// Goal: the Russian README shows the same commands, programs and figures as the English one.
func TestReadme_RussianMatches(t *testing.T) {
	english, russian := read(t, "README.md"), read(t, "README.ru.md")
	code := regexp.MustCompile("(?s)```.*?```")
	if want, got := code.FindAllString(english, -1), code.FindAllString(russian, -1); len(want) == 0 || !slices.Equal(got, want) {
		t.Errorf("README.ru.md has the code blocks\n%s\nwant\n%s", got, want)
	}
	numbers := func(rows []string) []string {
		digits := strings.NewReplacer(",", "", ".", "", "\u00a0", "").Replace(strings.Join(rows, "\n"))
		return regexp.MustCompile(`\d+`).FindAllString(digits, -1)
	}
	want, got := numbers(tableRows(t, english, "Performance")), numbers(tableRows(t, russian, "Производительность"))
	if !slices.Equal(got, want) {
		t.Errorf("README.ru.md has the figures %s, want %s", got, want)
	}
}

// Goal: the README's headline figures are those of docs/figures.md. Method: each row is there too.
func TestReadme_FiguresAreTheMeasuredOnes(t *testing.T) {
	figures := read(t, "docs/figures.md")
	for _, row := range tableRows(t, read(t, "README.md"), "Performance") {
		if !strings.Contains(figures, "\n"+row) {
			t.Errorf("docs/figures.md has no row %s", row)
		}
	}
}

// tableRows returns the rows of the table under a heading, without its head.
func tableRows(t *testing.T, page, heading string) []string {
	t.Helper()
	_, section, _ := strings.Cut(page, "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	rows := regexp.MustCompile(`(?m)^\|.*`).FindAllString(section, -1)
	if len(rows) < 3 {
		t.Fatalf("no table under %q", heading)
	}
	return rows[2:]
}

// withFreePorts replaces each of the addresses in a program by a free one on loopback.
func withFreePorts(t *testing.T, text string, addresses ...string) string {
	t.Helper()
	held, claims, err := loopback.HoldPorts(len(addresses))
	if err != nil {
		t.Fatal(err)
	}
	for k, old := range addresses {
		free := held[k].Addr().String()
		held[k].Close()
		t.Cleanup(func() { claims[k].Close() })
		if strings.Count(text, old) != 1 {
			t.Fatalf("the program does not name %s", old)
		}
		text = strings.Replace(text, old, free, 1)
	}
	return text
}

// newModule writes files into a new module that uses this checkout, and returns its directory.
func newModule(t *testing.T, files map[string]string) string {
	t.Helper()
	root, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	files["go.mod"] = fmt.Sprintf("module example\n\ngo 1.26\n\nrequire veche v0.0.0\n\nreplace veche => %q\n", root)
	files["go.sum"] = read(t, "go.sum")
	dir := t.TempDir()
	for name, data := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(data), 0o600); err != nil {
			t.Fatal(err)
		}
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

// awaitFailover builds the program in dir and runs it as a, b and c. It kills the first one that
// leads, and waits until another one does.
func awaitFailover(t *testing.T, dir string) {
	t.Helper()
	runIn(t, dir, "go", "build", "-mod=mod", "-o", "example", ".")
	leaders := make(chan string, 1000)
	var mu sync.Mutex // guards: printed
	var printed strings.Builder
	procs := map[string]*exec.Cmd{}
	for _, name := range []string{"a", "b", "c"} {
		p := exec.Command(filepath.Join(dir, "example"), name)
		p.Dir = dir
		out, err := p.StderrPipe()
		if err == nil {
			err = p.Start()
		}
		if err != nil {
			t.Fatal(err)
		}
		defer func() {
			_ = p.Process.Kill()
			_ = p.Wait()
		}()
		procs[name] = p
		go func() {
			for lines := bufio.NewScanner(out); lines.Scan(); {
				mu.Lock()
				fmt.Fprintln(&printed, name, lines.Text())
				mu.Unlock()
				if before, _, found := strings.Cut(lines.Text(), " leads, with token"); found {
					leaders <- before[len(before)-1:]
				}
			}
		}()
	}
	deadline := time.After(2 * time.Minute)
	for killed := ""; ; {
		select {
		case m := <-leaders:
			if killed != "" && m != killed {
				return
			}
			if killed == "" {
				killed = m
				_ = procs[m].Process.Kill()
			}
		case <-deadline:
			mu.Lock()
			defer mu.Unlock()
			t.Fatalf("no leader after %q was killed:\n%s", killed, &printed)
		}
	}
}
