package main

import (
	"os"
	"slices"
	"strings"
	"testing"

	"veche/internal/dev/testenv"
)

// Goal: the upgrading notes tell of each listed test, unless no user can notice it.
func TestCorrections_AreInTheUpgradingNotes(t *testing.T) {
	text, err := os.ReadFile("corrections.tsv")
	testenv.Check(t, err)
	listed, err := parseCorrections(string(text))
	testenv.Check(t, err)
	page, err := os.ReadFile("../../CHANGELOG.md")
	testenv.Check(t, err)
	_, notes, found := strings.Cut(string(page), "\n## ")
	if notes, _, _ = strings.Cut(notes, "\n## "); !found {
		t.Fatal("the changelog has no section")
	}
	for _, c := range listed {
		if c.note != unnoticeable && !strings.Contains(notes, c.note) {
			t.Errorf("%s is listed, and the upgrading notes for the last release lack %q", c.test, c.note)
		}
	}
}

// Goal: a line that lacks a reason, or names a suite for its package, is refused with its number.
func TestParseCorrections_NeedsEachColumn(t *testing.T) {
	const whole = "test/elect\tTestA\tsees\twhy\t-"
	for _, text := range []string{whole, "# a\r\n\r\n" + whole + "\r\n", "\uFEFF# a\n" + whole} {
		got, err := parseCorrections(text)
		if !slices.Equal(got, []correction{{"test/elect", "TestA", "sees", "why", "-"}}) {
			t.Errorf("%q gives %v, %v", text, got, err)
		}
	}
	for _, line := range []string{
		"test/elect\tTestA", strings.Replace(whole, "why", " ", 1), strings.ReplaceAll(whole, "\t", " "),
		whole[len("test/"):],
	} {
		if _, err := parseCorrections(whole + "\n" + line); err == nil || !strings.Contains(err.Error(), "line 2") {
			t.Errorf("%q gives %v", line, err)
		}
	}
}

// Goal: exactly the listed tests may fail, and they must.
func TestJudge_WantsExactlyTheListedFailures(t *testing.T) {
	const passes = " is listed, and does not fail; remove its line"
	for _, x := range []struct{ failed, listed, want string }{
		{"", "", ""},
		{"TestA", "", "p TestA fails"},
		{"TestA", "TestA", ""},
		{"TestA", "TestAB", "p TestA fails"},
		{"", "TestA", "p TestA" + passes},
		{"TestA/x TestA/y", "TestA", ""},
		{"TestA/x TestA/xy", "TestA/x", "p TestA/xy fails"},
		{"TestA/x", "TestA/x TestA/y", "p TestA/y" + passes},
		{"TestA", "TestA/x", "p TestA fails|p TestA/x" + passes},
	} {
		listed := []correction{{pkg: "other", test: "TestA"}}
		for _, name := range strings.Fields(x.listed) {
			listed = append(listed, correction{pkg: "p", test: name})
		}
		o := outcome{test: test{pkg: "p", name: "TestA"}, failed: strings.Fields(x.failed)}
		if got := strings.Join(judge(o, listed), "|"); got != x.want {
			t.Errorf("with %q failed and %q listed, the complaints are %q, want %q", x.failed, x.listed, got, x.want)
		}
	}
	listed := []correction{{pkg: "p", test: "TestA/x"}, {pkg: "p", test: "TestGone"}, {pkg: "other", test: "TestB"}}
	if got := strays("p", []test{{name: "TestA"}}, listed); len(got) != 1 || !strings.Contains(got[0], "TestGone") {
		t.Errorf("the complaints about tests that do not exist are %q", got)
	}
}
