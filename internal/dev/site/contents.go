package main

import (
	"fmt"
	"regexp"
	"strings"
)

// parts are the groups of the sidebar. A page belongs to the one with the longest prefix of its path.
var parts = []struct {
	title    string
	prefixes []string
}{
	{"Start", []string{"docs/start/"}},
	{"Leader election", []string{"docs/elect/", "clients/", "examples/"}},
	{"Library and server", []string{"docs/library/", "docs/etcd/", "docs/zookeeper/", "docs/operate/migrating.md"}},
	{"Operations", []string{"docs/operate/", "SECURITY.md"}},
	{"Reference", []string{"docs/reference/", "docs/teach/", "CHANGELOG.md"}},
	{"Contributing", []string{"ARCHITECTURE.md", "CONTRIBUTING.md"}},
	{"Source files", []string{sources}},
}

var heading = regexp.MustCompile(`(?m)^# (.+)`)

// contents returns mdBook's SUMMARY.md. The pages of no part come first, and the very first is the site's index.html.
func contents(pages []string, files map[string]string) string {
	lists := map[string]string{}
	for _, name := range pages {
		title := name
		if m := heading.FindStringSubmatch(files[name]); m != nil {
			title = m[1]
		}
		if strings.HasSuffix(name, ".ru.md") {
			title += " (по-русски)"
		}
		if line := fmt.Sprintf("- [%s](%s)\n", title, name); name == front {
			lists[""] = line + lists[""]
		} else {
			lists[partOf(name)] += line
		}
	}
	text := []byte("# Summary\n\n" + lists[""])
	for _, p := range parts {
		if list := lists[p.title]; list != "" {
			text = fmt.Appendf(text, "\n# %s\n\n%s", p.title, list)
		}
	}
	return string(text)
}

// partOf returns the title of a page's part, or "" if it has none.
func partOf(page string) (title string) {
	longest := 0
	for _, p := range parts {
		for _, prefix := range p.prefixes {
			if strings.HasPrefix(page, prefix) && len(prefix) > longest {
				title, longest = p.title, len(prefix)
			}
		}
	}
	return title
}
