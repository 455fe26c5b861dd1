package main

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
)

// compileFlags make a module that exports functions to whoever loads it, without
// the names of functions. Ours is compiled without inlining: it is smaller by 95 kB
// as gzip, and no slower, since a browser compiles less of it.
var compileFlags = []string{"-buildmode=c-shared", "-trimpath", "-buildvcs=false", "-ldflags=-s -w", "-gcflags=veche/...=-l"}

// result is one model, plain and as gzip.
type result struct{ wasm, gz []byte }

// goCommand runs the go command for WebAssembly; its complaint is the error.
func goCommand(args ...string) ([]byte, error) {
	cmd := exec.Command("go", args...)
	cmd.Env = append(os.Environ(), "GOOS=wasip1", "GOARCH=wasm", "CGO_ENABLED=0")
	var errs bytes.Buffer
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go %s for WebAssembly: %v\n%s", strings.Join(args, " "), err, bytes.TrimSpace(errs.Bytes()))
	}
	return out, nil
}

// build compiles the model with build tags, and packs it.
func build(pkg, tags string) (*result, error) {
	dir, err := os.MkdirTemp("", "veche-model-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	file := filepath.Join(dir, "model.wasm")
	args := append([]string{"build", "-tags", tags, "-o", file}, compileFlags...)
	if tags == "lab" {
		core := exec.Command("go", "run", "veche/test/labcore")
		core.Stderr = os.Stderr
		list, err := core.Output()
		if err != nil {
			return nil, fmt.Errorf("make the core of the lab: %w", err)
		}
		args = append(args, "-overlay", strings.TrimSpace(string(list)))
	}
	if _, err := goCommand(append(args, pkg)...); err != nil {
		return nil, err
	}
	wasm, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	if wasm, err = exportGlobals(wasm); err != nil {
		return nil, err
	}
	return &result{wasm, pack(wasm)}, nil
}

// id is a short name of exactly this model.
func (r *result) id() string {
	sum := sha256.Sum256(r.wasm)
	return hex.EncodeToString(sum[:4])
}

// pack is gzip at its densest, without a time: the same model is the same file.
func pack(b []byte) []byte {
	var out bytes.Buffer
	w, err := gzip.NewWriterLevel(&out, gzip.BestCompression)
	if err != nil {
		panic(err) // the level is a constant of the package
	}
	_, _ = w.Write(b) // into memory, which does not fail
	_ = w.Close()
	return out.Bytes()
}

// inputsOf is a name of everything that decides what is built: the release of
// Go, this program, and every file of ours and of other modules.
func inputsOf(pkg string) (string, error) {
	sum := sha256.New()
	fmt.Fprintln(sum, runtime.Version(), compileFlags)
	for _, tags := range []string{"", "lab"} {
		list, err := goCommand("list", "-deps", "-tags", tags, "-json=ImportPath,Dir,Standard,GoFiles,SFiles,EmbedFiles", pkg)
		if err != nil {
			return "", err
		}
		if err := addSources(sum, list); err != nil {
			return "", err
		}
	}
	own, err := filepath.Glob(filepath.Join("internal", "sim", "model", "build", "*.go"))
	if err != nil {
		return "", err
	}
	core := filepath.Join("test", "labcore")
	for _, name := range append(own, filepath.Join(core, "core.patch"), filepath.Join(core, "lab.go.txt")) {
		if err := addFile(sum, name); err != nil {
			return "", err
		}
	}
	return hex.EncodeToString(sum.Sum(nil)) + "\n", nil
}

// addSources adds the files of all packages that are not Go's own.
func addSources(sum io.Writer, list []byte) error {
	for d := json.NewDecoder(bytes.NewReader(list)); d.More(); {
		var p struct {
			ImportPath, Dir             string
			Standard                    bool
			GoFiles, SFiles, EmbedFiles []string
		}
		if err := d.Decode(&p); err != nil {
			return fmt.Errorf("go list: %w", err)
		}
		if p.Standard {
			continue
		}
		fmt.Fprintln(sum, p.ImportPath)
		for _, files := range [][]string{p.GoFiles, p.SFiles, p.EmbedFiles} {
			for _, f := range files {
				if err := addFile(sum, filepath.Join(p.Dir, f)); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

func addFile(sum io.Writer, name string) error {
	b, err := os.ReadFile(name)
	if err != nil {
		return err
	}
	fmt.Fprintln(sum, filepath.Base(name), len(b))
	_, err = sum.Write(b)
	return err
}
