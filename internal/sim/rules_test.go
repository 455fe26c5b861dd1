package sim

import (
	"slices"
	"strings"
	"testing"
)

// Goal: a rule is left out by its name, or the error returns why not. Method: known,
// unknown and no names; a program that keeps all rules refuses any.
func TestLab_WithoutNames(t *testing.T) {
	if l, err := LabWithout(nil); err != nil || l != 0 {
		t.Errorf("no names: %v, %v", l, err)
	}
	if _, err := LabWithout([]string{"gravity"}); err == nil || !strings.Contains(err.Error(), "gravity") {
		t.Errorf("an unknown rule: %v", err)
	}
	for _, r := range Rules {
		l, err := LabWithout([]string{r.Name})
		safety := slices.ContainsFunc(r.Breaks, func(p string) bool { return p != liveness && p != removedIsQuiet })
		switch {
		case !LabBuild && (err == nil || !strings.Contains(err.Error(), r.Name)):
			t.Errorf("%s is left out: %v", r.Name, err)
		case LabBuild && (err != nil || l == 0 || l.Lawless() != safety):
			t.Errorf("%s: %v, lawless %v, %v", r.Name, l, l.Lawless(), err)
		}
	}
}
