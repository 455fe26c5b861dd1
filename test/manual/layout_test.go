package manual

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"veche/test/internal/releases"
)

const indexPage = "docs/README.md"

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

// isAboutUpgrades reports whether a page speaks of earlier releases, and so of what no longer exists.
func isAboutUpgrades(p Page) bool {
	return p.Path == "CHANGELOG.md" || p.Path == "docs/operate/upgrading.md"
}

// Goal: the manual describes today's product, and only the pages about upgrades name releases.
func TestPages_OnlyUpgradesNameReleases(t *testing.T) {
	for _, p := range Pages(t) {
		for _, r := range releases.All {
			if !isAboutUpgrades(p) && strings.Contains(p.Text, r.Commit[:7]) {
				t.Errorf("%s names the release %s; move that to the changelog", p.Path, r.Commit)
			}
		}
	}
}

// Goal: each page that a message or a comment names exists.
func TestSources_NameRealPages(t *testing.T) {
	named, found := regexp.MustCompile(`^[\w/.-]+\.md(#[\w-]+)?`), 0
	for _, file := range Files(t, "") {
		if path.Dir(file) == "test/manual" || strings.HasPrefix(file, "internal/dev/site/") ||
			file == "internal/dev/release/release_test.go" {
			continue // these tests make pages up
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
