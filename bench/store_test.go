package bench

import (
	"bytes"
	"encoding/json"
	"math"
	"os"
	"strings"
	"testing"

	"veche/cluster"
	"veche/internal/dev/testenv"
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

// Goal: veche bench store measures two builds. Method: the whole command in small, with real processes.
func TestBenchStore_MeasuresTwoBuilds(t *testing.T) {
	testenv.Parallel(t)
	program := testenv.Veche(t)
	var out bytes.Buffer
	o := storeOptions{dataSet: dataSet{storeTurnPuts + 1, 1 << 10}, program: program, veche: program, nodes: 1, rounds: 1, turns: 1, json: true}
	if err := benchStore(t.Context(), o, &out, t.Output()); err != nil {
		t.Fatal(err)
	}
	lines := json.NewDecoder(&out)
	for i, label := range storeLabels {
		var row storeRow
		if err := lines.Decode(&row); err != nil || row.What != label || len(row.Veche) != 1 || len(row.Other) != 1 {
			t.Fatalf("%s: %+v, %v", label, row, err)
		}
		if counted := i != storeDiskBytes && i != storeProcessBytes; counted && row.Ratio <= 0 { // tmpfs counts no bytes
			t.Errorf("%+v has no ratio", row)
		}
	}
}

// Goal: verification notices wrong and missing values. Method: a server is asked for other data than it has.
func TestDataSet_VerifyNoticesDifferences(t *testing.T) {
	testenv.Parallel(t)
	c, err := startKVCluster(t.Context(), cluster.Options{Program: testenv.Veche(t), Nodes: 1, Founders: 1})
	if err != nil {
		t.Fatal(err)
	}
	defer c.close()
	if err := (dataSet{2, 13}).fill(t.Context(), c, []int{1, 0}, new(putCounts), t.Output()); err != nil {
		t.Fatal(err)
	}
	for d, want := range map[dataSet]string{{2, 14}: "another value", {3, 13}: "0 keys instead of 1"} {
		if _, err := d.verify(t.Context(), c.Nodes[0].Client); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: got %v, want %q", d, err, want)
		}
	}
}

// Goal: veche bench large measures all its parts. Method: the whole command in small, with real processes.
func TestBenchLarge_MeasuresCatchUpAndFailover(t *testing.T) {
	testenv.Parallel(t)
	var out bytes.Buffer
	o := largeOptions{dataSet: dataSet{256, 8 << 10}, memory: 512 << 20, rate: 100, kills: 1, json: true, program: testenv.Veche(t)}
	if err := benchLarge(t.Context(), o, &out, t.Output()); err != nil {
		t.Fatal(err)
	}
	var f largeFigures
	if err := json.Unmarshal(out.Bytes(), &f); err != nil {
		t.Fatalf("%v: %s", err, out.String())
	}
	if f.Limiter == "" || f.FillPuts.Acked != o.keys || f.CatchUpPuts.Acked+f.CatchUpPuts.Failed == 0 || f.Ratio <= 0 ||
		f.Verified < o.keys || f.PeakMemory[joiner] == 0 || f.Directory[joiner] == 0 {
		t.Error(out.String())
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
