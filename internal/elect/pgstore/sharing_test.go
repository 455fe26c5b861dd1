package pgstore

import (
	"fmt"
	"testing"

	"veche/internal/rules/table"
)

// Goal: each parameter gets its place in an array, and one of an unknown type is not silently left out.
func TestColumnsOf_LeavesNothingOut(t *testing.T) {
	got := columnsOf(bind("", int64(1), "a"), bind("", table.Micros(2), text("b")), bind("", []int64{3}, []string{"c"}))
	if fmt.Sprint(got) != "[[1 2 3] [a b c]]" {
		t.Errorf("the columns are %v", got)
	}
	defer func() { _ = recover() }()
	t.Errorf("a float becomes %v", columnsOf(bind("", 1.5)))
}
