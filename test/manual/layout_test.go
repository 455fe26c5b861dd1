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
	indexPage     = "docs/README.md"
	upgradingPage = "docs/operate/upgrading.md"
	olderPage     = "docs/reference/older-releases.md"
)

// forwarders are the moved pages of docs whose paths a released program prints.
var forwarders = []string{"damage.md", "from-etcd.md", "zookeeper-move.md"}

// Goal: each path that a released program prints still leads to a page, and to its heading.
func TestPages_KeepThePathsThatReleasesPrint(t *testing.T) {
	printed := strings.Fields(`elect/containers.md elect/platforms.md etcd/moving.md operate/damage.md operate/tls.md
		reference/ephemeral.md#founding-by-dns zookeeper/moving.md zookeeper/security.md`)
	for _, name := range slices.Concat(printed, forwarders) {
		if !resolves(t, &Page{Path: indexPage}, name) {
			t.Errorf("a release prints docs/%s, which does not exist", name)
		}
	}
}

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

// Goal: the index links to each page of docs but the forwarders, and no other page lies beside it.
func TestIndex_HasEveryPage(t *testing.T) {
	index := Read(t, indexPage)
	var beside []string
	for _, file := range Files(t, ".md") {
		switch name, inManual := strings.CutPrefix(file, "docs/"); {
		case !inManual || file == indexPage:
		case path.Dir(name) == "." || slices.Contains(forwarders, name):
			beside = append(beside, name)
		case !strings.Contains(index, "]("+name+")"):
			t.Errorf("%s has no link to %s", indexPage, name)
		}
	}
	if !slices.Equal(beside, forwarders) {
		t.Errorf("the forwarders and the top of docs are %q, want %q", beside, forwarders)
	}
}

// Goal: the manual describes today's product, and two pages have what concerns the releases.
func TestPages_OnlyUpgradingNamesReleases(t *testing.T) {
	notes := Read(t, upgradingPage) + Read(t, olderPage)
	pages := slices.DeleteFunc(Pages(t), func(p Page) bool { return p.Path == upgradingPage || p.Path == olderPage })
	for _, r := range releases.All {
		if !strings.Contains(notes, "\n## From "+r.Commit[:7]) {
			t.Errorf("%s lacks the release %s", upgradingPage, r.Commit)
		}
		for _, p := range pages {
			if strings.Contains(p.Text, r.Commit[:7]) {
				t.Errorf("%s names the release %s; move that to %s", p.Path, r.Commit, upgradingPage)
			}
		}
	}
}

// Goal: no guide needs the page of the ways without a witness, or that of the older releases.
func TestGuides_NeedNoClosedPage(t *testing.T) {
	mayLink := []string{indexPage, upgradingPage, "docs/start/guarantees.md"}
	for _, p := range Pages(t) {
		if path.Dir(p.Path) == ReferenceDir || slices.Contains(mayLink, p.Path) {
			continue
		}
		for _, closed := range []string{"ephemeral.md", path.Base(olderPage)} {
			if strings.Contains(p.Text, closed) {
				t.Errorf("%s links to %s, which is only for existing deployments", p.Path, closed)
			}
		}
	}
}

// Goal: each page that a message or a comment names exists, and is no forwarder.
func TestSources_NameRealPages(t *testing.T) {
	named, found := regexp.MustCompile(`^[\w/.-]+\.md(#[\w-]+)?`), 0
	for _, file := range Files(t, "") {
		if path.Dir(file) == "test/manual" || strings.HasPrefix(file, "web/site/") { // their tests make pages up
			continue
		}
		if !slices.Contains([]string{".go", ".erl", ".escript", ".py", ".yaml", ".mk"}, path.Ext(file)) {
			continue
		}
		for _, rest := range strings.Split(Read(t, file), "docs/")[1:] {
			if name := named.FindString(rest); name != "" {
				found++
				if slices.Contains(forwarders, name) || !resolves(t, &Page{Path: indexPage}, name) {
					t.Errorf("%s names docs/%s, which has moved or does not exist", file, name)
				}
			}
		}
	}
	if found == 0 {
		t.Error("no source names a page")
	}
}
