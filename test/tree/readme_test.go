package tree

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"veche/internal/dev/testenv"
)

// Goal: the README's examples are parts of those that test/clients runs. Method: the guide has each of their lines.
func TestReadme_ExamplesAreTheTestedOnes(t *testing.T) {
	for language, section := range map[string]string{
		"erlang": "clients/erlang/README.md#a-first-singleton",
		"elixir": "clients/erlang/README.md#a-first-singleton",
		"python": "docs/elect/containers.md#a-python-worker-on-flyio",
	} {
		tested := testenv.CodeBlocks(t, section, language, 1)[0]
		for line := range strings.Lines(testenv.CodeBlocks(t, "README.md", language, 1)[0]) {
			if !strings.Contains(tested, strings.TrimSpace(line)) {
				t.Errorf("%s lacks this line of README.md:\n%s", section, line)
			}
		}
	}
}

// Goal: each setting in the README's table leads to a guide that uses it. Method: follow the row's link.
func TestReadme_EachSettingHasAGuide(t *testing.T) {
	rows := tableRows(t, read(t, "README.md"), "In production")
	if len(rows) != 4 {
		t.Errorf("README.md has %d settings, want 4", len(rows))
	}
	for _, row := range rows {
		m := regexp.MustCompile(`\]\((.*?)\) \| .([\w-]+)`).FindStringSubmatch(row)
		if m == nil || !strings.Contains(testenv.PageText(t, m[1]), m[2]) {
			t.Errorf("this row links to no guide with its setting: %s", row)
		}
	}
}

// Goal: a stranger reaches the command that elects a master within the README's first 100 words.
func TestReadme_BeginsWithACommand(t *testing.T) {
	before, _, _ := strings.Cut(read(t, "README.md"), "\nveche elect ")
	if words := len(strings.Fields(before)); words > 100 {
		t.Errorf("the first command stands after %d words", words)
	}
}

// Goal: the Russian README shows the same commands, programs and figures as the English one.
func TestReadme_RussianMatches(t *testing.T) {
	english, russian := read(t, "README.md"), read(t, "README.ru.md")
	code := regexp.MustCompile("(?s)```.*?```")
	if want, got := code.FindAllString(english, -1), code.FindAllString(russian, -1); len(want) == 0 || !slices.Equal(got, want) {
		t.Errorf("README.ru.md has the code blocks\n%s\nwant\n%s", got, want)
	}
	numbers := func(rows []string) []string {
		digits := strings.NewReplacer(",", "", ".", "", "\u00a0", "").Replace(strings.Join(rows, "\n"))
		return regexp.MustCompile(`\d+`).FindAllString(digits, -1)
	}
	want, got := numbers(tableRows(t, english, "Performance")), numbers(tableRows(t, russian, "Производительность"))
	if !slices.Equal(got, want) {
		t.Errorf("README.ru.md has the figures %s, want %s", got, want)
	}
}

// Goal: the README's headline figures are those of docs/reference/figures.md. Method: each row is there too.
func TestReadme_FiguresAreTheMeasuredOnes(t *testing.T) {
	figures := read(t, "docs/reference/figures.md")
	for _, row := range tableRows(t, read(t, "README.md"), "Performance") {
		if !strings.Contains(figures, "\n"+row) {
			t.Errorf("docs/reference/figures.md has no row %s", row)
		}
	}
}

// tableRows returns the rows of the table under a heading, without its head.
func tableRows(t *testing.T, page, heading string) []string {
	t.Helper()
	_, section, _ := strings.Cut(page, "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	rows := regexp.MustCompile(`(?m)^\|.*`).FindAllString(section, -1)
	if len(rows) < 3 {
		t.Fatalf("no table under %q", heading)
	}
	return rows[2:]
}
