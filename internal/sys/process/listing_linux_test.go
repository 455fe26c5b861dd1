package process

import (
	"fmt"
	"testing"
)

// Goal: a child is visited whose fork was under way during the first listing.
func TestVisitListed_FindsAChildThatAppearsLate(t *testing.T) {
	processes, visited := []int{1, 7}, []int(nil)
	visitListed(func() []int { return processes }, func(pid int) {
		visited, processes = append(visited, pid), []int{1, 8}
	})
	if fmt.Sprint(visited) != "[1 7 8]" {
		t.Errorf("visited %v", visited)
	}
}
