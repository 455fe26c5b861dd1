package etcd

import (
	"fmt"
	"strings"
	"testing"
)

// Goal: etcd's settings of space do the same here: history goes by itself, and puts beyond the
// quota get etcd's error. But here they are taken again as soon as keys were deleted. Method:
// etcdctl beside a real etcd, with the same flags.
func TestEtcdctl_SpaceAsWithEtcd(t *testing.T) {
	t.Parallel()
	flags := []string{"--auto-compaction-mode=periodic", "--auto-compaction-retention=2s", "--quota-backend-bytes=4000000"}
	value := strings.Repeat("v", 500_000)
	var refusals []string
	for _, kind := range []string{"etcd", "veche"} {
		c := start(t, kind, flags...)
		// until repeats a command until it has failed, or has not.
		until := func(fails bool, stdin string, args ...string) answer {
			t.Helper()
			var a answer
			c.Until(fmt.Sprint(kind, ": ", args, " fails: ", fails), func() bool { a = c.ctl(c.n1, stdin, args...); return (a.code != 0) == fails })
			return a
		}
		for i := range 3 {
			until(false, fmt.Sprint(i), "put", "a")
		}
		compacted := until(true, "", "get", "a", "--rev=2")
		var full answer
		for i := 0; full.code == 0; i++ {
			if i == 20 {
				t.Fatalf("%s takes %d values of 500 kB", kind, i)
			}
			full = c.ctl(c.Members[i%members], value, "put", fmt.Sprint("b", i))
		}
		refusals = append(refusals, errorLines(compacted.err)+errorLines(full.err))
		if kind == "veche" {
			until(false, "", "del", "b", "--prefix")
			until(false, value, "put", "b")
		}
	}
	if refusals[0] != refusals[1] || !strings.Contains(refusals[1], "mvcc: database space exceeded") {
		t.Errorf("etcd says\n%s\nand veche\n%s", refusals[0], refusals[1])
	}
}
