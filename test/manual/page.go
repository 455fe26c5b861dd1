package manual

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode"
)

// Root is the top of the tree, seen from the tests of a package two levels below it.
const Root = "../.."

// top returns the top of the tree, also for a package that lies one level deeper.
func top() string {
	if _, err := os.Stat(filepath.Join(Root, "go.mod")); err != nil {
		return Root + "/.."
	}
	return Root
}

// A Page is a Markdown file.
type Page struct {
	Path  string // from Root, with slashes
	Text  string
	Prose []Piece // the lines outside code blocks
	Code  []Piece // the lines of code blocks, and what is between backquotes
}

// A Piece is a part of a page.
type Piece struct {
	Line     int
	Text     string
	Inline   bool   // it is between backquotes
	Language string // of a fenced block
}

// Files returns the paths from Root of the files with a suffix, without what tools leave there.
func Files(t testing.TB, suffix string) (paths []string) {
	t.Helper()
	err := fs.WalkDir(os.DirFS(top()), ".", func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil || path == ".":
			return err
		case !d.IsDir():
			if strings.HasSuffix(path, suffix) {
				paths = append(paths, path)
			}
		case d.Name()[0] == '.' || slices.Contains([]string{"bin", "dist", "node_modules", "_build", "deps"}, d.Name()):
			return fs.SkipDir
		}
		return nil
	})
	if err != nil || len(paths) == 0 {
		t.Fatalf("found no *%s: %v", suffix, err)
	}
	return paths
}

// Read returns the text of a file, whose path begins at Root.
func Read(t testing.TB, path string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(top(), path))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// Pages returns all pages of the tree.
func Pages(t testing.TB) (pages []Page) {
	t.Helper()
	for _, path := range Files(t, ".md") {
		pages = append(pages, Parse(path, Read(t, path)))
	}
	return pages
}

var span = regexp.MustCompile("`([^`]+)`")

// Parse separates the prose of a page from its code.
func Parse(path, text string) Page {
	p := Page{Path: path, Text: text}
	var paragraph []Piece // a span may continue on its next line
	endParagraph := func() {
		var joined string
		for _, line := range paragraph {
			joined += line.Text + "\n"
		}
		for _, at := range span.FindAllStringSubmatchIndex(joined, -1) {
			line := paragraph[0].Line + strings.Count(joined[:at[0]], "\n")
			p.Code = append(p.Code, Piece{Line: line, Text: strings.Join(strings.Fields(joined[at[2]:at[3]]), " "), Inline: true})
		}
		p.Prose, paragraph = append(p.Prose, paragraph...), nil
	}
	fenced, language := false, ""
	for k, line := range strings.Split(text, "\n") {
		rest, fence := strings.CutPrefix(strings.TrimSpace(line), "```")
		switch {
		case fence:
			endParagraph()
			fenced, language = !fenced, rest
		case rest == "":
			endParagraph()
		case fenced || len(paragraph) == 0 && strings.HasPrefix(line, "    "):
			p.Code = append(p.Code, Piece{Line: k + 1, Text: rest, Language: language})
		default:
			paragraph = append(paragraph, Piece{Line: k + 1, Text: line})
		}
	}
	endParagraph()
	return p
}

// Anchor returns the fragment by which GitHub addresses a heading.
func Anchor(heading string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r == ' ':
			return '-'
		case r == '-' || r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r):
			return unicode.ToLower(r)
		}
		return -1
	}, strings.TrimSpace(heading))
}
