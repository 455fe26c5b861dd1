package manual

import (
	"fmt"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Goal: each link within the tree leads to a file, and to a heading if it names one.
func TestPages_LinksResolve(t *testing.T) {
	for _, p := range Pages(t) {
		for _, broken := range brokenLinks(t, &p) {
			t.Errorf("%s:%s leads nowhere", p.Path, broken)
		}
	}
}

// Goal: each path between backquotes exists as a whole.
func TestPages_PathsExist(t *testing.T) {
	files := Files(t, "")
	for _, p := range Pages(t) {
		for _, broken := range brokenPaths(&p, files) {
			t.Errorf("%s:%s does not exist", p.Path, broken)
		}
	}
}

// Goal: each make command names targets that exist.
func TestPages_MakeTargetsExist(t *testing.T) {
	targets := makeTargets(t, "Makefile")
	for _, p := range Pages(t) {
		for _, broken := range brokenTargets(&p, targets) {
			t.Errorf("%s:%s is no target of make", p.Path, broken)
		}
	}
}

var (
	link    = regexp.MustCompile(`\]\(([^)\s]+)|^\[[^\]]+\]: +(\S+)|\b(?:src|href)="([^"]+)"`)
	heading = regexp.MustCompile(`^#+ (.*)`)
)

// brokenLinks returns the lines and targets of the links that do not resolve.
func brokenLinks(t *testing.T, p *Page) (broken []string) {
	for _, line := range p.Prose {
		for _, m := range link.FindAllStringSubmatch(span.ReplaceAllString(line.Text, ""), -1) {
			if target := m[1] + m[2] + m[3]; !resolves(t, p, target) {
				broken = append(broken, fmt.Sprintf("%d: %s", line.Line, target))
			}
		}
	}
	return broken
}

func resolves(t *testing.T, from *Page, target string) bool {
	u, err := url.Parse(target)
	if err != nil || u.Scheme != "" {
		return err == nil
	}
	to := *from
	if u.Path != "" {
		name := path.Join(path.Dir(from.Path), u.Path)
		if _, err := os.Stat(filepath.Join(Root, name)); err != nil || !filepath.IsLocal(name) {
			return false
		}
		if path.Ext(name) != ".md" {
			return true
		}
		to = Parse(name, Read(t, name))
	}
	return u.Fragment == "" || slices.ContainsFunc(to.Prose, func(line Piece) bool {
		m := heading.FindStringSubmatch(line.Text)
		return m != nil && Anchor(m[1]) == u.Fragment
	})
}

var (
	// pathWord is a relative path, perhaps with a wildcard. What follows it is a Go name or "/...".
	pathWord = regexp.MustCompile(`^(?:\./)?(\.?[\w*-][\w*./-]*?)(?:\.[A-Z][\w.]*|/\.\.\.|/)?$`)
	// sourceFile is the name of a file that can only be one of this tree.
	sourceFile = regexp.MustCompile(`\w\.(go|md|js|erl|py|patch|mk|tsv)$`)
)

// brokenPaths returns the words between backquotes that look like paths of the tree and are
// none, with their lines. A path begins at the top or beside the page. A file's name alone may
// be anywhere among files.
func brokenPaths(p *Page, files []string) (broken []string) {
	exists := func(name string) bool {
		top, _ := filepath.Glob(filepath.Join(Root, name))
		beside, _ := filepath.Glob(filepath.Join(Root, path.Dir(p.Path), name))
		return len(top)+len(beside) > 0
	}
	for _, piece := range p.Code {
		for word := range strings.FieldsSeq(piece.Text) {
			m := pathWord.FindStringSubmatch(word)
			if m == nil || !piece.Inline {
				continue
			}
			name, imported := strings.CutPrefix(m[1], "veche/")
			first, _, nested := strings.Cut(name, "/")
			switch {
			case exists(name), first == "bin", first == "dist", first == "certs": // commands make these
			case !nested && slices.ContainsFunc(files, func(f string) bool { return path.Base(f) == name }):
			case imported, sourceFile.MatchString(name), nested && exists(first):
				broken = append(broken, fmt.Sprintf("%d: %s", piece.Line, word))
			}
		}
	}
	return broken
}

var (
	rule    = regexp.MustCompile(`(?m)^([a-z][\w/. -]*):(?:[^=]|$)`)
	include = regexp.MustCompile(`(?m)^include (\S+)`)
	target  = regexp.MustCompile(`^[a-z][\w/-]*$`)
)

// makeTargets returns the targets of a makefile and of those that it includes.
func makeTargets(t *testing.T, name string) (targets []string) {
	text := Read(t, name)
	for _, m := range rule.FindAllStringSubmatch(text, -1) {
		targets = append(targets, strings.Fields(m[1])...)
	}
	for _, m := range include.FindAllStringSubmatch(text, -1) {
		targets = append(targets, makeTargets(t, m[1])...)
	}
	return targets
}

// brokenTargets returns the lines and names of the targets that a page has and make has not.
func brokenTargets(p *Page, targets []string) (broken []string) {
	for _, call := range p.Calls("make") {
		for k, arg := range call.Args {
			if k > 0 && call.Args[k-1] == "-C" {
				continue // a directory
			}
			if target.MatchString(arg) && !slices.Contains(targets, arg) {
				broken = append(broken, fmt.Sprintf("%d: %s", call.Line, arg))
			}
		}
	}
	return broken
}
