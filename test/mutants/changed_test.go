package mutants

import (
	"strings"
	"testing"
	"testing/fstest"

	"veche/internal/dev/testenv"
	"veche/test/internal/testsource"
)

// Goal: a mutant runs again if it is new, or its patch, its file or its check has changed, and not otherwise.
func TestChanged_SelectsByPatchFileAndCheck(t *testing.T) {
	state := func(edit *strings.Replacer) (all []*Mutant, _ *testsource.Tree) {
		files := fstest.MapFS{}
		for name, text := range map[string]string{
			"a/a.go": "first code", "a/b.go": "second code", "a/c.go": "other code",
			"a/a_test.go":                `package a; func TestA() { "the test" }; func TestB() { "another test" }`,
			"internal/sim/stories/s.txt": "the story", "internal/sim/explore/scope.go": "the scope",
		} {
			files[name] = &fstest.MapFile{Data: []byte(edit.Replace(text))}
		}
		for _, m := range [][3]string{
			{"tested", "a/a.go", "test a TestA"}, {"told", "a/b.go", "story s"}, {"explored", "a/b.go", "explorer disk 10"},
		} {
			hunks := []Hunk{{"old", edit.Replace("bug of " + m[0])}}
			all = append(all, &Mutant{Name: edit.Replace(m[0]), FoundBy: m[2], Files: []FilePatch{{m[1], hunks}}})
		}
		return all, testsource.NewTree(files)
	}
	released, then := state(strings.NewReplacer())
	for old, want := range map[string]string{
		"first code": "tested", "second code": "told explored", "the test": "tested", "the story": "told",
		"the scope": "explored", "bug of told": "told", "explored": "new", "other code": "", "another test": "",
	} {
		all, today := state(strings.NewReplacer(old, "new"))
		some, err := Changed(released, all, then, today)
		testenv.Check(t, err)
		var names []string
		for _, m := range some {
			names = append(names, m.Name)
		}
		if got := strings.Join(names, " "); got != want {
			t.Errorf("a change of %q selects %q, want %q", old, got, want)
		}
	}
}
