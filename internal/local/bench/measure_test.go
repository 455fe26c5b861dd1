//go:build system

package bench

import (
	"bytes"
	"encoding/json"
	"regexp"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testenv"
	"veche/internal/local/cluster"
)

// Goal: veche bench kv measures all that needs no etcd. Method: the whole command in small, with
// real processes.
func TestBenchKV_MeasuresRealServers(t *testing.T) {
	program := testenv.Veche(t)
	var out bytes.Buffer
	if err := benchKV(t.Context(), kvOptions{program: program, keys: 500, watchers: kvStreams, size: shapeSizeMin, growth: 1, window: 15 * time.Millisecond, idle: 200 * time.Millisecond, turns: 1, each: 20}, &out, t.Output()); err != nil {
		t.Fatal(err)
	}
	for _, row := range []string{"put of", "put of a lone", "linearizable read", "read of a lone", "lone renewal at the", "lone renewal at a", "100 watchers", "restart", "memory"} {
		_, line, found := strings.Cut(out.String(), "\n"+row)
		line, _, _ = strings.Cut(line, "\n")
		if cells := strings.Fields(line); !found || len(cells) < 6 || cells[len(cells)-4] == "-" {
			t.Errorf("%q has no figure of veche in\n%s", row, out.String())
		}
	}
	for _, shape := range kvShapes {
		if !regexp.MustCompile("\n" + shape.name + " +" + shape.unit + ` +1× +\d`).Match(out.Bytes()) {
			t.Errorf("%s has no figure in\n%s", shape.name, out.String())
		}
	}
}

// Goal: veche bench kv compares two builds, in the rows that are asked for.
func TestBenchKV_ComparesTwoBuilds(t *testing.T) {
	testenv.Parallel(t)
	program := testenv.Veche(t)
	var out bytes.Buffer
	o := kvOptions{program: program, veche: program, shapes: []string{"read"}, rounds: 1, each: 5}
	testenv.Check(t, benchKVBeside(t.Context(), o, &out, t.Output()))
	if rows := regexp.MustCompile(`read.* CPU µs( +\d+\.\d+){3}`); len(rows.FindAll(out.Bytes(), -1)) != 2 {
		t.Errorf("two rows of reads must have ratios in\n%s", &out)
	} else if strings.Contains(out.String(), "put") {
		t.Errorf("puts were not asked for in\n%s", &out)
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

// Goal: veche bench history has a figure of each build in each row. Method: all of it in small, with real processes.
func TestBenchHistory_MeasuresTwoBuilds(t *testing.T) {
	testenv.Parallel(t)
	program := testenv.Veche(t)
	var out bytes.Buffer
	o := historyOptions{dataSet: dataSet{10, 100}, puts: 100, program: program, veche: program}
	if err := benchHistory(t.Context(), o, &out, t.Output()); err != nil {
		t.Fatal(err)
	}
	if rows := regexp.MustCompile(`(?m)(µs|MiB) +\d+\.\d +\d+\.\d$`).FindAllString(out.String(), -1); len(rows) != len(historyStages) {
		t.Errorf("the table is\n%s", &out)
	}
}
