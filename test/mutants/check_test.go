package mutants

import (
	"reflect"
	"testing"
)

// Goal: the line that a search prints names the check that made the find.
func TestCheck_RepeatsAFind(t *testing.T) {
	for find, want := range map[Find]check{
		{Layer: Unit, How: "TestA_B", Package: "."}: {Unit, ".", []string{"TestA_B"}},
		{Layer: Explorer, After: 70, How: "disk: log matching"}: {Explorer, "internal/sim/explore/exam",
			[]string{"70", "disk"}},
		{Layer: Story, How: "12_a"}: {Story, "test/mutants/exam", []string{"story", "0", "12_a"}},
	} {
		text, _ := find.pin()
		if got, err := parseCheck(text); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q is %v, %v; want %v", text, got, err, want)
		}
	}
}

// Goal: a search suggests no check that depends on a seed.
func TestCheck_IsNoSeed(t *testing.T) {
	for _, find := range []Find{{Layer: Storm, After: 3, How: "TestA_B"}, {Layer: Simulator, After: 41}} {
		if text, ok := find.pin(); ok {
			t.Errorf("%+v is pinned as %q", find, text)
		}
	}
}

// Goal: a head must name exactly one check.
func TestCheck_RefusesOtherForms(t *testing.T) {
	for _, text := range []string{
		"", "luck", "test TestA", "test raft Test.*", "story *", "explorer disk", "explorer disk 0", "simulator 3",
	} {
		if c, err := parseCheck(text); err == nil {
			t.Errorf("%q is taken for %v", text, c)
		}
	}
}
