package main

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"veche/test/mutants"
)

//go:embed core.patch
var questions string

//go:embed lab.go.txt
var answers string

func main() {
	mod, err := exec.Command("go", "env", "GOMOD").Output()
	if err == nil {
		err = os.Chdir(filepath.Dir(string(mod))) // the root of the tree
	}
	list := ""
	if err == nil {
		list, err = write(filepath.Join("bin", "lab"))
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "core:", err)
		os.Exit(1)
	}
	fmt.Println(list)
}

// write makes the files in dir and returns the name of the list.
func write(dir string) (list string, err error) {
	dir, err = filepath.Abs(dir)
	if err != nil {
		return "", err
	}
	m, err := mutants.Parse("core.patch", questions)
	if err != nil {
		return "", err
	}
	files := map[string]string{"raft/lab.go": answers}
	for k := range m.Files {
		f := &m.Files[k]
		text, err := os.ReadFile(f.Path)
		if err != nil {
			return "", err
		}
		if files[f.Path], err = f.Apply(string(text)); err != nil {
			return "", err
		}
	}
	replace := map[string]string{}
	for name, text := range files {
		path, err := filepath.Abs(name)
		if err != nil {
			return "", err
		}
		replace[path] = filepath.Join(dir, filepath.Base(name)+".txt")
		if err := save(replace[path], []byte(text)); err != nil {
			return "", err
		}
	}
	b, err := json.MarshalIndent(map[string]any{"Replace": replace}, "", "\t")
	if err != nil {
		return "", err
	}
	list = filepath.Join(dir, "overlay.json")
	return list, save(list, b)
}

// save writes a file at once, since several go commands may use the old one.
func save(name string, b []byte) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	f, err := os.CreateTemp(filepath.Dir(name), "new")
	if err != nil {
		return err
	}
	_, err = f.Write(b)
	if e := f.Close(); err == nil {
		err = e
	}
	if err == nil {
		err = os.Rename(f.Name(), name)
	}
	return err
}
