package manual

import (
	"fmt"
	"slices"
	"testing"
)

// Goal: command lines are found wherever a page shows them, and nothing else is taken for one.
func TestPage_Calls(t *testing.T) {
	p := Parse("page.md", "Run `veche a\n--b`, not veche c.\n\n"+
		"    $ X=1 sudo veche d 'e; f' && veche g # veche h\n"+
		"    veche i \\\n      --j -- veche k\n"+
		"    t=$(go run ./cmd/veche l) | grep veche\n"+
		"    veche m      says n\n\n"+
		"```go\nveche o\n```\n\n```sh\nveche p\n```\n")
	var got []string
	for _, c := range p.Calls("veche", "go run ./cmd/veche") {
		got = append(got, fmt.Sprint(c.Line, c.Args))
	}
	want := []string{"1 [a --b]", "4 [d 'e; f']", "4 [g]", "5 [i --j]", "5 [k]", "7 [l]", "8 [m]", "15 [p]"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// Goal: each kind of broken reference is reported, and none that holds.
func TestPage_FindsWhatIsBroken(t *testing.T) {
	const imported = "veche/" + "none" // a release renames the module in this form
	p := Parse("docs/page.md", "# Ошибки, and `more`\n\n"+
		"[a](../README.md) [b](#ошибки-and-more) [c](https://example.com/x) `[d](code)` ![e](../LICENSE)\n"+
		"[f](SECURITY.md) [g](#less) [h](../README.md#nowhere) <img src=\"none.png\">\n\n"+
		"`raft/core.go` `veche/raft` `internal/sim/*.go` `internal/daemon/cli.Error` `./raft/...` `certs/n1` `/metrics` `bin/veche` `lead_test.go`\n"+
		"`raft/none.go` `cmd/core.go` `none/core.go` `"+imported+"` `none.go`\n\n"+
		"    make -k test SEED=1 none\n")
	for _, c := range []struct{ got, want []string }{
		{brokenLinks(t, &p), []string{"4: SECURITY.md", "4: #less", "4: ../README.md#nowhere", "4: none.png"}},
		{brokenPaths(&p, Files(t, "")),
			[]string{"7: raft/none.go", "7: cmd/core.go", "7: none/core.go", "7: " + imported, "7: none.go"}},
		{brokenTargets(&p, makeTargets(t, "Makefile")), []string{"9: none"}},
	} {
		if !slices.Equal(c.got, c.want) {
			t.Errorf("got %q, want %q", c.got, c.want)
		}
	}
}
