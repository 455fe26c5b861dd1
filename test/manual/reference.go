package manual

import (
	"flag"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

// ReferenceDir has the pages that are generated.
const ReferenceDir = "docs/reference"

var write = flag.Bool("write-reference", false, "rewrite the pages in "+ReferenceDir)

// A Reference is a generated page or table while it is written.
type Reference struct{ strings.Builder }

// Printf adds text.
func (r *Reference) Printf(format string, args ...any) { _, _ = fmt.Fprintf(r, format, args...) }

// Table begins a table.
func (r *Reference) Table(header ...string) {
	r.Printf("\n| %s |\n|%s\n", strings.Join(header, " | "), strings.Repeat("---|", len(header)))
}

// Row adds a row to the table.
func (r *Reference) Row(cells ...string) {
	for _, cell := range cells {
		r.Printf("| %s ", strings.ReplaceAll(cell, "|", `\|`))
	}
	r.Printf("|\n")
}

// Check fails the test unless the page's section under "## heading" has this text. With -write-reference
// it writes the section.
func (r *Reference) Check(t testing.TB, name, heading string) {
	t.Helper()
	name = path.Join(ReferenceDir, name)
	before, _, after := splitPage(t, name, heading)
	settle(t, name, before+"\n"+r.String()+after)
}

// tableMark precedes each generated table of a page whose prose is written by hand.
const tableMark = "<!-- make reference fills in this table. -->\n"

var markedTable = regexp.MustCompile(regexp.QuoteMeta(tableMark) + `(\n(\|.*\n)+)?`)

// CheckTables is like Check for a section that is written by hand, except for its marked tables.
func CheckTables(t testing.TB, name, heading string, tables ...*Reference) {
	t.Helper()
	name = path.Join(ReferenceDir, name)
	before, section, after := splitPage(t, name, heading)
	if n := strings.Count(section, tableMark); n != len(tables) {
		t.Fatalf("%s marks %d tables under %q, want %d", name, n, heading, len(tables))
	}
	settle(t, name, before+markedTable.ReplaceAllStringFunc(section, func(string) string {
		table := tables[0]
		tables = tables[1:]
		return tableMark + table.String()
	})+after)
}

// splitPage returns a page in three parts: up to the line "## heading", that section's text, and the rest.
func splitPage(t testing.TB, name, heading string) (before, section, after string) {
	t.Helper()
	line := "\n## " + heading + "\n"
	before, section, found := strings.Cut(Read(t, name), line)
	if !found {
		t.Fatalf("%s has no section %q", name, heading)
	}
	if end := strings.Index(section, "\n## "); end >= 0 {
		section, after = section[:end], section[end:]
	}
	return before + line, section, after
}

// settle writes a page if that was asked for, and then compares it with want.
func settle(t testing.TB, name, want string) {
	t.Helper()
	if *write {
		if err := os.WriteFile(filepath.Join(top(), name), []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	has, wants := strings.SplitAfter(Read(t, name), "\n"), strings.SplitAfter(want, "\n")
	for k := range min(len(has), len(wants)) {
		if has[k] != wants[k] {
			t.Fatalf("%s:%d is stale; run make reference\nthe page: %q\nthe code: %q", name, k+1, has[k], wants[k])
		}
	}
}

// Code returns words between backquotes, with commas between them. It omits empty ones.
func Code(words ...string) string {
	var quoted []string
	for _, w := range words {
		if w != "" {
			quoted = append(quoted, "`"+w+"`")
		}
	}
	return strings.Join(quoted, ", ")
}

// Plain returns a text so that Markdown shows it as it is.
func Plain(text string) string {
	return strings.NewReplacer(`\`, `\\`, "*", `\*`, "<", "&lt;", "[", `\[`).Replace(text)
}

// Flag returns the cells that describe a flag: how it is written, its default and its meaning.
func Flag(f *pflag.Flag) (written, value, meaning string) {
	kind, usage := pflag.UnquoteUsage(f)
	written = strings.TrimSpace("--" + f.Name + " " + strings.ToUpper(kind))
	if f.Shorthand != "" {
		written = "-" + f.Shorthand + ", " + written
	}
	switch f.DefValue {
	case "false", "0", "0s", "[]": // as --help omits them
	default:
		value = f.DefValue
	}
	return Code(written), Code(value), Plain(usage)
}
