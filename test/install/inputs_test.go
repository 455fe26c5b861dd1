//go:build install

package install

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// stageInputs returns the files of this tree on which each stage of the release check depends.
func stageInputs(t *testing.T) map[string][]string {
	tree, all := place{dir: "../.."}, map[string][]string{}
	for _, stage := range strings.Fields(tree.run(t, "bash", "-c", `. .ci/inputs.sh; echo "${!reads[@]}"`)) {
		all[stage] = strings.Split(tree.run(t, "bash", "-c", `. .ci/inputs.sh; inputs "$0"`, stage), "\n")
	}
	return all
}

// printRecipe prints the commands of the stage $0, and for the stage sizes its packages.
const printRecipe = `eval "$(sed -n '/^recipe() {/,/^}/p' .ci/run)"
make() { command make -n "$@"; }; go() { echo "$@"; }; awkwardly() { "$@"; }
recipe "$0" && if [ "$0" = sizes ]; then command go run ./test/shortened ./...; fi`

// Goal: the table in .ci/inputs.sh lacks no suite. Method: look for the suites in what each stage would run, and in the
// strings of the tests that it runs.
func TestInputs_HaveEverySuiteThatAStageRuns(t *testing.T) {
	tree, inputs := place{dir: "../.."}, stageInputs(t)
	inCommand := regexp.MustCompile(`(?:\./|veche/|cd )(test/\w+)(?:[ "/]|$)`)
	inString := regexp.MustCompile(`"veche/(test/\w+)"`)
	for stage, files := range inputs {
		found := inCommand.FindAllStringSubmatch(tree.run(t, "bash", "-c", printRecipe, stage), -1)
		for _, dir := range slices.Clone(found) {
			for _, file := range files {
				if path.Dir(file) == dir[1] && strings.HasSuffix(file, "_test.go") {
					found = append(found, inString.FindAllStringSubmatch(read(t, tree.dir, file), -1)...)
				}
			}
		}
		for _, dir := range found {
			for _, file := range inputs["test"] {
				if path.Dir(file) == dir[1] && !slices.Contains(files, file) && !runsOnlyInPart(stage, file) {
					t.Errorf("the stage %s uses %s, but does not depend on %s", stage, dir[1], file)
					break
				}
			}
		}
	}
}

// runsOnlyInPart reports whether a file is a test of a package that the stage only imports or builds.
func runsOnlyInPart(stage, file string) bool {
	return stage != "test" && slices.Contains([]string{"test/manual", "test/labcore"}, path.Dir(file))
}

// Goal: in this tree, the product and the test bed void every stage, and a suite or a page only those that read it.
func TestInputs_OfThisTree(t *testing.T) {
	inputs := stageInputs(t)
	dependents := func(file string) string {
		var stages []string
		for stage, files := range inputs {
			if slices.Contains(files, file) {
				stages = append(stages, stage)
			}
		}
		if len(stages) == len(inputs) {
			return "all"
		}
		return strings.Join(slices.Sorted(slices.Values(stages)), " ")
	}
	for file, want := range map[string]string{
		"raft/core.go": "all", "go.sum": "all", "clients/erlang/veche/src/veche.erl": "all", "Makefile": "all",
		"internal/dev/testbed/cluster.go": "all", "test/internal/releases/releases.go": "all", "test/etcd/go.mod": "all",
		"test/labcore/core.patch": "all", "test/mutants/patch.go": "all", ".ci/run": "all",
		"test/kubernetes/events_test.go": "compile install kubernetes lint suites test vet",
		"docs/elect/kubernetes.md":       "browser install kubernetes pages test",
		"docs/start/comparison.md":       "browser install pages test",
	} {
		equal(t, "the stages that depend on "+file, dependents(file), want)
	}
}
