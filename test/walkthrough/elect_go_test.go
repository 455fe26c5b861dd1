package walkthrough

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"veche/cluster"
	"veche/internal/daemon/cli/view"
	"veche/internal/dev/testenv"
)

// Goal: the Go program of docs/elect.md prints what the page shows, and writes its key. Method:
// build that text with another address and TTL, and run it against a new server.
func TestElect_GoProgramAsDocumented(t *testing.T) {
	t.Parallel()
	const page = "../../docs/elect.md"
	veche, dir := testenv.Veche(t), t.TempDir()
	c, err := cluster.New(cluster.Options{Nodes: 1, Founders: 1, Dir: t.TempDir(), Program: veche})
	must(t, err)
	t.Cleanup(c.Close)
	endpoint := c.Nodes[0].Client

	source, program := filepath.Join(dir, "main.go"), filepath.Join(dir, "example")
	// With this TTL a stall of the machine does not end the term.
	edits := strings.NewReplacer("127.0.0.1:2379", endpoint, "elect.Config{", `elect.Config{Args: []string{"--ttl=1m"}, `)
	text := edits.Replace(testenv.CodeBlocks(t, page, "go", 1)[0])
	must(t, os.WriteFile(source, []byte(text), 0o600))
	if out, err := exec.Command("go", "build", "-o", program, source).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}

	ctx, cancel := context.WithTimeout(t.Context(), 2*hang)
	defer cancel()
	must(t, c.StartAll())
	_, err = c.Await(ctx, "it leads", view.AllFollow)
	must(t, err)
	var log strings.Builder
	cmd := exec.CommandContext(ctx, program)
	cmd.Env, cmd.Stderr, cmd.WaitDelay = append(os.Environ(), "VECHE_PROGRAM="+veche), &log, hang
	out, err := cmd.Output()
	token := regexp.MustCompile(`token \d+`)
	if want := testenv.CodeBlocks(t, page, "text", 2)[1]; err != nil || token.ReplaceAllString(string(out), "") != token.ReplaceAllString(want, "") {
		t.Fatalf("%v, the program prints\n%swant\n%s%s", err, out, want, &log)
	}
	t.Logf("%s", out)
	if value, err := exec.CommandContext(ctx, veche, "get", "result", "--endpoints", endpoint).Output(); string(value) != "42\n" {
		t.Errorf("the result is %q: %v", value, err)
	}
}
