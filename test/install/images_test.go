//go:build install

package install

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const manualURL = "https://HOST/veche.git"

// Goal: the Containerfiles of the manual give images that elect a master, although the application's stages have no Go.
// Method: run each stage in a root directory of its own, and start the last one with and without the copied program.
func testImages(t *testing.T, repo place) {
	page := strings.ReplaceAll(read(t, repo.dir, "docs/elect/containers.md"), "COMMIT", repo.run(t, "git", "rev-parse", "HEAD"))
	files, images := containerfiles(page), newImageBuilder(t, repo)
	const source = "Building the program from source"
	first := images.build(t, files[source])

	const peer, master, advice = "127.0.0.1:7000", "a is the master", "nor on the path"
	_, install, _ := strings.Cut(read(t, repo.dir, "docs/start/install.md"), "\n## From source\n")
	mix := builder{}.project(t, "mix", quoted(t, install, "{:veche, git:")).dir
	rebar := builder{}.project(t, "rebar3", quoted(t, install, "{deps, ")).dir
	pip := builder{}.project(t, "pip", "").dir
	must(t, os.WriteFile(filepath.Join(pip, "requirements.txt"), []byte(quoted(t, page, "veche @")), 0o600))
	module := newProgram(t, repo, "elect.go.txt", "veche", "require veche v0.0.0\n"+quoted(t, page, "replace veche")+"\n").dir
	cases := map[string]struct {
		context, want, without string
		args                   []string
	}{
		"mix":    {context: mix, want: master, without: advice},
		"Alpine": {context: mix, want: master, without: advice},
		"rebar3": {context: rebar, want: master, without: advice},
		"pip":    {context: pip, want: master, without: advice},
		"Go":     {context: module, want: "a has written 42", without: "VECHE_PROGRAM", args: []string{peer}},
	}
	// testPublishedImage runs the file for the command.
	if n := strings.Count(page, "```dockerfile"); n != len(cases)+2 {
		t.Fatalf("the page has %d Containerfiles, and the test knows %d", n, len(cases)+2)
	}
	for heading, c := range cases {
		t.Run(heading, func(t *testing.T) {
			t.Parallel()
			b := images
			b.context = c.context
			last := b.build(t, files[heading])
			if last.command == nil {
				t.Fatal("the section has no image with a command")
			}
			env, command := []string{"PEERS=a=" + peer}, slices.Concat(last.command, c.args)
			if out, err := last.try(t, env, command...); err != nil || !strings.Contains(out, c.want) {
				t.Fatalf("no master: %v\n%s", err, out)
			}
			app := application{place: place{dir: last.root}}
			app.hasLicences(t, "usr/local/share/doc/veche")
			must(t, os.Remove(app.hasOneProgram(t, devVersion(t, repo))))
			if out, err := last.try(t, env, command...); err == nil || !strings.Contains(out, c.without) {
				t.Errorf("without the program: %v\n%s", err, out)
			}
		})
	}
	// Compiling for a real processor would take minutes, and make cross does that.
	t.Run("the architecture reaches Go", func(t *testing.T) {
		s := images.begin(t, "", "veche")
		if first.args == nil {
			t.Fatal("the first stage does not ask for the architecture")
		}
		runs := strings.Split(files[source], "\nRUN ")
		if out, err := s.try(t, []string{"TARGETARCH=other"}, "sh", "-c", runs[len(runs)-1]); err == nil || !strings.Contains(out, "linux/other") {
			t.Errorf("%v\n%s", err, out)
		}
	})
}

// containerfiles returns the Containerfiles of a page by their headings.
func containerfiles(page string) map[string]string {
	files := map[string]string{}
	for _, section := range regexp.MustCompile(`\n#+ `).Split(page, -1) {
		heading, _, _ := strings.Cut(section, "\n")
		if _, rest, ok := strings.Cut(section, "```dockerfile\n"); ok {
			files[heading], _, _ = strings.Cut(rest, "\n```")
		}
	}
	return files
}

// quoted returns the first text between backquotes that has this beginning.
func quoted(t *testing.T, page, beginning string) string {
	_, rest, ok := strings.Cut(page, "`"+beginning)
	if !ok {
		t.Fatalf("the page lacks %q", beginning)
	}
	rest, _, _ = strings.Cut(rest, "`")
	return beginning + rest
}
