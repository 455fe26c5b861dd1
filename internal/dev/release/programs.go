package main

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// checksumsFile is where the package for Erlang looks up its download.
const checksumsFile = "release.config"

// wheelNames prints Python's form of a version, and then the name of the wheel for each platform.
const wheelNames = `import sys
sys.path.insert(0, "clients/python/backend")
from veche_wheel import file_name, pep440
version = pep440(sys.argv[1])
print(version, *(file_name(version, platform) for platform in sys.argv[2:]))`

// downloads returns the address below which the files of the release are published.
func (r release) downloads() string { return r.home() + "/releases/download/" + r.version }

// number returns the version without its v.
func (r release) number() string { return strings.TrimPrefix(r.version, "v") }

// downloadName returns the name of the file with a platform's compressed program. The name has the words of uname and
// no version, so that one command downloads the latest release on every platform.
func downloadName(platform string) string {
	return "veche-" + strings.NewReplacer("linux/arm64", "Linux-aarch64", "linux", "Linux", "darwin", "Darwin",
		"amd64", "x86_64", "/", "-").Replace(platform) + ".gz"
}

// addPrograms builds the programs of the renamed tree in s.dir, and writes their addresses and checksums into it.
// No program contains those files or the commit, so a build of the finished tag has the same checksums.
func (r *release) addPrograms(s *shell) error {
	if err := (files{"deploy/go-version": []byte(r.toolchain + "\n")}).writeInto(s.dir); err != nil {
		return err
	}
	s.show("make", "--no-print-directory", "programs", "VERSION="+r.version)
	if s.err != nil {
		return s.err
	}
	built := filepath.Join(s.dir, "bin/programs")
	programs, err := readPrograms(built)
	if err != nil {
		return err
	}
	platforms := slices.Sorted(maps.Keys(programs))
	names := strings.Fields(s.run("python3", append([]string{"-B", "-c", wheelNames, r.version}, platforms...)...))
	if s.err != nil {
		return s.err
	}
	var checksums []string
	var wheels []byte
	for i, p := range platforms {
		download, wheel := r.downloads()+"/"+downloadName(p), r.downloads()+"/"+names[i+1]
		checksums = append(checksums, fmt.Sprintf(`    {%q, %q, "%x"}`, p, download, sha256.Sum256(programs[p])))
		wheels = fmt.Appendln(wheels, p, wheel)
		if i == 0 || p == "linux/amd64" {
			r.wheel = wheel
		}
	}
	r.pythonVersion = names[0]

	app := files{checksumsFile: fmt.Appendf(nil, "{%q, [\n%s\n]}.\n", r.version, strings.Join(checksums, ",\n"))}
	err = errors.Join(app.read(built, "LICENSE", "THIRD-PARTY.txt"),
		app.read(filepath.Join(s.dir, erlangPackage), resourceFile))
	if err != nil {
		return err
	}
	app[resourceFile] = withVersion(app[resourceFile], r.number())
	return errors.Join(app.writeInto(filepath.Join(s.dir, erlangPackage)),
		files{"clients/python/backend/wheels.txt": wheels}.writeInto(s.dir))
}

// collect runs in a tagged tree. It writes the compressed programs into out/release, the package for the public Hex
// repository into out/hex, and the notes. It fails unless the programs are those that the tag names.
func (r release) collect(out, built string) error {
	programs, err := readPrograms(built)
	if err != nil {
		return err
	}
	app, err := hexApplication(r.number(), built)
	if err != nil {
		return err
	}
	if err := app.files.read(erlangPackage, checksumsFile, "build/veche_download.erl"); err != nil {
		return err
	}
	if err := checkPrograms(app.files[checksumsFile], programs); err != nil {
		return err
	}
	changelog, err := os.ReadFile("CHANGELOG.md")
	if err != nil {
		return err
	}
	notes, err := r.notes(changelog)
	if err != nil {
		return err
	}
	app.link("Manual", r.inTag("docs/README.md"))
	app.link("Changelog", r.inTag("CHANGELOG.md"))
	app.link("Source", r.project)
	app.files["README.md"] = r.withFullLinks(app.files["README.md"], path.Dir(erlangPackage)+"/README.md")
	downloads := files{"notes.md": notes}
	for platform, program := range programs {
		downloads["release/"+downloadName(platform)] = compress(program)
	}
	hex := filepath.Join(out, "hex")
	return errors.Join(downloads.writeInto(out), os.MkdirAll(hex, 0o755), app.write(hex))
}

// checkPrograms returns an error unless a tag's file of checksums has exactly these programs.
func checkPrograms(checksums []byte, programs files) error {
	for platform, program := range programs {
		sum := sha256.Sum256(program)
		if !bytes.Contains(checksums, fmt.Appendf(nil, `/%s", "%x"}`, downloadName(platform), sum)) {
			return fmt.Errorf("the program for %s has the SHA-256 %x, which the tag lacks; "+
				"build it with the unchanged Go that deploy/go-version names", platform, sum)
		}
	}
	if want := bytes.Count(checksums, []byte(`.gz", `)); want != len(programs) {
		return fmt.Errorf("the tag names %d programs, but PLATFORMS has %d", want, len(programs))
	}
	return nil
}

// readPrograms returns the programs in a directory of make programs by their platforms.
func readPrograms(dir string) (files, error) {
	found, err := fs.Glob(os.DirFS(dir), "*/*/veche")
	if err != nil || len(found) == 0 {
		return nil, errors.Join(fmt.Errorf("%s has no program", dir), err)
	}
	programs := files{}
	for _, name := range found {
		if programs[path.Dir(name)], err = os.ReadFile(filepath.Join(dir, name)); err != nil {
			return nil, err
		}
	}
	return programs, nil
}
