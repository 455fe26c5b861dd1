package main

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// copyPage makes a folder equal to the model's page. It leaves equal files alone, since another build may be reading
// them, and ignores names that begin with a dot, as go:embed does.
func copyPage(out string, page fs.FS) error {
	err := eachFile(page, func(name string) error {
		b, err := fs.ReadFile(page, name)
		if err != nil {
			return err
		}
		to := filepath.Join(out, name)
		if was, err := os.ReadFile(to); err == nil && bytes.Equal(was, b) {
			return nil
		}
		if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
			return err
		}
		return replace(to, b)
	})
	if err != nil {
		return err
	}
	return eachFile(os.DirFS(out), func(name string) error {
		if _, err := fs.Stat(page, name); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return os.RemoveAll(filepath.Join(out, name))
	})
}

// eachFile calls do for each file of a tree whose name does not begin with a dot.
func eachFile(tree fs.FS, do func(name string) error) error {
	return fs.WalkDir(tree, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || strings.HasPrefix(d.Name(), ".") {
			return err
		}
		return do(name)
	})
}
