package bench

import (
	"math"
	"os"
	"strings"
	"testing"
)

// Goal: ratios are taken round by round, and have an interval if the rounds suffice. Method: ten
// rounds on a machine that slows down, one round, and a figure that could not be measured.
func TestStoreRows_Table(t *testing.T) {
	rows := []storeRow{
		{What: "ten", Veche: []float64{50, 96, 97, 98, 99, 200, 202, 204, 206, 400}, Other: []float64{100, 100, 100, 100, 100, 200, 200, 200, 200, 200}},
		{What: "one", Veche: []float64{3}, Other: []float64{4}},
		{What: "none", Veche: []float64{0}, Other: []float64{0}},
	}
	for i := range rows {
		rows[i].compare()
	}
	want := `5 KEYS OF 1KiB   VECHE    ETCD  RATIO        INTERVAL
ten             200.00  200.00  1.000  0.960 to 1.030
one               3.00    4.00  0.750               -
none                 -       -      -               -
`
	if got := storeTable(rows, storeOptions{dataSet: dataSet{5, 1 << 10}, etcd: "etcd"}, false); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

// Goal: a run for which the disk is too small does not begin. Method: more data than any disk holds.
func TestBenchLarge_RefusesASmallDisk(t *testing.T) {
	o := largeOptions{dataSet: dataSet{math.MaxInt32, 1 << 28}}
	err := benchLarge(t.Context(), o, t.Output(), t.Output())
	if err == nil || !strings.Contains(err.Error(), os.TempDir()+" has ") {
		t.Errorf("got %v", err)
	}
}
