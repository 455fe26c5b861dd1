//go:build kubernetes && linux

package kubernetes

import (
	"flag"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"veche/internal/dev/testenv"
)

// stagger lies between the starts of two trials, so that their pods do not all start together.
const stagger = 2 * time.Second

var (
	atOnce    = flag.Int("trials", 4, "how many trials run side by side")
	tableRows = flag.String("rows", "", "play the trials of the whole table that match this `expression`")
	outageFor = flag.Duration("outage", 5*time.Minute, "how long the long outage of the API server lasts")
	strict    = flag.Bool("strict", false, "fail a row that misses its target, and so print its time line")
)

// Goal: the application of deploy/kubernetes gets a master after each event, never has two, and its tokens rise.
// Method: a real control plane has the manifest, and package kubelet runs the pods. Each trial has a namespace and
// machines of its own, so that trials run side by side.
func TestApplication_HasOneMaster(t *testing.T) {
	rows := selectRows(t)
	s := newSite(t)
	if slices.ContainsFunc(rows, func(r row) bool { return r.version.program == released.program }) {
		s.addRelease()
	}
	results := make([]string, len(rows))
	play := func(i int) {
		t.Run(rows[i].name(), func(t *testing.T) {
			results[i] = "**failed**"
			defer func() { fmt.Printf("%s: %s\n", rows[i].name(), results[i]) }()
			results[i] = rows[i].judge(t, s.try(t, rows[i], fmt.Sprint("trial-", i)))
		})
	}
	var trials sync.WaitGroup
	room := make(chan struct{}, *atOnce)
	for i, r := range rows {
		if !r.alone {
			room <- struct{}{}
			trials.Go(func() {
				play(i)
				<-room
			})
			<-time.After(stagger)
		}
	}
	trials.Wait()
	for i, r := range rows {
		if r.alone {
			play(i)
		}
	}
	if *tableRows != "" {
		fmt.Println(table(rows, results))
	}
}

// selectRows returns those of the short run, or those that the flag -rows names.
func selectRows(t *testing.T) []row {
	if *tableRows == "" {
		return shortRun()
	}
	selected, err := regexp.Compile(*tableRows)
	testenv.Check(t, err)
	rows := slices.DeleteFunc(wholeTable(), func(r row) bool { return !selected.MatchString(r.name()) })
	if len(rows) == 0 {
		t.Fatalf("no trial matches %q; their names are like %q", *tableRows, wholeTable()[0].name())
	}
	return rows
}

// judge returns the cell of the table for a time without a master. In the short run, a miss fails the test.
func (r row) judge(t *testing.T, gap time.Duration) string {
	cell := "none"
	if gap > 0 {
		cell = gap.Round(time.Millisecond).String()
	}
	if t.Failed() {
		cell += " **failed**"
	}
	if r.version == clientGo || r.target == noTarget || gap <= r.target {
		return cell
	}
	if *strict || *tableRows == "" {
		t.Errorf("no master for %v, want at most %v", gap, r.target)
	}
	return cell + " **missed**"
}

// table returns the results in Markdown, those of client-go beside those of Veche.
func table(rows []row, results []string) string {
	var text strings.Builder
	text.WriteString("\n| Event | Replicas | Target | Veche | client-go |\n|---|--:|--:|--:|--:|\n")
	for i := 0; i < len(rows); {
		r, target, ours, theirs := rows[i], "", "", ""
		for ; i < len(rows) && rows[i].event == r.event && rows[i].replicas == r.replicas; i++ {
			if rows[i].version == clientGo {
				theirs = results[i]
			} else {
				ours = results[i]
			}
		}
		if r.target != noTarget {
			target = r.target.String()
		}
		fmt.Fprintf(&text, "| %s | %d | %s | %s | %s |\n", r.event, r.replicas, target, ours, theirs)
	}
	return text.String()
}
