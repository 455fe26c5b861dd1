//go:build kubernetes && linux

package kubernetes

import (
	"flag"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testenv"
)

var (
	tableRows = flag.String("rows", "", "play the rows of the whole table that match this `expression`, instead of the short run")
	outageFor = flag.Duration("outage", 5*time.Minute, "how long the API server is down")
	strict    = flag.Bool("strict", false, "fail a row that misses its target, and so print its time line")
)

const (
	// applyCommand is the last command of the README.
	applyCommand               = "kubectl apply -f application.yaml\n"
	noTarget     time.Duration = -1
)

// A row is an event in the life of the application.
type row struct {
	event    string
	replicas int
	target   time.Duration // the longest time without a master
	play     func(*trial) time.Duration
	edits    []edit
	hasty    bool // the kubelet reports at once, so that a deploy is as fast as it can be
}

func (r row) name() string { return fmt.Sprintf("%s, %d", r.event, r.replicas) }

// with returns the row for each number of replicas.
func (r row) with(replicas ...int) (rows []row) {
	for _, r.replicas = range replicas {
		rows = append(rows, r)
	}
	return rows
}

// verdict returns the target, and reports whether a time has missed it.
func (r row) verdict(gap time.Duration) (text string, missed bool) {
	switch {
	case r.target == noTarget:
		return "no target", false
	case gap > r.target:
		return fmt.Sprintf("%v: **missed**", r.target), true
	}
	return fmt.Sprintf("%v: met", r.target), false
}

func shortRun() []row {
	patient := []edit{longestTTL}
	return []row{
		{event: "deploy of the unchanged manifest", replicas: 3, play: (*trial).asShipped},
		{event: "introducing Veche", replicas: 2, play: (*trial).introduce, hasty: true},
		{event: "deploy", replicas: 1, play: (*trial).deploy, edits: patient, hasty: true},
		{event: "all killed", replicas: 3, play: (*trial).killAll, hasty: true},
		{event: "Lease replaced", replicas: 1, play: resetLease(), edits: patient, hasty: true},
	}
}

func wholeTable() []row {
	const ms = time.Millisecond
	deploys := func(how string, hasty bool, edits ...edit) []row {
		return row{event: "deploy and rollback" + how, target: 200 * ms, play: (*trial).deployAndRollBack, edits: edits, hasty: hasty}.with(1, 2, 3, 4, 5, 6)
	}
	return slices.Concat(
		row{event: "first start", target: time.Second, play: (*trial).firstStart}.with(1, 2, 3, 6),
		row{event: "introducing Veche", target: time.Second, play: (*trial).introduce}.with(1, 2, 3, 6),
		row{event: "waking from zero", target: time.Second, play: (*trial).wake}.with(1, 2, 3, 6),
		row{event: "deploy of the unchanged manifest", target: 200 * ms, play: (*trial).asShipped}.with(3),
		deploys("", false),
		deploys(" with full surge", false, fullSurge),
		deploys(" without probe", true, withoutProbe),
		deploys(" with full surge without probe", true, fullSurge, withoutProbe),
		row{event: "rollback midway", target: 200 * ms, play: (*trial).rollBackMidway}.with(1, 3),
		row{event: "all killed", target: 3500 * ms, play: (*trial).killAll}.with(1, 2, 3, 6),
		row{event: "machine of the master lost", target: 5500 * ms, play: loseOneOfTwo(true)}.with(2),
		row{event: "other machine lost", target: 5500 * ms, play: loseOneOfTwo(false)}.with(2),
		row{event: "machine of the master lost", target: 2500 * ms, play: (*trial).loseOneOfThree}.with(6),
		row{event: "master evicted", target: noTarget, play: (*trial).evict}.with(1, 2, 3),
		row{event: "Lease replaced", play: resetLease()}.with(1, 3),
		row{event: "Lease deleted and created", play: resetLease("--force")}.with(1, 3),
		row{event: "API server down", play: (*trial).outage}.with(3), // last, since the controllers are slow to return
	)
}

// Goal: the application of deploy/kubernetes gets a master after each event, never has two, and its tokens rise.
// Method: a real control plane runs the README's commands, and package kubelet runs the pods. Each row begins
// without pods, and with a new Lease.
func TestApplication_HasOneMaster(t *testing.T) {
	rows := shortRun()
	if *tableRows != "" {
		selected, err := regexp.Compile(*tableRows)
		testenv.Check(t, err)
		if rows = slices.DeleteFunc(wholeTable(), func(r row) bool { return !selected.MatchString(r.name()) }); len(rows) == 0 {
			t.Fatalf("no row matches %q; their names are like %q", *tableRows, wholeTable()[0].name())
		}
	}
	s := newSite(t)
	commands := testenv.CodeBlocks(t, filepath.Join(filepath.Dir(applicationManifest), "README.md"), "sh", 3)[2]
	s.shell(strings.TrimSuffix(commands, applyCommand))

	table := "\n| Event | Replicas | Terms | Without a master | Target |\n|---|--:|--:|--:|---|\n"
	for i, r := range rows {
		result := "| |"
		passed := t.Run(r.name(), func(t *testing.T) {
			gap, terms := s.try(t, r)
			verdict, missed := r.verdict(gap)
			result = fmt.Sprintf("%d | %v | %s", terms, gap.Round(time.Millisecond), verdict)
			if missed && *strict {
				t.Errorf("no master for %v", gap)
			}
		})
		if !passed {
			result += " **failed**"
		}
		line := fmt.Sprintf("| %s | %d | %s |\n", r.event, r.replicas, result)
		if table += line; *tableRows != "" {
			fmt.Printf("%d of %d: %s", i+1, len(rows), line)
		}
	}
	if *tableRows != "" {
		fmt.Println(table)
	}
}
