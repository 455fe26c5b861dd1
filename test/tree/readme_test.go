package tree

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"testing"

	"veche/internal/dev/testenv"
)

// Goal: the README's lines for Erlang are those that test/clients runs.
func TestReadme_ErlangIsTheTestedExample(t *testing.T) {
	readme := read(t, "README.md")
	for _, language := range []string{"erlang", "sh"} {
		block := testenv.CodeBlocks(t, "clients/erlang/README.md", language, 1)[0]
		if !strings.Contains(readme, "```"+language+"\n"+block+"```") {
			t.Errorf("README.md lacks this block of clients/erlang/README.md:\n%s", block)
		}
	}
}

// Goal: the README's lines for PostgreSQL, fixed machines and Kubernetes are those of the tested guides.
func TestReadme_ElixirIsTheTestedExample(t *testing.T) {
	lines := testenv.CodeBlocks(t, "README.md", "elixir", 4)
	for k, page := range []string{"clients/erlang/elixir.md", "clients/erlang/README.md", "docs/elect/kubernetes.md"} {
		if !strings.Contains(read(t, page), strings.TrimSpace(lines[k])) {
			t.Errorf("%s lacks this line of README.md:\n%s", page, lines[k])
		}
	}
}

// Goal: each setting has a command line beside its line for Elixir, and the two name the same setting.
func TestReadme_EachSettingIsAlsoACommand(t *testing.T) {
	pairs := regexp.MustCompile("```sh\n(.*veche elect .*)\n```\n\n```elixir\nconfig :veche, (\\w+):").
		FindAllStringSubmatch(read(t, "README.md"), -1)
	if len(pairs) != 4 {
		t.Errorf("README.md has %d settings with a command line, want 4", len(pairs))
	}
	for _, pair := range pairs {
		flag := cmp.Or(map[string]string{"nodes": " --peers ", "store": "VECHE_STORE="}[pair[2]], " --"+pair[2]+" ")
		if !strings.Contains(pair[1], flag) {
			t.Errorf("%s lacks %s", pair[1], flag)
		}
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
