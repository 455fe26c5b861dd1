package main

import (
	"bytes"
	_ "embed"
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"strings"
	"text/template"
)

// pageEdits lists how the pages of a published release differ from those of the main branch.
//
//go:embed pages.txt
var pageEdits string

// Repository returns the URL from which git clones the repository.
func (r release) Repository() string {
	if r.project != "" {
		return r.project + ".git"
	}
	return "https://" + strings.TrimSuffix(majorSuffix.ReplaceAllString(r.Module, ""), ".git") + ".git"
}

// editPages rewrites the pages in a checkout for the tag.
func (r release) editPages(root string) error {
	pages, err := r.pages(os.DirFS(root))
	if err != nil {
		return err
	}
	return pages.writeInto(root)
}

// pages returns the tag's text of each file in a tree that can have addresses.
func (r release) pages(tree fs.FS) (files, error) {
	pages := files{}
	err := fs.WalkDir(tree, ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err == nil && d.IsDir() && (name == "bin" || name == "dist" || name == ".git" || name == ".cache"):
			return fs.SkipDir
		case err == nil && hasAddresses(name):
			pages[name], err = fs.ReadFile(tree, name)
		}
		return err
	})
	if err == nil && r.project != "" {
		err = r.applyEdits(pages, pageEdits)
	}
	addresses := strings.NewReplacer(
		`"https://HOST/veche.git", {branch, "main"}`, fmt.Sprintf("%q, {tag, %q}", r.Repository(), r.Version),
		`"https://HOST/veche.git", sparse:`, fmt.Sprintf("%q, tag: %q, sparse:", r.Repository(), r.Version),
		"https://HOST/veche.git#", r.Repository()+"@"+r.Version+"#",
		"https://HOST/veche.git@COMMIT", r.Repository()+"@"+r.Version,
		"https://HOST/veche.git", r.Repository(),
		"HOST/veche.git", majorSuffix.ReplaceAllString(r.Module, ""), // for Go, which refuses .git on GitHub
	)
	for name, text := range pages {
		pages[name] = []byte(addresses.Replace(string(text)))
	}
	return pages, err
}

// hasAddresses reports whether a file is a page, a manifest, or a test that reads them.
func hasAddresses(name string) bool {
	kind := path.Ext(name)
	return kind == ".md" || kind == ".yaml" || kind == ".go" && strings.HasPrefix(name, "test/")
}

// relativeLink matches a link up to the end of its path.
var relativeLink = regexp.MustCompile(`\]\([^):#\s]+[)#]`)

// withFullLinks returns a page of a directory with links into the tag, for an index that shows the page alone.
func (r release) withFullLinks(page []byte, dir string) []byte {
	return relativeLink.ReplaceAllFunc(page, func(link []byte) []byte {
		target, end := string(link[2:len(link)-1]), link[len(link)-1]
		return fmt.Appendf(nil, "](%s/blob/%s/%s%c", r.project, r.Version, path.Join(dir, target), end)
	})
}

// applyEdits applies a text in the form of pages.txt, whose beginning describes that form.
func (r release) applyEdits(pages files, edits string) error {
	for edit := range strings.SplitSeq(edits, "\n\n") {
		lines := map[byte][]string{}
		for line := range strings.Lines(edit) {
			lines[line[0]] = append(lines[line[0]], strings.TrimSuffix(line[1:], "\n"))
		}
		var after bytes.Buffer
		text, err := template.New("pages.txt").Parse(strings.Join(lines['+'], "\n"))
		if err != nil {
			return err
		}
		if err := text.Execute(&after, r); err != nil {
			return err
		}
		before := []byte(strings.Join(lines['-'], "\n"))
		for name := range strings.FieldsSeq(strings.Join(lines['='], " ")) {
			if len(before) == 0 || !bytes.Contains(pages[name], before) {
				return fmt.Errorf("%s lacks %q; change internal/dev/release/pages.txt with the page", name, before)
			}
			pages[name] = bytes.ReplaceAll(pages[name], before, after.Bytes())
		}
	}
	return nil
}
