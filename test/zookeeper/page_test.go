//go:build zookeeper && linux

package zookeeper

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"veche/internal/dev/testenv"
)

// Goal: the examples of docs/zookeeper/clients.md print what it shows, and its single server takes the same program.
// Method: one shell runs the commands as they stand there.
func TestPage_ExamplesRun(t *testing.T) {
	t.Parallel()
	if !inOwnNetwork(t) { // the page has fixed ports
		return
	}
	blocks := func(language string, n int) []string {
		return testenv.CodeBlocks(t, "../../docs/zookeeper/clients.md#connect-a-first-client", language, n)
	}
	dir := t.TempDir()
	testenv.Check(t, os.WriteFile(filepath.Join(dir, "Master.java"), []byte(blocks("java", 1)[0]), 0o600))
	testenv.Check(t, os.WriteFile(filepath.Join(dir, "workers.py"), []byte(blocks("python", 1)[0]), 0o600))
	out, log := must(os.Create(filepath.Join(dir, "out"))), must(os.Create(filepath.Join(dir, "log"))) // the servers would hold a pipe open
	defer func() { _, _ = out.Close(), log.Close() }()
	all, shown := blocks("sh", 4), blocks("text", 2)
	found, commands := strings.TrimSpace(all[0]), all[1:]
	script := strings.Join(commands, "") + found + " >&2 &\nmembers=127.0.0.1:2181\n" + commands[2] + "kill -KILL $(jobs -p)"
	cmd := exec.Command("timeout", "--foreground", "3m", "bash", "-ec", script)
	cmd.Env = append(os.Environ(), "PATH="+filepath.Dir(testenv.Veche(t))+":"+os.Getenv("PATH"), "JAVA_TOOL_OPTIONS=-XX:TieredStopAtLevel=1")
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, out, log
	err := cmd.Run()
	if got, want := string(must(os.ReadFile(out.Name()))), shown[0]+shown[1]+shown[1]; err != nil || got != want {
		t.Errorf("the commands print\n%s\nand the page shows\n%s\n%v\n%s", got, want, err, must(os.ReadFile(log.Name())))
	}
}
