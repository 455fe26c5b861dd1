package testsource

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
)

// data returns a checksum of each file that some declarations may read. Those are the pages of the manual that they
// name, what they name in other directories, and the package's testdata. Of the last, it leaves out a file that only
// other declarations name.
func (p *Package) data(parts []*declaration) (sums []string, _ error) {
	names, err := p.tree.list(path.Join(p.dir, "testdata"))
	if err != nil {
		return nil, err
	}
	names = slices.DeleteFunc(names, func(name string) bool { return mention(p.own, name) && !mention(parts, name) })
	pages, err := p.tree.manual()
	if err != nil {
		return nil, err
	}
	for _, d := range parts {
		for _, s := range d.strings {
			s, _, _ = strings.Cut(s, "#")
			for _, page := range pages {
				if path.Base(page) == path.Base(s) {
					names = append(names, page)
				}
			}
			// The top of the tree is only where other names begin.
			if name := path.Join(p.dir, s); strings.HasPrefix(s, "../") && fs.ValidPath(name) && name != "." {
				names = append(names, name)
			}
		}
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		sum, err := p.tree.sum(name)
		if err != nil {
			return nil, err
		}
		sums = append(sums, sum)
	}
	return sums, nil
}

// mention reports whether a string in the declarations has the name of a file.
func mention(some []*declaration, file string) bool {
	base := path.Base(file)
	return slices.ContainsFunc(some, func(d *declaration) bool {
		return slices.ContainsFunc(d.strings, func(s string) bool { return strings.Contains(s, base) })
	})
}

// SameFiles reports whether some files or directories are the same in two trees.
func SameFiles(a, b *Tree, names ...string) (bool, error) {
	for _, name := range names {
		first, errA := a.sum(name)
		second, errB := b.sum(name)
		if err := errors.Join(errA, errB); err != nil || first != second {
			return false, err
		}
	}
	return true, nil
}

// sum returns a checksum of the name and the content of a file, or of all files in a directory. It may be missing.
func (t *Tree) sum(name string) (string, error) {
	if sum, ok := t.sums[name]; ok {
		return sum, nil
	}
	files, err := t.list(name)
	if err != nil {
		return "", err
	}
	h := sha256.New()
	for _, file := range files {
		content, err := fs.ReadFile(t.files, file)
		if err != nil {
			return "", err
		}
		_, _ = fmt.Fprintf(h, "%s %d\n%s", file, len(content), content)
	}
	t.sums[name] = fmt.Sprintf("%s %x", name, h.Sum(nil))
	return t.sums[name], nil
}

// manual returns the pages.
func (t *Tree) manual() ([]string, error) {
	if t.pages != nil {
		return t.pages, nil
	}
	all, err := t.list(".")
	t.pages = slices.DeleteFunc(all, func(name string) bool { return path.Ext(name) != ".md" })
	return t.pages, err
}

// list returns the files at or below a name, without hidden directories and those that builds fill.
func (t *Tree) list(top string) (files []string, _ error) {
	err := fs.WalkDir(t.files, top, func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.Type().IsRegular():
			files = append(files, name)
		case d.IsDir() && name != top && (d.Name()[0] == '.' || name == "bin" || name == "dist"):
			return fs.SkipDir
		}
		return nil
	})
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return files, err
}
