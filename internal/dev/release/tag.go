package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"golang.org/x/mod/module"
	"golang.org/x/mod/semver"
)

// release describes a tag.
type release struct {
	module, version string
	// The rest is set only for a release whose programs are published.
	project, toolchain, image string
	onPyPI, onHex             bool
	wheel                     string // the URL of the wheel for Linux on amd64, or else of another one
	pythonVersion             string
}

// checkNames returns an error if the go command would refuse a module with that version.
func checkNames(path, version string) error {
	if err := module.CheckPath(path); err != nil {
		return fmt.Errorf("%w; give one like MODULE=example.com/team/veche, without scheme or port", err)
	}
	if !isVersion(version) {
		return fmt.Errorf("VERSION is %q; give one like VERSION=v0.1.0 or VERSION=v0.1.0-rc.1", version)
	}
	return module.Check(path, version)
}

// isVersion reports whether v is a semantic version with a v, all three numbers, and no build metadata.
func isVersion(v string) bool { return semver.IsValid(v) && semver.Canonical(v) == v }

// withoutMajor returns the path of a module without a suffix such as /v2.
func withoutMajor(path string) string {
	prefix, _, _ := module.SplitPathVersion(path)
	return prefix
}

// tag makes the tag, as a child of HEAD.
func (r release) tag() error {
	path, version := r.module, r.version
	if err := checkNames(path, version); err != nil {
		return err
	}
	var s shell
	gitDir, head := s.run("git", "rev-parse", "--absolute-git-dir"), s.run("git", "rev-parse", "HEAD")
	switch {
	case s.err != nil:
		return fmt.Errorf("a release needs a git checkout: %w", s.err)
	case s.run("git", "tag", "--list", version) != "":
		return fmt.Errorf("the tag %s exists, and a published version never changes; choose another VERSION", version)
	case s.run("git", "status", "--porcelain", "--untracked-files=no") != "":
		return errors.New("there are uncommitted changes, which the release would lack; commit them first")
	case s.run("go", "list", "-m") != mainModule && s.err == nil:
		return errors.New("this commit is a release itself; check out the main branch")
	}
	if exec.Command("git", "var", "GIT_COMMITTER_IDENT").Run() != nil { // a build machine without user.name
		name, mail, _ := strings.Cut(s.run("git", "log", "-1", "--format=%cn%n%ce"), "\n")
		s.env = []string{"GIT_AUTHOR_NAME=" + name, "GIT_AUTHOR_EMAIL=" + mail,
			"GIT_COMMITTER_NAME=" + name, "GIT_COMMITTER_EMAIL=" + mail}
	}
	tmp, err := os.MkdirTemp("", "veche-release-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(tmp) }()
	index := filepath.Join(tmp, ".cache", "index") // in a directory that git ignores
	if err := os.Mkdir(filepath.Dir(index), 0o700); err != nil {
		return err
	}
	s.dir = tmp
	s.env = append(s.env, "GOWORK=off", "CGO_ENABLED=0")
	git := func(args ...string) string { // with an index and a working tree of its own
		g := s
		g.env = append([]string{"GIT_DIR=" + gitDir, "GIT_WORK_TREE=" + tmp, "GIT_INDEX_FILE=" + index}, s.env...)
		out := g.run("git", args...)
		s.err = g.err
		return out
	}
	git("read-tree", head)
	git("checkout-index", "--all")
	if s.err != nil {
		return s.err
	}
	fmt.Println("Renaming the module to", path)
	if err := renameTree(tmp, path); err != nil {
		return err
	}
	s.run("go", "list", "-deps", "-test", "./...") // fails if an import does not resolve
	if r.project == "" {
		fmt.Println("Building the model; the first time, this takes a minute.")
		s.run("go", "run", "-trimpath", "./internal/sim/model/build")
	} else if err := r.addPrograms(&s); err != nil {
		return err
	}
	if err := r.editPages(tmp); err != nil {
		return err
	}
	git("add", "--all")
	git("add", "--force", "internal/service/page/built/*.gz", "internal/service/page/built/*.json",
		"internal/service/page/built/model")
	message := "release: " + path + " " + version
	git("tag", "--annotate", "-m", message, version, git("commit-tree", "-p", head, "-m", message, git("write-tree")))
	if s.err == nil && r.project == "" {
		fmt.Printf("Tagged %[2]s. After git push origin %[2]s, these work:\n"+
			"  go install %[1]s/cmd/veche@%[2]s\n  go get %[1]s@%[2]s\n", path, version)
	}
	return s.err
}
