//go:build upgrade

package upgrade

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"veche/internal/dev/testenv"
)

// varying matches the ids, and who leads in which term.
var varying = regexp.MustCompile(`\b[0-9a-f]{12,}\b|n\d leads in term \d+`)

// Goal: the procedure of docs/operate/operations.md upgrades a cluster of the last release. Method:
// run its commands around each restart, compare their output with the page, and read an earlier key.
func TestUpgrading_AsDocumented(t *testing.T) {
	const page = "../../docs/operate/operations.md#upgrade"
	commands, shown := testenv.CodeBlocks(t, page, "sh", 2), testenv.CodeBlocks(t, page, "text", 2)
	s, dir := start(t, released), t.TempDir()
	var pairs []string
	for k, n := range s.Members {
		host := fmt.Sprint("10.0.0.", k+1)
		pairs = append(pairs, host+":2379", n.ClientAddr(), host+":2380", n.PeerAddr())
	}
	addresses := strings.NewReplacer(pairs...)
	shape := func(text string) string {
		text = strings.ReplaceAll(addresses.Replace(text), "...", "")
		return strings.Join(strings.Fields(varying.ReplaceAllString(text, "#")), " ")
	}
	step := func(command, want string) {
		t.Helper()
		var last string
		defer func() { t.Logf("%s%s", command, last) }()
		s.Until("the command succeeds and prints\n"+want, func() bool {
			cmd := exec.CommandContext(s.ctx, "sh", "-ec", addresses.Replace(command))
			cmd.Dir, cmd.Env = dir, append(os.Environ(), "PATH="+filepath.Dir(current)+":"+os.Getenv("PATH"))
			out, err := cmd.CombinedOutput()
			if len(out) > 0 {
				last = string(out)
			}
			return err == nil && strings.Contains(shape(string(out)), shape(want))
		})
	}
	s.Until("a key is written", func() bool { return s.put(s.n1, "kept") == nil })
	step(commands[0], "before-upgrade.backup")
	for _, m := range s.Members {
		install(m, current)
		step(commands[1], shown[0])
	}
	version, err := exec.CommandContext(s.ctx, current, "version").Output()
	s.must(err)
	for _, m := range s.Members {
		if reported := m.Status().Version; "veche "+reported+"\n" != string(version) {
			t.Errorf("%s reports the version %q, and veche version prints %q", m, reported, version)
		}
		s.awaitRecorded(m, current)
		s.has(m, "kept")
	}
}
