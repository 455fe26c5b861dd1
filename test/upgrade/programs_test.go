//go:build upgrade

package upgrade

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"veche/cluster"
	"veche/internal/dev/testenv"
	"veche/raft"
	"veche/test/internal/releases"
)

// origins are the release from which the tests roll, and one whose directories test/compat has no fixtures of.
var origins = []releases.Release{releases.Since("a98f0ad")[0], releases.Last()}

const nextLevel = int(raft.LevelNow) + 1

var (
	current, next string                // the programs of this tree and of a later release
	programs      = map[string]string{} // those of origins, by commit
)

// nextEdits make the later release. A put of a key below new/ is a new kind of command. So is
// one below careless/, but its level is wrong.
var nextEdits = map[string][][2]string{
	"raft/types.go":    {{"LevelNow = ", "LevelNow = 1 + "}},
	"store/request.go": {{"\tkinds //", "\tkindNew\n\tkindCareless\n\tkinds //"}},
	"store/level.go":   {{"KindPut: 1,", fmt.Sprintf("KindPut: 1, kindNew: %d, kindCareless: 1,", nextLevel)}},
	"store/command.go": {
		{"case KindPut:\n\t\tc.Put =", "case KindPut, kindNew, kindCareless:\n\t\tc.Put ="},
		{"commandVersion, byte(KindPut))", `commandVersion, byte(max(KindPut, map[string]Kind{"new/": kindNew, "care": kindCareless}[string(p.Key[:min(4, len(p.Key))])])))`},
	},
}

func TestMain(m *testing.M) {
	testenv.Isolate()
	dir, err := os.MkdirTemp("", "veche-upgrade-")
	for _, build := range []func(string) error{buildCurrent, buildReleased, buildNext} {
		if err == nil {
			err = build(dir)
		}
	}
	code := 1
	if err == nil {
		code = m.Run()
	} else {
		fmt.Println(err)
	}
	_ = os.RemoveAll(dir)
	os.Exit(code)
}

func buildCurrent(dir string) (err error) {
	var prebuilt bool
	if current, prebuilt = testenv.Prebuilt("veche"); prebuilt {
		return nil
	}
	fmt.Println("building this tree")
	current, err = cluster.Build(dir)
	return err
}

func buildReleased(dir string) error {
	for _, r := range origins {
		fmt.Println("building release", r.Commit)
		program, err := r.Build(filepath.Join(dir, r.Commit))
		if err != nil {
			return err
		}
		programs[r.Commit] = program
	}
	return nil
}

// fromLast runs a test with the program of the last release.
func fromLast(t *testing.T, test func(t *testing.T, released string)) {
	t.Parallel()
	t.Run(releases.Last().Commit, func(t *testing.T) { test(t, programs[releases.Last().Commit]) })
}

// levelOf returns the feature level of a program.
func levelOf(program string) int {
	levels := map[string]int{current: int(raft.LevelNow), next: nextLevel}
	for _, r := range origins {
		levels[programs[r.Commit]] = r.Level
	}
	return levels[program]
}

func buildNext(dir string) error {
	fmt.Println("building a later release")
	root, err := filepath.Abs("../..")
	if err != nil {
		return err
	}
	replace := map[string]string{}
	for name, edits := range nextEdits {
		from, to := filepath.Join(root, name), filepath.Join(dir, filepath.Base(name))
		b, err := os.ReadFile(from)
		if err != nil {
			return err
		}
		text := string(b)
		for _, e := range edits {
			if strings.Count(text, e[0]) != 1 {
				return fmt.Errorf("%s must have %q exactly once", name, e[0])
			}
			text = strings.Replace(text, e[0], e[1], 1)
		}
		if err := os.WriteFile(to, []byte(text), 0o600); err != nil {
			return err
		}
		replace[from] = to
	}
	overlay := filepath.Join(dir, "overlay.json")
	b, err := json.Marshal(map[string]any{"Replace": replace})
	if err == nil {
		err = os.WriteFile(overlay, b, 0o600)
	}
	if err == nil {
		next, err = cluster.Build(filepath.Join(dir, "next"), "-overlay", overlay)
	}
	return err
}
