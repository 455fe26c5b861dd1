package main

import (
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"
)

// TestMain also runs the members, which are this program again.
func TestMain(m *testing.M) {
	if os.Getenv(memberVariable) != "" {
		main()
		return
	}
	os.Exit(m.Run())
}

// Goal: every figure of the table is measured. Method: measure everything once, shortly, and
// read the numbers of both libraries in each row. The program itself fails unless all members
// apply every acknowledged command.
func TestRun_MeasuresBothLibraries(t *testing.T) {
	var out strings.Builder
	o := options{proposers: []int{1, 8}, each: 200 * time.Millisecond, rounds: 1, kills: 1, commands: 2000, dir: t.TempDir()}
	if err := run(o, &out, t.Output()); err != nil {
		t.Fatal(err)
	}
	t.Log("\n" + out.String())
	rows := regexp.MustCompile(`(?m)^.*?  +(\S+)  +(\S+)  +(\S+) ×$`).FindAllStringSubmatch(out.String(), -1)
	if len(rows) != 11 {
		t.Errorf("the table has %d rows with two figures and a ratio, not 11", len(rows))
	}
	for _, row := range rows {
		for _, figure := range row[1:] {
			if f, err := strconv.ParseFloat(figure, 64); err != nil || !(f > 0 && f < 1e9) {
				t.Errorf("%q was not measured in %q", figure, row[0])
			}
		}
	}
}

// Goal: each store is measured in all cases. Method: one slice, and the numbers of the table.
func TestRunOnDisk_MeasuresAllCases(t *testing.T) {
	var out strings.Builder
	o := options{proposers: []int{8}, slices: 1, only: regexp.MustCompile("random"), dir: t.TempDir()}
	if err := runOnDisk(o, &out, t.Output()); err != nil {
		t.Fatal(err)
	}
	rows := regexp.MustCompile(`(?m)^\w+, random keys +8( +[1-9]\d*, [1-9]\d*){4} `).FindAllString(out.String(), -1)
	if len(rows) != len(stores) {
		t.Errorf("not each store has four rates and costs:\n%s", &out)
	}
}

// Goal: quantiles are right within 2 %. Method: 1,000 latencies from 1 to 1,000 ms.
func TestHistogram_Quantiles(t *testing.T) {
	var h histogram
	for i := range 1000 {
		h[bucket(time.Duration(i+1)*time.Millisecond)]++
	}
	for _, share := range []float64{0.01, 0.5, 0.99, 1} {
		if got, want := ms(h.quantile(share)), share*1000; got < want*0.98 || got > want*1.02 {
			t.Errorf("the quantile %v is %v ms, not %v", share, got, want)
		}
	}
}
