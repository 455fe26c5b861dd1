package main

import (
	"os"
	"path/filepath"
)

// files are contents by path.
type files map[string][]byte

// read adds some files of a directory.
func (f files) read(dir string, names ...string) (err error) {
	for _, name := range names {
		if f[name], err = os.ReadFile(filepath.Join(dir, name)); err != nil {
			return err
		}
	}
	return nil
}

// writeInto writes the files below a directory. An existing file keeps its mode.
func (f files) writeInto(dir string) error {
	for name, data := range f {
		name = filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(name, data, 0o644); err != nil {
			return err
		}
	}
	return nil
}
