package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

// partMax is how much of a compressed program goes into one package. Hex's clients refuse a package
// above 16 MiB, and older ones such as rebar3 3.19 above 8 MiB. One program takes about 16 MiB.
const partMax = 8_000_000

const (
	erlangPackage = "clients/erlang/veche"
	resourceFile  = "src/veche.app.src"
)

// hexPackage is a package in the format of https://github.com/hexpm/specifications.
type hexPackage struct {
	name, version, description string
	links                      []string // as Erlang's pairs of a title and a URL
	needs                      []string // packages of the same version
	files                      files
}

// writeHex writes the package veche into dir, and the packages with the parts of its programs. The
// directory programs has OS/ARCH/veche for each platform, and the licences.
func writeHex(dir, version, programs string) error {
	version, err := hexVersion(version)
	if err != nil {
		return err
	}
	app, err := hexApplication(version, programs)
	if err != nil {
		return err
	}
	built, err := readPrograms(programs)
	if err != nil {
		return err
	}
	var index []string
	for _, platform := range slices.Sorted(maps.Keys(built)) {
		program, first := built[platform], len(app.needs)
		for data := range slices.Chunk(compress(program), partMax) {
			part := hexPart(platform, version, len(app.needs)-first+1, data)
			if err := part.write(dir); err != nil {
				return err
			}
			app.needs = append(app.needs, part.name)
		}
		index = append(index, fmt.Sprintf("{%q, [%s]}", platform, list("%q", app.needs[first:])))
	}
	app.files["programs.config"] = fmt.Appendf(nil, "{%q, [%s]}.\n", version, list("%s", index))
	app.files["rebar.config"] = bytes.Replace(app.files["rebar.config"], []byte("{deps, []}"),
		fmt.Appendf(nil, "{deps, [%s]}", list(`{%s, "`+version+`"}`, app.needs)), 1)
	return app.write(dir)
}

// hexVersion returns a version without the v. Hex allows no build metadata, so that joins the
// name of the pre-release.
func hexVersion(version string) (string, error) {
	v := strings.ReplaceAll(strings.TrimPrefix(version, "v"), "+", "-")
	if !isVersion("v" + v) {
		return "", fmt.Errorf("VERSION is %q, which Hex would refuse; give one like VERSION=v0.1.0 or VERSION=v0.1.0-rc.1", version)
	}
	return v, nil
}

// hexApplication returns the package veche, as yet without programs.
func hexApplication(version, programs string) (hexPackage, error) {
	const source = erlangPackage
	app := hexPackage{name: "veche", version: version, description: "Runs a child on one node of a cluster at a time", files: files{}}
	paths := map[string]string{
		"README.md": source + "/../README.md", "mix.exs": source + "/mix.exs", "rebar.config": source + "/rebar.config",
		"LICENSE": programs + "/LICENSE", "THIRD-PARTY.txt": programs + "/THIRD-PARTY.txt",
	}
	sources, err := os.ReadDir(source + "/src")
	if err != nil {
		return app, err
	}
	for _, s := range sources {
		if slices.Contains([]string{".erl", ".hrl", ".src", ".escript"}, path.Ext(s.Name())) {
			paths["src/"+s.Name()] = source + "/src/" + s.Name()
		}
	}
	for name, from := range paths {
		if app.files[name], err = os.ReadFile(from); err != nil {
			return app, err
		}
	}
	app.files[resourceFile] = withVersion(app.files[resourceFile], version)
	return app, nil
}

// withVersion returns the resource file of an application with another version.
func withVersion(resource []byte, version string) []byte {
	return regexp.MustCompile(`\{vsn, ".*?"\}`).ReplaceAll(resource, fmt.Appendf(nil, "{vsn, %q}", version))
}

// hexPart returns the package with part n of a program. It is an empty application that no other
// one names, so releases leave it out.
func hexPart(platform, version string, n int, data []byte) hexPackage {
	name := fmt.Sprintf("veche_%s_%d", strings.ReplaceAll(platform, "/", "_"), n)
	description := fmt.Sprintf("Part %d of the program for %s, which the package veche unpacks", n, platform)
	return hexPackage{name: name, version: version, description: description, files: files{
		"program.part": data,
		"src/" + name + ".app.src": fmt.Appendf(nil, "{application, %s, [{description, %q}, {vsn, %q}, {applications, [kernel, stdlib]}]}.\n",
			name, description, version),
		"mix.exs": fmt.Appendf(nil, "defmodule :%s_project do\n  use Mix.Project\n  def project, do: [app: :%[1]s, version: %q]\nend\n", name, version),
	}}
}

// link adds a link to the package's page.
func (p *hexPackage) link(title, url string) {
	p.links = append(p.links, fmt.Sprintf("{<<%q>>, <<%q>>}", title, url))
}

func (p hexPackage) write(dir string) error {
	const format = "3"
	need := `{<<%[1]q>>, [{<<"app">>, <<%[1]q>>}, {<<"optional">>, false}, {<<"requirement">>, <<"` + p.version + `">>}]}`
	metadata := fmt.Appendf(nil, `{<<"name">>, <<%[1]q>>}.
{<<"app">>, <<%[1]q>>}.
{<<"version">>, <<%q>>}.
{<<"description">>, <<%q>>}.
{<<"licenses">>, [<<"Apache-2.0">>]}.
{<<"build_tools">>, [<<"mix">>, <<"rebar3">>]}.
{<<"files">>, [%s]}.
{<<"requirements">>, [%s]}.
`, p.name, p.version, p.description, list("<<%q>>", slices.Sorted(maps.Keys(p.files))), list(need, p.needs))
	if p.links != nil {
		metadata = fmt.Appendf(metadata, `{<<"links">>, [%s]}.`+"\n", list("%s", p.links))
	}
	contents, err := p.files.archive()
	if err != nil {
		return err
	}
	contents = compress(contents)
	sum := fmt.Appendf(nil, "%X", sha256.Sum256(slices.Concat([]byte(format), metadata, contents)))
	outer, err := files{"VERSION": []byte(format), "CHECKSUM": sum, "metadata.config": metadata, "contents.tar.gz": contents}.archive()
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, p.name+"-"+p.version+".tar"), outer, 0o644)
}

// archive returns a tar file that depends only on the names and contents. Its date is that of Hex's own.
func (f files) archive() ([]byte, error) {
	var out bytes.Buffer
	w := tar.NewWriter(&out)
	for _, name := range slices.Sorted(maps.Keys(f)) {
		header := tar.Header{Name: name, Mode: 0o644, Size: int64(len(f[name])), ModTime: time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)}
		if err := w.WriteHeader(&header); err != nil {
			return nil, err
		}
		if _, err := w.Write(f[name]); err != nil {
			return nil, err
		}
	}
	err := w.Close()
	return out.Bytes(), err
}

func compress(data []byte) []byte {
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	_, _ = w.Write(data) // into memory, which does not fail
	_ = w.Close()
	return out.Bytes()
}

// list formats each item, and joins them with commas.
func list(format string, items []string) string {
	var formatted []string
	for _, item := range items {
		formatted = append(formatted, fmt.Sprintf(format, item))
	}
	return strings.Join(formatted, ", ")
}
