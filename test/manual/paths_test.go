package manual

import (
	"path"
	"slices"
	"strings"
	"testing"

	"veche/internal/dev/testenv"
)

// pathWordsMax is the length of a way to a first master, which is about ten minutes of reading.
const pathWordsMax = 1500

// Goal: three kinds of reader get from the README to a master within two links and pathWordsMax words. Method: follow
// the links, and count each page from its top to the end of the section that the reader needs.
// test/clients, test/kubernetes and test/install run the commands of these sections.
func TestReadme_LeadsToAMaster(t *testing.T) {
	for reader, sections := range map[string][]string{
		"three Elixir nodes": {"README.md#inside-your-application", "clients/erlang/elixir.md#three-machines"},
		"two pods under Argo CD": {
			"README.md#in-production", "docs/elect/kubernetes.md#deploy-two-pods",
			"docs/elect/containers.md#the-command",
		},
		"a Python worker on Fly.io": {
			"README.md#inside-your-application", "docs/elect/containers.md#a-python-worker-on-flyio",
		},
	} {
		var from Page
		words := 0
		for _, section := range sections {
			page, _, _ := strings.Cut(section, "#")
			if from.Path != "" && !linksTo(from, page) {
				t.Errorf("for %s, %s has no link to %s", reader, from.Path, page)
			}
			from = Parse(page, testenv.PageText(t, path.Join(Root, section)))
			above, _, _ := strings.Cut(Read(t, page), from.Text)
			words += len(strings.Fields(above + from.Text))
		}
		if t.Logf("%s: %d words", reader, words); words > pathWordsMax {
			t.Errorf("the way for %s has %d words, want at most %d", reader, words, pathWordsMax)
		}
	}
}

func linksTo(from Page, page string) bool {
	return slices.ContainsFunc(link.FindAllStringSubmatch(from.Text, -1), func(m []string) bool {
		file, _, _ := strings.Cut(m[1], "#")
		return path.Join(path.Dir(from.Path), file) == page
	})
}
