package mutants

import (
	"reflect"
	"slices"

	"veche/test/internal/testsource"
)

// Changed returns those of today's mutants whose patch, patched file or check differs from that of a release.
func Changed(released, all []*Mutant, then, today *testsource.Tree) (some []*Mutant, _ error) {
	for _, m := range all {
		same := slices.ContainsFunc(released, func(old *Mutant) bool { return reflect.DeepEqual(old, m) })
		if same {
			var err error
			if same, err = m.sameIn(then, today); err != nil {
				return nil, err
			}
		}
		if !same {
			some = append(some, m)
		}
	}
	return some, nil
}

// sameIn reports whether the files that m patches, and its check, are the same in two trees.
func (m *Mutant) sameIn(a, b *testsource.Tree) (bool, error) {
	c, err := parseCheck(m.FoundBy)
	if err != nil {
		return false, err
	}
	var files []string
	for _, f := range m.Files {
		files = append(files, f.Path)
	}
	switch c.layer {
	case Unit:
		if same, err := testsource.Same(a, b, c.program, c.args[0]); err != nil || !same {
			return false, err
		}
	case Explorer:
		files = append(files, "internal/sim/explore")
	default:
		files = append(files, "internal/sim/stories/"+c.args[2]+".txt", c.program)
	}
	return testsource.SameFiles(a, b, files...)
}
