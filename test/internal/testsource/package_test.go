package testsource

import (
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"veche/internal/dev/testenv"
)

var sample = map[string]string{
	"a/a.go": `package a; func Product() int { return 1 }`,
	"a/a_test.go": `package a
import "veche/internal/dev/bed"
func TestMain(m *testing.M) { prepare(1) }
// Goal: the goal.
func TestOne(t *testing.T) { bed.Start(Product()); (&rig{}).check(limit, "testdata/one.txt", "../pages/one.md#top") }
func TestTwo(t *testing.T) { use("testdata/two.txt", "../deploy", docs+"two.md"); bed.Long(t) }
func FuzzThree(f *testing.F) { rapid.Check() }`,
	"a/rig_test.go": `package a
const limit = 10
type rig struct{}
func (r *rig) check(int) { "checks" }
func (r *rig) String() string { return "exported" }
func (r *rig) apply() { "for an interface" }
func (r *rig) other() { "other's" }
func helper() { r.other() }`,
	"internal/dev/bed/bed.go": `package bed
import "veche/internal/dev/deep"
func Start(int) { deep.Wait() }
func Long(t *testing.T) { skip(testing.Short()) }
func Unused() { "unused" }`,
	"internal/dev/bed/bed_test.go": `package bed; func init() { "the bed's own test" }`,
	"internal/dev/deep/deep.go":    `package deep; func Wait() { "waits" }`,
	"a/testdata/one.txt":           "first data",
	"a/testdata/two.txt":           "second data",
	"a/testdata/stories/x.txt":     "unnamed data",
	"pages/one.md":                 "first page",
	"pages/two.md":                 "second page",
	"pages/three.md":               "third page",
	"deploy/units/a.service":       "a unit",
}

// edited returns the sample with a text replaced.
func edited(old, text string) *Tree {
	files := fstest.MapFS{}
	for name, content := range sample {
		files[name] = &fstest.MapFile{Data: []byte(strings.ReplaceAll(content, old, text))}
	}
	return NewTree(files)
}

// Goal: a test counts as changed if any of its parts has changed, and not for the product or another test's parts.
func TestSame_ComparesAllThatATestConsistsOf(t *testing.T) {
	const one, two, all = "TestOne", "TestTwo", "FuzzThree TestOne TestTwo"
	for old, want := range map[string]string{
		"Product());": one, "limit = 10": one, `"checks"`: one, `"exported"`: one, `"for an interface"`: one,
		`"waits"`: one, "first data": one, "first page": one, "func TestOne": one,
		"second data": two, "second page": two, "a unit": two, "Short())": two,
		"prepare(1)": all, "unnamed data": all,
		"return 1": "", "the goal": "", `"other's"`: "", `"unused"`: "", "own test": "", "third page": "",
	} {
		text := old + "/**/;0"
		switch old {
		case "limit = 10":
			text = "limit = 11"
		case "func TestOne":
			text = "func TestRenamed"
		}
		before, after := edited("\x00", ""), edited(old, text)
		p, err := before.Package("a")
		testenv.Check(t, err)
		changed := slices.DeleteFunc(p.Tests(), func(test string) bool {
			same, err := Same(before, after, "a", test)
			testenv.Check(t, err)
			return same
		})
		if got := strings.Join(changed, " "); got != want || !strings.Contains(whole(), old) {
			t.Errorf("a change of %s changes %q, want %q", old, got, want)
		}
	}
}

func whole() (text string) {
	for _, content := range sample {
		text += content
	}
	return text
}

// Goal: a test counts as shortened if it leads to testing.Short, also in the test bed, or uses rapid.
func TestShortened_FollowsCalls(t *testing.T) {
	for _, c := range []struct{ old, text, want string }{
		{"\x00", "", "FuzzThree TestTwo"},
		{`"checks"`, "testing.Short()", "FuzzThree TestOne TestTwo"},
		{"bed.Long(t)", "", "FuzzThree"},
	} {
		p, err := edited(c.old, c.text).Package("a")
		testenv.Check(t, err)
		some := slices.DeleteFunc(p.Tests(), func(test string) bool { return !p.Shortened(test) })
		if got := strings.Join(some, " "); got != c.want {
			t.Errorf("with %q for %q, -short changes %q, want %q", c.text, c.old, got, c.want)
		}
	}
}
