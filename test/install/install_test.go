//go:build install

package install

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"veche/internal/dev/testenv"
)

const (
	host    = "git.example.test" // git maps it to a directory
	module  = host + "/veche.git"
	version = "v0.1.0"
)

// Every documented way of installing gives a whole program or library. The programs take turns
// on one data directory, so the renamed module also has the formats of the main branch.
func TestInstall(t *testing.T) {
	repo := copyCheckout(t)
	head := repo.run(t, "git", "rev-parse", "HEAD")
	repo.run(t, "make", "release", "MODULE="+module, "VERSION="+version)
	equal(t, "HEAD and the tag's parent", repo.run(t, "git", "rev-parse", "HEAD", version+"^"), head+"\n"+head)
	user := newUser(t, repo)
	data := &dataDir{path: filepath.Join(t.TempDir(), "data")}
	bin := t.TempDir()

	t.Run("go install", func(t *testing.T) {
		user.with("GOBIN="+bin).run(t, "go", "install", module+"/cmd/veche@"+version)
		data.serve(t, filepath.Join(bin, "veche"), version)
	})
	t.Run("go get", func(t *testing.T) {
		app := newProgram(t, user, "program.go.txt", module, "")
		app.run(t, "go", "get", module+"@"+version)
		useLibrary(t, app)
	})
	t.Run("go get elect", func(t *testing.T) {
		app := newProgram(t, user, "elect.go.txt", module, "")
		app.run(t, "go", "get", module+"/elect@"+version)
		app = app.with("PATH="+bin+":"+os.Getenv("PATH"), "VECHE_PROGRAM=")
		equal(t, "the program", app.run(t, "go", "run", ".", testenv.FreeAddr(t)), "a has written 42")
		equal(t, "its modules", app.run(t, "sh", "-c", "go list -deps -f '{{with .Module}}{{.Path}}{{end}}' | sort -u"), "app\n"+module)
	})
	t.Run("replace", func(t *testing.T) {
		useLibrary(t, newProgram(t, user, "program.go.txt", "veche", "replace veche => "+module+" "+head[:7]+"\n"))
	})
	t.Run("make install", func(t *testing.T) {
		prefix := filepath.Join(t.TempDir(), "my programs")
		line := "git clone '" + repo.dir + "' . && " + firstScript(read(t, repo.dir, "README.md"))
		place{t.TempDir(), repo.env}.with("PREFIX="+prefix).run(t, "sh", "-ec", line)
		data.serve(t, filepath.Join(prefix, "bin", "veche"), "v0.0.0-dev+"+head[:7])
	})
	t.Run("make dist", func(t *testing.T) {
		const keys = "deploy/kubernetes/certs" // as the manual leaves them
		must(t, os.CopyFS(filepath.Join(repo.dir, keys), fstest.MapFS{"ca.key": {}}))
		repo.run(t, "make", "dist", "VERSION="+version, "PLATFORMS=linux/"+runtime.GOARCH)
		dist, root, name := place{dir: filepath.Join(repo.dir, "dist")}, t.TempDir(), "veche_0.1.0_linux_"+runtime.GOARCH
		equal(t, "checksums", dist.with("LC_ALL=C").run(t, "sh", "-c", "sha256sum -c SHA256SUMS | sort"),
			dist.with("LC_ALL=C").run(t, "sh", "-c", "find . -type f ! -name SHA256SUMS -printf '%P: OK\n' | sort"))
		dist.run(t, "dpkg-deb", "--raw-extract", name+".deb", root)
		for file, want := range map[string]string{
			"DEBIAN/control":                                 "Version: 0.1.0\n",
			"DEBIAN/conffiles":                               "/etc/veche/veche.yaml",
			"DEBIAN/postinst":                                "useradd",
			"etc/veche/veche.yaml":                           "data-dir: /var/lib/veche",
			"usr/lib/systemd/system/veche.service":           "ExecStart=/usr/bin/veche serve --config /etc/veche/veche.yaml",
			"usr/share/bash-completion/completions/veche":    "__start_veche",
			"usr/share/doc/veche/THIRD-PARTY.txt":            "pebble/v2 ========\n\nCopyright",
			"usr/share/zsh/vendor-completions/_veche":        "#compdef veche",
			"usr/share/fish/vendor_completions.d/veche.fish": "complete -c veche",
		} {
			if !strings.Contains(read(t, root, file), want) {
				t.Errorf("%s lacks %q", file, want)
			}
		}
		checkLinks(t, filepath.Join(root, "usr/share/doc/veche"))
		if _, err := os.Stat(filepath.Join(root, "usr/share/doc/veche", keys)); err == nil {
			t.Errorf("the package has the checkout's %s", keys)
		}
		data.serve(t, filepath.Join(root, "usr/bin/veche"), version)
		if got := dist.run(t, filepath.Join(root, "usr/lib/veche/etcd"), "--version"); !strings.HasPrefix(got, "etcd Version: ") {
			t.Errorf("the link named etcd prints %q", got)
		}
		dist.run(t, "tar", "-C", root, "-xzf", name+".tar.gz")
		checkLinks(t, filepath.Join(root, name, "doc"))
		data.serve(t, filepath.Join(root, name, "veche"), version)
	})
	builder := newBuilder(t, repo)
	t.Run("built packages", func(t *testing.T) { testBuiltPackages(t, builder, filepath.Join(repo.dir, "dist")) })
	t.Run("git packages", func(t *testing.T) { testGitPackages(t, builder, repo, filepath.Join(repo.dir, "bin")) })
	t.Run("images", func(t *testing.T) { testImages(t, repo) })
	t.Run("other platforms", func(t *testing.T) { testOtherPlatforms(t, builder, repo) })

	for _, left := range []string{"certs/ca.key", "n1.veche/identity", "data-a/identity"} {
		repo.run(t, "git", "check-ignore", left)
	}
	equal(t, "changes in the checkout", repo.run(t, "git", "status", "--porcelain"), "")
}

// checkLinks checks that dir has the manual, and every file to which its pages link.
func checkLinks(t *testing.T, dir string) {
	link, links := regexp.MustCompile(`\]\(([^)#:]+)[)#]`), 0
	code := regexp.MustCompile("(?ms)^ *```.*?^ *```") // the output of cons looks like a link
	must(t, filepath.WalkDir(dir, func(page string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(page) != ".md" {
			return err
		}
		for _, found := range link.FindAllStringSubmatch(code.ReplaceAllString(read(t, page, ""), ""), -1) {
			links++
			if _, err := os.Stat(filepath.Join(filepath.Dir(page), found[1])); err != nil {
				t.Errorf("%s links to %s, which is not installed", page, found[1])
			}
		}
		return nil
	}))
	if links == 0 {
		t.Errorf("%s has no page with a link", dir)
	}
}

// newProgram makes a module that imports the library by a path, with more lines in its go.mod.
func newProgram(t *testing.T, user place, source, path, more string) place {
	user.dir = t.TempDir()
	must(t, os.WriteFile(filepath.Join(user.dir, "go.mod"), []byte("module app\n\ngo 1.27.0\n\n"+more), 0o600))
	text := strings.Replace(read(t, "testdata", source), "MODULE", path, 1)
	must(t, os.WriteFile(filepath.Join(user.dir, "main.go"), []byte(text), 0o600))
	return user
}

// useLibrary runs such a program, and checks that the service's dependencies stay out of it.
func useLibrary(t *testing.T, app place) {
	app.run(t, "go", "mod", "tidy")
	equal(t, "the program", app.run(t, "go", "run", ".", testenv.FreeAddr(t)), "a leads and has applied put")
	var modules []string
	for line := range strings.Lines(read(t, app.dir, "go.sum")) {
		modules = append(modules, strings.Fields(line)[0])
	}
	equal(t, "go.sum", strings.Join(slices.Compact(modules), " "), module+" github.com/cespare/xxhash/v2 go.uber.org/goleak golang.org/x/sys pgregory.net/rapid")
}
