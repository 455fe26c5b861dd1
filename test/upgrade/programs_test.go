//go:build upgrade

package upgrade

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"veche/internal/dev/testenv"
	"veche/internal/local/cluster"
	"veche/raft"
	"veche/test/internal/releases"
)

const nextLevel = int(raft.LevelNow) + 1

// These are the programs of the last release, of this tree, and of a later release.
var released, current, next string

// nextEdits make the later release. A put of a key below new/ is a new kind of command. So is
// one below careless/, but its level is wrong.
var nextEdits = map[string][][2]string{
	"raft/types.go":                   {{"LevelNow = ", "LevelNow = 1 + "}},
	"internal/state/store/request.go": {{"\tkinds //", "\tkindNew\n\tkindCareless\n\tkinds //"}},
	"internal/state/store/level.go": {{"KindPut: 1,",
		fmt.Sprintf("KindPut: 1, kindNew: %d, kindCareless: 1,", nextLevel)}},
	"internal/state/store/command.go": {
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

func buildReleased(dir string) (err error) {
	fmt.Println("building the last release")
	released, err = releases.Last().Build(filepath.Join(dir, "released"))
	return err
}

// levelOf returns the feature level of a program.
func levelOf(program string) int {
	return map[string]int{released: releases.Last().Level, current: int(raft.LevelNow), next: nextLevel}[program]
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
