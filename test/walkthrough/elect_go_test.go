//go:build system

package walkthrough

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// Goal: the Go program of docs/elect/go.md prints what the page shows, and writes its key. Method:
// build that text with another address and TTL, and run it against a new server.
func TestElect_GoProgramAsDocumented(t *testing.T) {
	t.Parallel()
	const page = "../../docs/elect/go.md#a-first-program"
	server := testbed.Processes(t, 1).Members[0]
	veche, endpoint, dir := server.Program, server.ClientAddr(), t.TempDir()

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
	var log strings.Builder
	cmd := exec.CommandContext(ctx, program)
	cmd.Env, cmd.Stderr, cmd.WaitDelay = append(os.Environ(), "VECHE_PROGRAM="+veche), &log, hang
	out, err := cmd.Output()
	token := regexp.MustCompile(`token \d+`)
	if want := testenv.CodeBlocks(t, page, "text", 1)[0]; err != nil || token.ReplaceAllString(string(out), "") != token.ReplaceAllString(want, "") {
		t.Fatalf("%v, the program prints\n%swant\n%s%s", err, out, want, &log)
	}
	t.Logf("%s", out)
	if value, err := exec.CommandContext(ctx, veche, "get", "result", "--endpoints", endpoint).Output(); string(value) != "42\n" {
		t.Errorf("the result is %q: %v", value, err)
	}
}
