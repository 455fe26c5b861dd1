// Shortened prints the arguments of go test that select those tests of some packages which -short may change.
// The gate runs the other tests of make test whole, so make test-sizes leaves them out.
//
//	go run ./test/shortened ./raft ./internal/state/...
//
// Package testsource decides which those are.
package main

import (
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"

	"veche/test/internal/testsource"
)

func main() {
	args, err := selection(os.Args[1:])
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(args)
}

func selection(patterns []string) (string, error) {
	const format = "{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}"
	list := exec.Command("go", append([]string{"list", "-f", format}, patterns...)...)
	list.Stderr = os.Stderr
	out, err := list.Output()
	if err != nil {
		return "", err
	}
	tree := testsource.NewTree(os.DirFS("."))
	var tests, packages []string
	for imported := range strings.FieldsSeq(string(out)) {
		p, err := tree.Package(path.Clean("." + strings.TrimPrefix(imported, "veche")))
		if err != nil {
			return "", err
		}
		if some := slices.DeleteFunc(p.Tests(), func(test string) bool { return !p.Shortened(test) }); len(some) > 0 {
			tests, packages = append(tests, some...), append(packages, imported)
		}
	}
	if len(tests) == 0 {
		return "", errors.New("-short changes no test of those packages, so make test runs them whole")
	}
	return fmt.Sprintf("-run=^(%s)$ %s", strings.Join(tests, "|"), strings.Join(packages, " ")), nil
}
