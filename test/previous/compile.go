package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// A test is one top-level test of the release.
type test struct {
	pkg, name    string
	dir, program string // of its package
	flags        []string
	listed       []string // itself or its subtests, if they are expected to fail
}

var testFunc = regexp.MustCompile(`(?m)^func (Test\w+)\(\w+ \*testing\.T\)`)

// compile writes the program of a test, which all tests of its package share.
func (s suite) compile(ctx context.Context, t test) error {
	_, err := goIn(ctx, t.dir, "test", "-c", "-vet=off", "-tags="+s.tags, "-o", t.program)
	return err
}

// tests returns those tests of a package in a tree that belong to the suite.
func (s suite) tests(ctx context.Context, tree, pkg string) (tests []test, _ error) {
	dir := filepath.Join(tree, pkg)
	program := filepath.Join(dir, filepath.Base(pkg)+".test")
	files, err := s.files(ctx, dir)
	if err != nil {
		return nil, err
	}
	for _, file := range files {
		source, err := os.ReadFile(filepath.Join(dir, file))
		if err != nil {
			return nil, err
		}
		for _, m := range testFunc.FindAllSubmatch(source, -1) {
			tests = append(tests, test{pkg: pkg, name: string(m[1]), dir: dir, program: program, flags: s.flags})
		}
	}
	if len(tests) == 0 {
		return nil, fmt.Errorf("%s has no tests with the tags %q", pkg, s.tags)
	}
	return tests, nil
}

// files returns the test files of a package that belong to the suite.
func (s suite) files(ctx context.Context, dir string) ([]string, error) {
	const format = `{{join .TestGoFiles " "}} {{join .XTestGoFiles " "}}`
	all, err := goIn(ctx, dir, "list", "-f", format, "-tags="+s.tags)
	if err != nil || s.tags == "" {
		return all, err
	}
	untagged, err := goIn(ctx, dir, "list", "-f", format, "-e")
	return slices.DeleteFunc(all, func(file string) bool { return slices.Contains(untagged, file) }), err
}

// goIn runs the go command in a directory, and returns the words that it prints.
func goIn(ctx context.Context, dir string, args ...string) ([]string, error) {
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Dir, cmd.Stderr = dir, os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go %s in %s: %w", args[0], dir, err)
	}
	return strings.Fields(string(out)), nil
}
