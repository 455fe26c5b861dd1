package main

import (
	"fmt"
	"slices"
	"strings"
)

// A correction is a line of corrections.tsv: a test of the release that is expected to fail.
type correction struct {
	pkg, test string // test may name a subtest
	sees, why string
	note      string // words of the upgrading notes, or unnoticeable
}

const unnoticeable = "-"

// parseCorrections reads the text of corrections.tsv.
func parseCorrections(text string) (all []correction, _ error) {
	for k, line := range strings.Split(strings.TrimPrefix(text, "\uFEFF"), "\n") {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		f := strings.Split(line, "\t")
		for i := range f {
			f[i] = strings.TrimSpace(f[i])
		}
		if len(f) != 5 || slices.Contains(f, "") {
			return nil, fmt.Errorf("line %d needs five columns between tabs; the file's first lines name them", k+1)
		}
		if !slices.ContainsFunc(suites, func(s suite) bool { return slices.Contains(s.packages, f[0]) }) {
			return nil, fmt.Errorf("line %d begins with %q, which is no package of a suite, such as test/elect", k+1, f[0])
		}
		all = append(all, correction{f[0], f[1], f[2], f[3], f[4]})
	}
	return all, nil
}

// covers reports whether a test is the listed one, or a subtest of it.
func (c correction) covers(test string) bool { return within(test, c.test) }

func within(test, parent string) bool { return test == parent || strings.HasPrefix(test, parent+"/") }

// judge returns the complaints about a test that has run: each failure that is not listed, and each listed part of
// it that has not failed.
func judge(o outcome, listed []correction) (complaints []string) {
	listed = slices.DeleteFunc(slices.Clone(listed), func(c correction) bool {
		return c.pkg != o.pkg || !within(c.test, o.name)
	})
	for _, failed := range o.failed {
		if !slices.ContainsFunc(listed, func(c correction) bool { return c.covers(failed) }) {
			complaints = append(complaints, fmt.Sprintf("%s %s fails", o.pkg, failed))
		}
	}
	for _, c := range listed {
		if !slices.ContainsFunc(o.failed, c.covers) {
			complaints = append(complaints, fmt.Sprintf("%s %s is listed, and does not fail; remove its line", c.pkg, c.test))
		}
	}
	return complaints
}

// strays returns the complaints about listed tests that their package lacks, or that are left out.
func strays(pkg string, tests []test, listed []correction) (complaints []string) {
	for _, c := range listed {
		if c.pkg == pkg && !slices.ContainsFunc(tests, func(t test) bool { return within(c.test, t.name) }) {
			complaints = append(complaints, c.pkg+" "+c.test+" is listed, but the release lacks it, or it is left out")
		}
	}
	return complaints
}
