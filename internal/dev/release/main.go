package main

import (
	"flag"
	"fmt"
	"os"
)

func main() {
	var r release
	flag.StringVar(&r.module, "module", "", "the path under which the repository is published")
	flag.StringVar(&r.version, "version", "", "the tag to make")
	flag.StringVar(&r.project, "project", "", "the repository's page on GitHub; the tag then names programs there")
	flag.StringVar(&r.image, "image", "", "with -project, the name of the image, without a version")
	flag.StringVar(&r.toolchain, "go", "", "with -project, the version of Go that builds the programs")
	flag.BoolVar(&r.onPyPI, "pypi", false, "with -project, the tag's pages say that PyPI has the release")
	flag.BoolVar(&r.onHex, "on-hex", false, "with -project, the tag's pages say that Hex has the release")
	hex := flag.String("hex", "", "make no tag, but write the packages for a team's Hex repository into this directory")
	out := flag.String("collect", "", "make no tag, but write what a tag's packages download into this directory")
	programs := flag.String("programs", "", "with -hex or -collect, the directory with the programs and their licences")
	flag.Parse()
	var err error
	switch {
	case *hex != "":
		err = writeHex(*hex, r.version, *programs)
	case *out != "":
		err = r.collect(*out, *programs)
	default:
		err = r.tag()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "release:", err)
		os.Exit(1)
	}
}
