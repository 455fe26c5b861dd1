package sample

import "testing"

func TestNeedsNoTag(t *testing.T) {}
