package bench

import (
	"testing"
	"time"
)

// Goal: processor time, memory and bytes to the disk are the kernel's. Method: files as Linux writes them,
// of a program with a space and a parenthesis in its name.
func TestParseUsage(t *testing.T) {
	stat := "42 (a b) c) S 1 42 42 0 -1 4194560 99 0 0 0 250 50 7 8 20 0 9 0 100 200 300\n"
	u, err := parseUsage([]byte(stat), []byte("VmRSS:\t   900 kB\nRssAnon:\t     512 kB\n"))
	if want := (usage{cpu: 3 * time.Second, memory: 512 << 10}); err != nil || u != want {
		t.Errorf("got %+v, %v; want %+v", u, err, want)
	}
	if _, err := parseUsage([]byte(stat), nil); err == nil {
		t.Error("a file without the number was accepted")
	}
	disks := " 254 0 vda 9 8 7 6 5 4 100 2 0 0 0\n 254 1 vda1 9 8 7 6 5 4 3 2 0 0 0\n"
	if got := parseDisk(disks, 254, 0); got != 51200 {
		t.Errorf("%d bytes were written to the disk, want 51200", got)
	}
	if got := parseDisk(disks, 0, 33); got != 0 {
		t.Errorf("a disk without a counter has %d", got)
	}
}

// Goal: the table and the verdicts say what was measured. Method: figures of which one goal is
// reached, one is not, and the others have nothing beside them.
func TestKVFigures_TableAndVerdicts(t *testing.T) {
	var f kvFigures
	f[putCPU] = [kvColumns]float64{40, 110, 120, 2200}
	f[readCPU] = [kvColumns]float64{40, 60, 70, 0}
	f[putRate][ours] = 12345
	f[memoryBytes][ours] = 12.34
	want := `MEDIANS                               ECHO  VECHE  WITH TLS  ETCD  WITH TLS
idle servers, CPU ms per second          -      -         -     -         -
put of 256 bytes, CPU µs              40.0  110.0     120.0  2200         -
put of a lone caller, CPU µs             -      -         -     -         -
linearizable read, CPU µs             40.0   60.0      70.0     -         -
read of a lone caller, CPU µs            -      -         -     -         -
lone renewal at the leader, CPU µs       -      -         -     -         -
lone renewal at a follower, CPU µs       -      -         -     -         -
puts a second                            -  12345         -     -         -
linearizable reads a second              -      -         -     -         -
100 watchers told, ms                    -      -         -     -         -
the same, CPU ms                         -      -         -     -         -
5 keys of 1 KiB: disk bytes per byte     -      -         -     -         -
restart with them, ms                    -      -         -     -         -
the same, CPU ms                         -      -         -     -         -
memory with them, MiB                    -   12.3         -     -         -
`
	if got := f.table(kvOptions{keys: 5, watchers: 100}, false); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
	want = "a read costs 1.50 times echo; the goal is at most 1.3: not reached, " + whyRead + "\n" +
		"a put costs 0.05 times etcd's; the goal is at most 0.55: reached\n"
	if got := f.verdicts(); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

// Goal: the table of shapes has ratios and growth, and each verdict names the worst shape. Method:
// figures of two shapes, one of them without etcd.
func TestShapeFigures_TableAndVerdicts(t *testing.T) {
	f, o := shapeFigures{
		{"pinned-page", 1, ours}: {cpu: 200, wall: 300}, {"pinned-page", 1, etcd}: {cpu: 5000, wall: 6000},
		{"pinned-page", 10, ours}: {cpu: 300, wall: 400}, {"pinned-page", 10, etcd}: {cpu: 60000, wall: 70000},
		{"list-whole", 1, ours}: {0.5, 1, 3 * time.Millisecond}, {"list-whole", 10, ours}: {1.5, 2, 70 * time.Millisecond},
	}, kvOptions{growth: 10}
	want := `ONE SERVER   PER   SIZE  CPU µs   ETCD   RATIO  GROWTH  ETCD  TIME µs   ETCD  LONGEST PUT ms  ETCD
pinned-page  page    1×     200   5000  0.0400       -     -      300   6000               -     -
pinned-page  page   10×     300  60000  0.0050    1.50    12      400  70000               -     -
list-whole   key     1×    0.50      -       -       -     -     1.00      -            3.00     -
list-whole   key    10×    1.50      -       -    3.00     -     2.00      -              70     -
the dearest shape, pinned-page at 1×, costs 0.0400 times etcd's; the goal is at most 1: reached
pinned-page at 1× costs 0.0400 times etcd's; the goal is at most 0.05: reached
the steepest shape, list-whole at 10×, costs 3.00 times as much as at 1×; the goal is at most 2: not reached
the longest put, during list-whole at 10×, takes 70 ms; the goal is at most 50: not reached
`
	if got := f.table(o, false) + f.verdicts(o); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestMedian(t *testing.T) {
	for _, c := range []struct {
		all  []float64
		want float64
	}{{[]float64{7}, 7}, {[]float64{9, 1, 5}, 5}, {[]float64{4, 3}, 4}} {
		if got := median(c.all); got != c.want {
			t.Errorf("median of %v is %v, want %v", c.all, got, c.want)
		}
	}
}
