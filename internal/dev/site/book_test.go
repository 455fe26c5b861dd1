package main

import (
	"maps"
	"testing"
	"testing/fstest"
)

// Goal: the book has what links lead to and nothing else, and code and broken links stay as they are.
func TestGather_FollowsLinks(t *testing.T) {
	const untouched = "`[a](unlinked.md)` [b](none.md) [c](https://example.com) [d](#top)\n```\n[e](unlinked.md)\n```\n"
	tree := fstest.MapFS{}
	for name, text := range map[string]string{
		front:                       "# Top\n![a](a.png) [b](units) " + untouched,
		index:                       "# Index\n[`a`](../examples/erlang#run) [b](../units/one)",
		"examples/erlang/README.md": "# Example",
		"units/one":                 "1\n",
		"a.png":                     "](units)",
		"unlinked.md":               "# Unlinked",
	} {
		tree[name] = &fstest.MapFile{Data: []byte(text)}
	}
	want := map[string]string{
		front:                       "# Top\n![a](a.png) [b](files/units.md) " + untouched,
		index:                       "# Index\n[`a`](../examples/erlang/README.md#run) [b](../files/units/one.md)",
		"examples/erlang/README.md": "# Example",
		"files/units/one.md":        "# `units/one`\n\n`````text\n1\n`````\n",
		"files/units.md":            "# `units`\n\n## `one`\n\n`````text\n1\n`````\n",
		"a.png":                     "](units)",
		"SUMMARY.md": "# Summary\n\n- [Top](README.md)\n- [Index](docs/README.md)\n\n" +
			"# Leader election\n\n- [Example](examples/erlang/README.md)\n\n" +
			"# Source files\n\n- [`units/one`](files/units/one.md)\n- [`units`](files/units.md)\n",
	}
	if got, err := gather(tree); err != nil || !maps.Equal(got, want) {
		t.Errorf("got %q, %v\nwant %q", got, err, want)
	}
}
