//go:build install

package install

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
)

// stage is a stage of a Containerfile. Directories of this machine stand in for its base image.
type stage struct {
	root, workdir string
	reads, writes []string // the directories that it shares with this machine
	hides         string   // Go's directory, if the stage must not have Go
	env, args     []string // from ENV and ARG
	command       []string
}

// imageBuilder runs the few instructions that the manual's Containerfiles use, and refuses all others.
type imageBuilder struct {
	bases   map[string]stage // by the name of the image, without its tag
	stages  map[string]*stage
	context string
}

var (
	fromLine = regexp.MustCompile(`^(?:--platform=\$BUILDPLATFORM )?(?:docker\.io/library/(\w+):\S+|(\S+))(?: AS (\w+))?$`)
	copyLine = regexp.MustCompile(`^(?:--from=(\S+) )?(\S+) (\S+)$`)
	// downloads are the instructions that need a network. The test's applications can do without them.
	downloads = []string{"RUN apk add --no-cache git", "RUN mix local.hex --force && mix local.rebar --force"}
)

// newImageBuilder returns a builder in whose stages the manual's URL leads to repo.
func newImageBuilder(t *testing.T, repo place) imageBuilder {
	goRoot, cache, modules := repo.run(t, "go", "env", "GOROOT"), repo.run(t, "go", "env", "GOCACHE"), repo.run(t, "go", "env", "GOMODCACHE")
	const path = "PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
	empty := stage{workdir: "/", writes: []string{"/dev"}, env: []string{path, "HOME=/root"}}

	debian := empty
	debian.hides = goRoot
	debian.reads = []string{"/bin", "/etc", "/lib", "/lib64", "/usr/bin", "/usr/lib", "/usr/libexec", "/usr/share", repo.dir + "/.git"}
	debian.env = slices.Concat(empty.env, []string{
		"LC_ALL=C.UTF-8", "RELEASE_DISTRIBUTION=none", "ERL_CRASH_DUMP_SECONDS=0", "ERL_FLAGS=+sbwt none +sbwtdcpu none +sbwtdio none",
		"PIP_CONFIG_FILE=" + os.DevNull, "PIP_NO_INDEX=1",
		"GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=url.file://" + repo.dir + "/.git.insteadOf", "GIT_CONFIG_VALUE_0=" + manualURL,
	})

	golang := stage{workdir: "/", reads: slices.Concat(debian.reads, []string{goRoot, modules}), writes: []string{"/dev", cache}}
	golang.env = slices.Concat(debian.env, []string{path + ":" + goRoot + "/bin", "GOCACHE=" + cache, "GOMODCACHE=" + modules, "GOPROXY=off",
		"LEAN="}) // so that it shares the compilation with the packages
	return imageBuilder{bases: map[string]stage{"golang": golang, "alpine": empty, "debian": debian, "elixir": debian, "erlang": debian, "python": debian}}
}

// build runs the instructions, and returns the last stage. Later builds of b can use the named stages.
func (b *imageBuilder) build(t *testing.T, instructions string) *stage {
	b.stages = maps.Collect(maps.All(b.stages)) // copies of b run in parallel
	s := &stage{}
	for line := range strings.SplitSeq(instructions, "\n") {
		switch word, rest, _ := strings.Cut(line, " "); {
		case line == "" || slices.Contains(downloads, line):
		case word == "FROM" && fromLine.MatchString(rest):
			m := fromLine.FindStringSubmatch(rest)
			s = b.begin(t, m[1], m[2])
			b.stages[m[3]] = s
		case s.root == "":
			t.Fatalf("%q is in no stage", line)
		case line == "ARG TARGETARCH":
			s.args = []string{"TARGETARCH=" + runtime.GOARCH}
		case word == "ENV":
			s.env = slices.Concat(s.env, strings.Fields(rest))
		case word == "WORKDIR" && filepath.IsAbs(rest):
			s.workdir = rest
			must(t, os.MkdirAll(s.root+rest, 0o755))
		case word == "COPY" && copyLine.MatchString(rest):
			m, from := copyLine.FindStringSubmatch(rest), b.context
			if m[1] != "" {
				from = b.named(t, m[1]).root
			}
			s.copy(t, filepath.Join(from, m[2]), m[3])
		case word == "RUN":
			if out, err := s.try(t, s.args, "sh", "-c", rest); err != nil || strings.Contains(out, "lacks its program") {
				t.Fatalf("%s: %v\n%s", line, err, out)
			}
		case word == "CMD" || word == "ENTRYPOINT":
			must(t, json.Unmarshal([]byte(rest), &s.command))
		default:
			t.Fatalf("the test cannot run %q", line)
		}
	}
	return s
}

// begin returns a new stage on an image, or else on an earlier stage.
func (b *imageBuilder) begin(t *testing.T, image, earlier string) *stage {
	if earlier != "" {
		s := *b.named(t, earlier)
		from := s.root
		s.root, s.args = t.TempDir(), nil
		s.copy(t, from, "/")
		return &s
	}
	s, ok := b.bases[image]
	if !ok {
		t.Fatalf("nothing stands in for the image %s", image)
	}
	s.root = t.TempDir()
	if s.hides != "" {
		if out, err := s.try(t, nil, "sh", "-c", `! command -v go && ! command -v veche && [ ! -e "$0/bin/go" ]`, s.hides); err != nil {
			t.Fatalf("the image %s must have neither Go nor veche: %v\n%s", image, err, out)
		}
	}
	return &s
}

func (b *imageBuilder) named(t *testing.T, name string) *stage {
	if b.stages[name] == nil {
		t.Fatalf("no stage is called %s", name)
	}
	return b.stages[name]
}

// copy copies a file, or the contents of a directory, into the stage.
func (s *stage) copy(t *testing.T, from, to string) {
	if !filepath.IsAbs(to) {
		to = s.workdir + "/" + to
	}
	info, err := os.Stat(from)
	must(t, err)
	if info.IsDir() {
		from += "/."
	}
	must(t, os.MkdirAll(filepath.Dir(s.root+to), 0o755))
	place{}.run(t, "cp", "-a", from, s.root+to)
}

// try runs a command as process 1 of the stage, with further variables and with no network but its own loopback.
func (s *stage) try(t *testing.T, env []string, command ...string) (string, error) {
	t.Helper()
	shares := []string{"STAGE_READS=" + strings.Join(s.reads, ":"), "STAGE_WRITES=" + strings.Join(s.writes, ":"), "STAGE_HIDES=" + s.hides}
	enter := []string{"unshare", "--map-root-user", "--mount", "--net", "--pid", "--kill-child", "sh", "testdata/enter.sh", s.root, s.workdir}
	return place{}.try(t, "env", slices.Concat([]string{"-i"}, s.env, env, shares, enter, command)...)
}
