//go:build faults && linux

package faults

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"veche/internal/dev/journal"
	"veche/internal/dev/testenv"
)

const (
	vacancyMax = 200 * time.Millisecond // without a master, while a majority runs
	changeMax  = 10 * time.Second       // from the start of the last node that a change needs
	teamTTL    = 2 * time.Second        // the default
)

// Goal: a team that only edits nodes, deploys, and waits for ready() can grow, shrink, mend, move and rename its
// cluster. No terms overlap, no token falls, and the work of once runs once up to the renaming.
// Method: one release takes these steps, and the judge reads its singleton's samples. The seed orders each deploy.
// After each step the voters must be the listed nodes, and each of those is stopped in turn.
func TestTeam_FirstYear(t *testing.T) {
	testenv.Parallel(t)
	y := &year{random: rand.New(rand.NewPCG(mayRun(t), 0)), team: newTeam(t, 9)}
	y.mails = y.share("mails")
	y.env, y.list = []string{"MAILS=" + y.mails}, y.machines(1)
	y.boot(y.list...)
	y.awaitOK("ready", y.list...)
	y.mustHaveMailed(1)
	first := y.status(y.list[0]).Cluster
	edit := func(what string, list []*site) {
		y.step(what, 0, func() { y.deploy(list) })
		y.mustHaveMailed(1)
	}

	edit("grow from 1 to 3", y.shuffled(y.machines(1, 2, 3)))
	edit("grow from 3 to 5", y.shuffled(y.machines(1, 2, 3, 4, 5)))
	edit("shrink from 5 to 3", y.shuffled(y.machines(3, 4, 5)))
	lost := y.loseMaster()
	edit("replace the lost machine", append(y.machines(6), without(y.list, lost)...))
	edit("move: list both sets", y.shuffled(append(y.machines(7, 8, 9), y.list...)))
	edit("move: list the new set", y.shuffled(y.machines(7, 8, 9)))
	if y.status(y.list[0]).Cluster != first {
		t.Fatal("the edits have made another cluster")
	}

	y.step("rename", teamTTL, func() { y.rename("web", 3) })
	if y.mustHaveMailed(2); y.status(y.list[0]).Cluster == first {
		t.Fatal("the renaming has made no other cluster")
	}
	y.step("roll the renaming back", teamTTL/4*5, func() { y.rename("app", 2) })
	if y.mustHaveMailed(2); y.status(y.list[0]).Cluster != first {
		t.Fatal("the rollback has not revived the first cluster")
	}
	t.Logf("%d terms, no overlap\n"+yearRow+"%s",
		len(y.terms.History()), "step", "no master", "of it by rule", "change", "each stopped", &y.table)
}

const yearRow = "%-26s %10v %14v %8v %13v\n"

// year is a team that measures its steps.
type year struct {
	*team
	random *rand.Rand
	mails  string // the file with a line for each run of the work of once

	outages []journal.Term // from each stop that has left no majority, until a majority answers again
	change  time.Duration  // that the latest change has taken
	table   strings.Builder
}

func (y *year) shuffled(sites []*site) []*site {
	y.random.Shuffle(len(sites), func(i, j int) { sites[i], sites[j] = sites[j], sites[i] })
	return sites
}

// step carries out a change, stops each node, and reports the times. A cluster that follows another one has to
// wait out the terms of that, which is the wait.
func (y *year) step(what string, wait time.Duration, change func()) {
	y.notef("%s", what)
	during := y.vacancy(change)
	y.notef("%s: complete after %v, no master for %v; stopping each node", what, y.change, during)
	after := y.vacancy(y.stopEach)
	fmt.Fprintf(&y.table, yearRow, what, during, wait, y.change, after)
	if during > wait+vacancyMax || after > vacancyMax {
		testenv.TooSlow(y.t, "%s: no master for %v, and then for %v; want at most %v and %v",
			what, during, after, wait+vacancyMax, vacancyMax)
	}
	if y.change > changeMax {
		testenv.TooSlow(y.t, "%s: the change has taken %v, want at most %v", what, y.change, changeMax)
	}
}

// deploy gives a list to its nodes in turn. As soon as the last one is ready, it stops those that have left.
func (y *year) deploy(list []*site) {
	old := y.list
	y.list, y.change = list, 0
	for _, s := range list {
		stopped := instant(monotonic())
		if s.runs > 0 {
			y.stop(s)
		}
		began := time.Now()
		if y.boot(s); len(old) == 1 && s == old[0] {
			y.status(s)
			y.outages = append(y.outages, journal.Term{First: stopped, Last: instant(monotonic())})
		}
		y.awaitOK("ready", s)
		switch took, follows := time.Since(began).Round(time.Millisecond), y.follows(s); {
		case follows && y.change == 0:
			y.change = took
		case !follows && (y.change != 0 || s == list[len(list)-1]):
			y.t.Fatalf("%s is ready, but the voters are not %v: %+v", s.name, y.listed("."), y.status(s).Members)
		}
	}
	y.stop(without(old, list...)...)
}

// loseMaster takes the power from the master's machine, and waits until its term has run out.
func (y *year) loseMaster() *site {
	master := y.master(0)
	s := y.sites[master.candidate-1]
	y.notef("lose %s, which is the master", s.name)
	vacancy := y.vacancy(func() {
		y.cut(s, y.sites)
		s.signalEach(syscall.SIGKILL, s.processes()...)
		y.master(master.token)
	})
	fmt.Fprintf(&y.table, yearRow, "lose the master's machine", vacancy, teamTTL, "", "")
	y.list = without(y.list, s)
	return s
}

// rename gives three nodes another name in turn. None can be ready before the cluster of that name has as many as
// it needs: all for a founding, and otherwise a majority.
func (y *year) rename(name string, needed int) {
	y.name = name
	var outage journal.Term
	for k, s := range y.shuffled(y.list) {
		if k == 1 {
			outage.First = instant(monotonic())
		}
		y.stop(s)
		began := time.Now()
		if y.boot(s); k+1 == needed {
			y.status(s)
			outage.Last = instant(monotonic())
			y.awaitOK("ready", y.list[:needed]...)
			y.change, y.outages = time.Since(began).Round(time.Millisecond), append(y.outages, outage)
		}
		y.awaitOK("booted", s)
	}
	if y.awaitOK("ready", y.list...); !y.follows(y.list[0]) {
		y.t.Fatalf("the voters are not %v: %+v", y.listed("."), y.status(y.list[0]).Members)
	}
}

// vacancy returns the longest time between two terms during an action, apart from the outages.
func (y *year) vacancy(action func()) time.Duration {
	from := instant(y.master(0).before)
	action()
	y.master(0)
	spans := slices.Concat(y.outages, y.terms.History())
	slices.SortFunc(spans, func(a, b journal.Term) int { return a.First.Compare(b.First) })
	return journal.Vacancy(spans, from, instant(monotonic())).Round(time.Millisecond)
}

// mustHaveMailed waits until each node has had its turn at the work of once, and checks how often that has run.
func (y *year) mustHaveMailed(want int) {
	y.t.Helper()
	y.awaitOK("mailed", y.list...)
	text, err := os.ReadFile(y.mails)
	if y.must(err); strings.Count(string(text), "\n") != want {
		y.t.Fatalf("the work of once has run on %q, want %d runs", text, want)
	}
}
