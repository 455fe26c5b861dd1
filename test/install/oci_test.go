//go:build install

package install

import (
	"debug/elf"
	"encoding/json"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
)

// descriptor has the fields of an OCI index, manifest and configuration that the test reads.
type descriptor struct {
	Digest            string
	Manifests, Layers []descriptor
	Platform          struct{ OS, Architecture string }
	Config            struct {
		Digest, User string
		Entrypoint   []string
		Labels       map[string]string
	}
}

// Goal: the published image has the program for both processors, which elects a master by itself and in the tag's
// Containerfiles. Method: unpack the OCI directory, and use that as a root directory.
func testPublishedImage(t *testing.T, s *standIn, tagged place, out string) {
	dir := filepath.Join(out, "image")
	blob := func(digest string) string {
		name := "blobs/" + strings.Replace(digest, ":", "/", 1)
		s.locked(func() {
			if string(s.blobs[digest]) != read(t, dir, name) {
				t.Errorf("the registry lacks %s", digest)
			}
		})
		return name
	}
	parse := func(name string) (d descriptor) {
		must(t, json.Unmarshal([]byte(read(t, dir, name)), &d))
		return d
	}
	index := blob(parse("index.json").Manifests[0].Digest)
	for _, tag := range []string{version, "latest"} {
		s.locked(func() { equal(t, "the registry's "+tag, string(s.blobs[tag]), read(t, dir, index)) })
	}
	images := map[string]*stage{}
	for _, m := range parse(index).Manifests {
		manifest := parse(blob(m.Digest))
		config := parse(blob(manifest.Config.Digest)).Config
		equal(t, "the user", config.User, "65532:65532")
		equal(t, "the source", config.Labels["org.opencontainers.image.source"], s.URL+"/"+repository)
		image := &stage{root: t.TempDir(), workdir: "/", command: config.Entrypoint, writes: []string{"/dev"}}
		for _, layer := range manifest.Layers {
			place{dir: dir}.run(t, "tar", "--no-same-owner", "-C", image.root, "-xf", blob(layer.Digest))
		}
		program, err := elf.Open(image.root + "/veche")
		must(t, err)
		must(t, program.Close())
		want := map[string]string{"linux/amd64": "EM_X86_64", "linux/arm64": "EM_AARCH64"}
		equal(t, "the processor", program.Machine.String(), want[m.Platform.OS+"/"+m.Platform.Architecture])
		images[m.Platform.Architecture] = image
	}
	if len(images) != 2 {
		t.Fatalf("the image has %d platforms", len(images))
	}

	const peers = "a=127.0.0.1:7000"
	image, flags := images[runtime.GOARCH], []string{"--name=a", "--peers=" + peers, "--data-dir=/data/a", "--"}
	said, err := image.try(t, []string{"PATH=" + os.Getenv("PATH")},
		slices.Concat(image.command, []string{"elect", "job"}, flags, []string{"/veche", "version"})...)
	if err != nil || !strings.Contains(said, "veche "+version) {
		t.Fatalf("the image's program has not run its job: %v\n%s", err, said)
	}

	files, b := containerfiles(read(t, tagged.dir, "docs/elect/containers.md")), newImageBuilder(t, tagged)
	b.stages = map[string]*stage{s.host() + "/" + strings.ToLower(repository) + ":" + version: image}
	b.context = "testdata/command"
	last := b.build(t, files["The command"])
	said, err = last.try(t, nil, slices.Concat(last.command, flags, []string{"/app/demo"})...)
	if err != nil || !strings.Contains(said, "a is the master") {
		t.Fatalf("no master: %v\n%s", err, said)
	}
	app := application{place: place{dir: last.root}}
	app.hasLicences(t, "usr/local/share/doc/veche")
	must(t, os.Remove(app.hasOneProgram(t, version)))
	if said, err := last.try(t, nil, last.command...); err == nil || !strings.Contains(said, "veche: No such file") {
		t.Errorf("without the program: %v\n%s", err, said)
	}
}
