package mutants

import (
	"fmt"
	"regexp"
	"strings"
)

// foundBy begins the line of a patch that names its check.
const foundBy = "# found by: "

// check is the one test, story or explorer scope that must find a mutant.
type check struct {
	layer   Layer
	program string   // the directory of the package to build
	args    []string // of the program; for a test, its name
}

var checkForm = regexp.MustCompile(`^(test \S+ Test\w+|story \w+|explorer \S+ [1-9]\d*)$`)

// parseCheck parses the text after foundBy.
func parseCheck(text string) (check, error) {
	if !checkForm.MatchString(text) {
		return check{}, fmt.Errorf("the head has %q; want test DIRECTORY NAME, story NAME or explorer SCOPE STATES",
			foundBy+text)
	}
	words := strings.Fields(text)
	switch layer := Layer(words[0]); layer {
	case Unit:
		return check{layer, words[1], words[2:]}, nil
	case Explorer:
		return check{layer, "internal/sim/explore/exam", []string{words[2], words[1]}}, nil
	default:
		return check{layer, "test/mutants/exam", []string{words[0], "0", words[1]}}, nil
	}
}

// pin returns the text after foundBy that repeats the find. It reports false if that depends on a seed.
func (f *Find) pin() (text string, ok bool) {
	switch f.Layer {
	case Explorer:
		scope, _, _ := strings.Cut(f.How, ":")
		return fmt.Sprintf("%s %s %d", Explorer, scope, f.After), true
	case Story:
		return fmt.Sprintf("%s %s", Story, f.How), true
	case Unit:
		return fmt.Sprintf("%s %s %s", Unit, f.Package, f.How), true
	default:
		return "", false
	}
}
