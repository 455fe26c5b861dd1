package main

import (
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
)

const (
	front   = "README.md"
	index   = "docs/README.md"
	sources = "files/" // the book's folder for the pages of source files
)

// codeOrLink matches a block of code, a span of code, or the path of a link.
var codeOrLink = regexp.MustCompile("(?s)```.*?```|`[^`\n]*`|\\]\\([^)#\\s]+")

// A book is the part of a tree that links lead to.
type book struct {
	tree  fs.FS
	found []string // paths in the tree, in the order of their first links
}

// gather returns the files of mdBook's source folder by their paths.
func gather(tree fs.FS) (map[string]string, error) {
	b, files := &book{tree, []string{index, front}}, map[string]string{}
	var pages []string
	for i := 0; i < len(b.found); i++ { // render finds more
		name := placeOf(b.found[i])
		text, err := b.render(b.found[i])
		if err != nil {
			return nil, err
		}
		files[name] = text
		if path.Ext(name) == ".md" {
			pages = append(pages, name)
		}
	}
	files["SUMMARY.md"] = contents(pages, files)
	return files, nil
}

// placeOf returns the path in the book for a path in the tree.
func placeOf(name string) string {
	if slices.Contains([]string{".md", ".png", ".svg"}, path.Ext(name)) {
		return name
	}
	return sources + name + ".md"
}

// render returns what the book has for a path in the tree.
func (b *book) render(name string) (string, error) {
	if placeOf(name) != name {
		return b.listing(name)
	}
	text, err := fs.ReadFile(b.tree, name)
	if err != nil || path.Ext(name) != ".md" {
		return string(text), err
	}
	return codeOrLink.ReplaceAllStringFunc(string(text), func(match string) string {
		if target, ok := strings.CutPrefix(match, "]("); ok {
			return "](" + b.follow(name, target)
		}
		return match
	}), nil
}

// follow adds the target of a link to the book, and returns the path to it from the page.
func (b *book) follow(page, target string) string {
	name := path.Join(path.Dir(page), target)
	if _, err := fs.Stat(b.tree, name); err != nil {
		return target // another host's, or broken
	}
	if _, err := fs.Stat(b.tree, path.Join(name, front)); err == nil {
		name = path.Join(name, front)
	}
	if !slices.Contains(b.found, name) {
		b.found = append(b.found, name)
	}
	return strings.Repeat("../", strings.Count(page, "/")) + placeOf(name)
}

// listing returns a page that shows a source file, or the files directly in a folder.
func (b *book) listing(top string) (string, error) {
	page := fmt.Appendf(nil, "# `%s`\n", top)
	err := fs.WalkDir(b.tree, top, func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil || d.IsDir() && name == top:
			return err
		case d.IsDir():
			return fs.SkipDir
		case name != top:
			page = fmt.Appendf(page, "\n## `%s`\n", d.Name())
		}
		text, err := fs.ReadFile(b.tree, name)
		page = fmt.Appendf(page, "\n`````text\n%s\n`````\n", strings.TrimRight(string(text), "\n"))
		return err
	})
	return string(page), err
}
