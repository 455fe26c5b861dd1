//go:build system

package elect

import (
	"fmt"
	"testing"

	"veche/internal/dev/testbed"
)

// Goal: erase deletes a key within a term, in its order with the puts, in a cluster and in local mode.
func TestErase_DeletesWithinATerm(t *testing.T) {
	t.Parallel()
	bed := testbed.Processes(t, 1)
	for _, where := range []string{"--local", "--endpoints=" + bed.Members[0].ClientAddr()} {
		m := bed.Add(fmt.Sprint("a", len(bed.Members)))
		m.Env = []string{"VECHE_ERASE=1"}
		a := m.Elect(where, "--ttl=10m") // a renewal would add a line
		a.Expect("erases")
		token := a.Win("job")
		a.Say("put 1 job %d k v\nerase 2 job %[1]d k\nerase 3 job %[1]d k\nput 4 job %[1]d k w", token)
		for n := range 4 {
			a.Expect(fmt.Sprint("ok ", n+1))
		}
		for _, step := range [][2]string{
			{fmt.Sprint("erase 5 job ", token+1, " k"), "deposed 5"}, {"get 6 k", "got 6 w"},
			{fmt.Sprint("erase 7 job ", token, " k"), "ok 7"}, {"get 8 k", "got 8"},
		} {
			a.Say("%s", step[0])
			a.Expect(step[1])
		}
	}
}
