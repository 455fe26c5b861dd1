package main

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"strings"
)

// The pages of the main branch have these addresses. The repository's owner replaces them in all files, also here.
const (
	mainAddress = "HOST/veche"
	mainImage   = "REGISTRY/veche:latest"
)

// home returns the URL of the repository's page.
func (r release) home() string {
	if r.project != "" {
		return r.project
	}
	return "https://" + strings.TrimSuffix(withoutMajor(r.module), ".git")
}

// addresses returns pairs of texts. The first means the latest release, and the second this one. A package that no
// index has comes from the release's files, or else from the tag.
func (r release) addresses() []string {
	git, image := r.home()+".git", "veche" // which make image builds
	mix := fmt.Sprintf(`{:veche, git: %q, tag: %q, sparse: %q}`, git, r.version, erlangPackage)
	rebar := fmt.Sprintf(`{veche, {git_subdir, %q, {tag, %q}, %q}}`, git, r.version, erlangPackage)
	pip := "'git+" + git + "@" + r.version + "#subdirectory=clients/python'"
	if r.project != "" {
		pip, image = r.wheel, r.image+":"+r.version
	}
	if r.onHex {
		mix, rebar = `{:veche, "~> `+r.number()+`"}`, `{veche, "`+r.number()+`"}`
	}
	if r.onPyPI {
		pip = "veche==" + r.pythonVersion
	}
	return []string{
		`{:veche, "~> 0.1"}`, mix,
		`{deps, [veche]}`, `{deps, [` + rebar + `]}`,
		"pip install veche", "pip install " + pip,
		mainImage, image,
		"https://" + mainAddress + "/releases/latest/download", r.downloads(),
		"https://" + mainAddress + "/releases/latest", r.home() + "/releases/tag/" + r.version,
		"https://" + mainAddress, r.home(),
		mainAddress + "@latest", r.module + "@" + r.version,
		mainAddress + "/elect@latest", r.module + "/elect@" + r.version,
		mainAddress + "/cmd/veche@latest", r.module + "/cmd/veche@" + r.version,
		mainAddress + ".git", withoutMajor(r.module), // for Go, which refuses .git on GitHub
		mainAddress, r.module,
	}
}

// editPages puts the addresses of the release into the files of a checkout.
func (r release) editPages(root string) error {
	tree, pages, addresses := os.DirFS(root), files{}, strings.NewReplacer(r.addresses()...)
	err := fs.WalkDir(tree, ".", func(name string, _ fs.DirEntry, err error) error {
		if name == "bin" {
			return fs.SkipDir
		}
		if err != nil || !hasAddresses(name) {
			return err
		}
		text, err := fs.ReadFile(tree, name)
		pages[name] = []byte(addresses.Replace(string(text)))
		return err
	})
	if err != nil {
		return err
	}
	return pages.writeInto(root)
}

// hasAddresses reports whether a file is a page, a manifest, or a test that reads them.
func hasAddresses(name string) bool {
	kind := path.Ext(name)
	return kind == ".md" || kind == ".yaml" || kind == ".go" && strings.HasPrefix(name, "test/")
}

// inTag returns the URL of a file of the tag.
func (r release) inTag(name string) string { return r.project + "/blob/" + r.version + "/" + name }

// relativeLink matches a link up to the end of its path, which is empty for a link within the page.
var relativeLink = regexp.MustCompile(`\]\(([^):#\s]+[)#]|#)`)

// withFullLinks returns text of the page name with links into the tag, for a site that shows the text alone.
func (r release) withFullLinks(text []byte, name string) []byte {
	return relativeLink.ReplaceAllFunc(text, func(link []byte) []byte {
		target := name
		if relative := string(link[2 : len(link)-1]); relative != "" {
			target = path.Join(path.Dir(name), relative)
		}
		return fmt.Appendf(nil, "](%s%c", r.inTag(target), link[len(link)-1])
	})
}

// notes returns the notes of the release, which are the first section of the changelog that has any text.
func (r release) notes(changelog []byte) ([]byte, error) {
	for _, section := range bytes.Split(changelog, []byte("\n## "))[1:] {
		if _, text, _ := bytes.Cut(section, []byte("\n")); len(bytes.TrimSpace(text)) > 0 {
			text = fmt.Appendf(nil, "[Install this release](docs/start/install.md).\n\n%s\n", bytes.TrimSpace(text))
			return r.withFullLinks(text, "CHANGELOG.md"), nil
		}
	}
	return nil, errors.New("CHANGELOG.md has no section for the notes of the release")
}
