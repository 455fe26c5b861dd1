package manual

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"veche/test/internal/releases"
)

const (
	indexPage = "docs/README.md"
)

// wordsMax is the most hand-written English that all pages together may have.
const wordsMax = 84_000

// Goal: the manual stays short enough to be read.
func TestPages_StayWithinTheWordLimit(t *testing.T) {
	words := 0
	for _, p := range Pages(t) {
		words += handWrittenWords(p)
	}
	if t.Logf("the pages have %d words", words); words > wordsMax {
		t.Errorf("the pages have %d words too many; leave something out, and compress nothing", words-wordsMax)
	}
}

// Goal: that limit counts all but translations, what make reference writes, and the bars of tables.
func TestHandWrittenWords(t *testing.T) {
	const table = "\n| a | b |\n| c | d |\n"
	for _, x := range []struct {
		path, text string
		want       int
	}{
		{"a.md", "Before\n" + table, 5},
		{"a.ru.md", "Before\n" + table, 0},
		{"a.md", pageMark + "Before\n" + table, 0},
		{"a.md", "Before\n" + tableMark + table + "\nAfter", 2},
	} {
		if got := handWrittenWords(Parse(x.path, x.text)); got != x.want {
			t.Errorf("%s has %d words in %q, want %d", x.path, got, x.text, x.want)
		}
	}
}

func handWrittenWords(p Page) int {
	if strings.HasSuffix(p.Path, ".ru.md") || strings.HasPrefix(p.Text, pageMark) {
		return 0
	}
	words := strings.Fields(markedTable.ReplaceAllString(p.Text, ""))
	return len(slices.DeleteFunc(words, func(word string) bool { return word == "|" }))
}

// Goal: the index links to each page of docs, and no other page lies beside it.
func TestIndex_HasEveryPage(t *testing.T) {
	index := Read(t, indexPage)
	for _, file := range Files(t, ".md") {
		switch name, inManual := strings.CutPrefix(file, "docs/"); {
		case !inManual || file == indexPage:
		case path.Dir(name) == ".":
			t.Errorf("%s is in no folder of the manual", file)
		case !strings.Contains(index, "]("+name+")"):
			t.Errorf("%s has no link to %s", indexPage, name)
		}
	}
}

// Goal: the manual describes today's product, and only the pages on upgrading name releases.
func TestPages_OnlyUpgradingNamesReleases(t *testing.T) {
	for _, p := range Pages(t) {
		for _, r := range releases.All {
			if p.Path != "CHANGELOG.md" && p.Path != "docs/operate/upgrading.md" && strings.Contains(p.Text, r.Commit[:7]) {
				t.Errorf("%s names the release %s; move that to the changelog", p.Path, r.Commit)
			}
		}
	}
}

// Goal: each page that a message or a comment names exists.
func TestSources_NameRealPages(t *testing.T) {
	named, found := regexp.MustCompile(`^[\w/.-]+\.md(#[\w-]+)?`), 0
	for _, file := range Files(t, "") {
		if path.Dir(file) == "test/manual" || strings.HasPrefix(file, "internal/dev/site/") { // their tests make pages up
			continue
		}
		if !slices.Contains([]string{".go", ".erl", ".escript", ".py", ".yaml", ".mk"}, path.Ext(file)) {
			continue
		}
		for _, rest := range strings.Split(Read(t, file), "docs/")[1:] {
			if name := named.FindString(rest); name != "" {
				found++
				if !resolves(t, &Page{Path: indexPage}, name) {
					t.Errorf("%s names docs/%s, which has moved or does not exist", file, name)
				}
			}
		}
	}
	if found == 0 {
		t.Error("no source names a page")
	}
}
