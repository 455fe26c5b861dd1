package main

import (
	"fmt"
	"slices"
	"strings"
)

// A suite is the tests with real processes of some packages.
type suite struct {
	name     string
	packages []string
	// tags are the build tags. Only the files that need them count, since the others run the release's code in the
	// test's own process. Without tags, all files count.
	tags  string
	flags []string // of the test's program
	wide  int      // how many parallel tests run at a time
	whole bool     // its unchanged tests run too, since they use the release's packages
}

var suites = []suite{
	{name: "service", packages: []string{"cmd/veche", "test/products", "test/walkthrough"}, tags: "system", wide: 3},
	{name: "etcd", packages: []string{"test/etcd"}, flags: []string{"-test.parallel=3", "-diffseed=1"}, wide: 2},
	{name: "zookeeper", packages: []string{"test/zookeeper"}, tags: "system", wide: 3},
	{name: "volumes", packages: []string{"test/volumes"}, tags: "faults", flags: []string{"-test.short"}, wide: 2},
	{name: "elect", packages: []string{"test/elect"}, tags: "system", wide: 4},
	{name: "postgres", packages: []string{"test/postgres"}, tags: "postgres", wide: 4},
	{
		name: "packages", packages: []string{"test/clients"}, tags: "clients", flags: []string{"-test.parallel=3"},
		wide: 3, whole: true,
	},
}

// leftOut has the tests of those suites that do not run, by the reason. Each entry is the beginning of a name.
var leftOut = []struct {
	reason string
	tests  []string
}{
	{"it builds its own program", []string{
		"TestReadme_", "TestSkip_", "TestGuards_HoldUnprivileged", "TestClocks_CountASuspend",
	}},
	{"it is about an earlier release", []string{
		"TestRelease_Shares", "TestReleased_", "TestErlang_MixedWithReleases", "TestErlang_SetRollsFromTheRelease",
		"TestStore_SilentStarts",
	}},
}

// otherSuites says which tests of the release belong to no suite.
const otherSuites = "Also left out are the tests in virtual time and those of the library, which start no program, " +
	"and the suites that build their own or take too long: faults, kubernetes, upgrade, install, browser, and " +
	"ZooKeeper's own clients."

// whyLeftOut returns the reason for which a test does not run, or "".
func whyLeftOut(test string) string {
	for _, x := range leftOut {
		for _, prefix := range x.tests {
			if strings.HasPrefix(test, prefix) {
				return x.reason
			}
		}
	}
	return ""
}

// suitesNamed returns the suites in a list between commas or spaces, or all if that is empty.
func suitesNamed(list string) (chosen []suite, _ error) {
	wanted := strings.Fields(strings.ReplaceAll(list, ",", " "))
	if len(wanted) == 0 {
		return suites, nil
	}
	var names []string
	for _, s := range suites {
		names = append(names, s.name)
	}
	for _, name := range wanted {
		at := slices.Index(names, name)
		if at < 0 {
			return nil, fmt.Errorf("there is no suite %q; the suites are %s", name, strings.Join(names, ", "))
		}
		chosen = append(chosen, suites[at])
	}
	return chosen, nil
}
