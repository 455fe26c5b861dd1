// Package mutants tests the tests: it plants faults, one at a time, and shows that each is
// found.
//
// A mutant is a patch, test/mutants/LAYER/NAME.patch, where LAYER is the layer of the first file that
// it changes; see ARCHITECTURE.md. Its head describes the fault, says which case,
// guarantee or report about another implementation suggested it, and names the check that
// finds it:
//
//	# fault: a vote is told before it is on disk
//	# idea: case 3: term and vote are durable before the reply leaves
//	# found by: test raft TestElection_OneVotePerTermAlsoAfterRestart
//
// A unified diff follows. Its line numbers are ignored, and its old lines must occur in the
// file exactly once. The check has one of three forms:
//
//	test DIRECTORY NAME     a test; the directory of the root package is "."
//	story NAME              the expectations of internal/sim/stories/NAME.txt
//	explorer SCOPE STATES   at most that many states of one scope
//
// A mutant is pinned to a directed test or a story, which leads into the situation that shows
// the fault. The best is a small table beside the rule, which make test runs. Do not pin one to
// a seeded search, since what a seed contains changes with the simulator. If only a search
// finds a mutant, write the test that is missing. The explorer has no seeds.
//
// `make mutants` runs every mutant against its check, which must exist, pass without the
// mutant and fail with it. Seeds are fixed, including those of property tests.
// Mutants that change only the bodies of functions share one program for each package, in which
// a variable of the environment turns one of them on. Any other mutant needs a build of its own,
// which takes several seconds. The release check runs `make mutants NAME=changed`, which takes
// those whose patch, patched file or check has changed since the last release.
//
// `make mutants-search` looks for checks, and prints a head line for each that it finds. It
// tries five layers in a copy of the tree: the tests of the changed package (test), the
// explorer (explorer), the stories (story), the randomized tests of raft (storm) and the
// simulator (simulator). For the last two it prints only the seed. Both targets take a part
// of a name, or a regular expression:
//
//	make mutants NAME=vote
//	make mutants-search NAME=vote_twice ARGS=-first
//	make mutants-search NAME=vote_twice ARGS='-layer simulator -seeds 1000'
//
// Without the build tag mutants, go test checks only that every patch fits and names a check.
//
// The package never changes the tree, and never counts a build failure or a hang as a find.
//
// Start reading at patch.go and check.go. trial_test.go runs a check, switches_test.go puts many
// mutants into one program, and layers.go searches.
package mutants
