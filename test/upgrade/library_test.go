//go:build upgrade

package upgrade

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/child"
	"veche/internal/dev/testenv"
	"veche/test/internal/releases"
)

// embedders are processes of testdata/member, which each have the library of the last release or of this tree.
type embedders struct {
	*testing.T
	old, today string // the two programs
	dir        string
	peers      map[string]string
	history    *child.Timeline
	runs       map[string]*child.Process
	acked      []string
	words      int
	token      uint64 // of the latest job that was seen
}

func newEmbedders(t *testing.T) *embedders {
	e := &embedders{T: t, dir: t.TempDir(), history: child.NewTimeline(t)}
	e.peers, e.runs = map[string]string{}, map[string]*child.Process{}
	e.old, e.today = filepath.Join(e.dir, "old"), filepath.Join(e.dir, "today")
	release := filepath.Join(e.dir, "release")
	source, err := os.ReadFile("testdata/member/main.go")
	testenv.Check(t, err)
	testenv.Check(t, releases.Last().Checkout(release))
	testenv.Check(t, os.WriteFile(filepath.Join(release, "test", "member.go"), source, 0o600))
	for _, args := range [][]string{
		{"build", "-C", release, "-o", e.old, "test/member.go"},
		{"build", "-buildvcs=false", "-o", e.today, "./testdata/member"},
	} {
		if out, err := exec.Command("go", args...).CombinedOutput(); err != nil {
			t.Fatalf("go %s: %v\n%s", args, err, out)
		}
	}
	for _, name := range []string{"a", "b", "c"} {
		e.peers[name] = testenv.FreeAddr(t)
	}
	for name := range e.peers {
		e.start(name, e.old, "")
	}
	e.Cleanup(func() {
		for _, p := range e.runs {
			p.Kill()
		}
	})
	e.put("a", 1)
	e.check("a", "b", "c")
	return e
}

// start closes a member if it runs, and starts it with a program.
func (e *embedders) start(name, program, invitation string) {
	if p := e.runs[name]; p != nil && p.Runs() {
		p.In.Close()
		p.MustExit(0)
	}
	peers, err := json.Marshal(e.peers)
	testenv.Check(e, err)
	e.history.Add("TEST", "start "+name+" with "+filepath.Base(program))
	cmd := exec.Command(program, filepath.Join(e.dir, name), name, string(peers), invitation)
	e.runs[name] = e.history.Start(name, cmd)
}

// ask returns a member's answer to a line, or "" if its process ends.
func (e *embedders) ask(name string, words ...string) string {
	fmt.Fprintln(e.runs[name].In, strings.Join(words, " "))
	answer, _ := e.runs[name].Out.Next(time.After(child.Timeout))
	return answer
}

func (e *embedders) until(what string, done func() bool) {
	if e.Helper(); !testenv.Await(child.Timeout, 10*time.Millisecond, done) {
		e.Fatal("waited in vain until " + what)
	}
}

// put has a member propose that many new words at once.
func (e *embedders) put(name string, count int) {
	words := []string{"put"}
	for range count {
		e.words++
		words = append(words, strconv.Itoa(e.words))
	}
	e.acked = append(e.acked, strings.Fields(e.ask(name, words...))...)
}

// check checks that members have the same words, with each acknowledged one once, and that one runs the latest job.
func (e *embedders) check(names ...string) {
	e.Helper()
	var text string
	e.until("all have the same words", func() bool { // a command with an unknown outcome may still arrive
		text = e.ask(names[0], "read")
		differs := func(name string) bool { return e.ask(name, "read") != text }
		return !strings.HasPrefix(text, "error") && !slices.ContainsFunc(names[1:], differs)
	})
	words := slices.Sorted(strings.FieldsSeq(text))
	lacks := func(word string) bool { _, found := slices.BinarySearch(words, word); return !found }
	if slices.ContainsFunc(e.acked, lacks) || len(slices.Compact(slices.Clone(words))) != len(words) {
		e.Fatalf("the members have %s, and have acknowledged %s", text, e.acked)
	}
	e.until("a job runs", func() bool {
		return slices.ContainsFunc(names, func(name string) bool {
			token, _ := strconv.ParseUint(e.ask(name, "token"), 10, 64)
			e.token = max(e.token, token)
			return token != 0 && token == e.token
		})
	})
}

// lead makes a member the leader, through another one.
func (e *embedders) lead(name, asked string) {
	e.until(name+" leads", func() bool { return e.ask(asked, "transfer", name) == "" })
}

// Goal: a program rolls from the last release's library to today's and back, with a non-voter from the middle on.
// Method: each member leads when it is replaced, and either release asks the other for transfers.
func TestLibrary_RollsOverAndBack(t *testing.T) {
	e := newEmbedders(t)
	all, address := []string{"a", "b", "c"}, testenv.FreeAddr(t)
	for step, name := range []string{"a", "b", "c", "c", "b", "a"} {
		e.lead(name, all[(step+1)%3])
		e.start(name, []string{e.today, e.old}[step/3], "")
		e.put(name, 50)
		e.check(all...)
		switch step {
		case 0:
			e.until("b refuses a non-voter", func() bool { // a would refuse the name, if it led again
				e.lead("b", "a")
				return releases.Last().Commit != "54ad2801" || // later ones know non-voters
					strings.Contains(e.ask("a", "nonvoter", "a", address), "upgrade b")
			})
		case 2:
			var invitation string
			e.until("d is invited", func() bool {
				invitation = e.ask("a", "nonvoter", "d", address)
				return !strings.HasPrefix(invitation, "error")
			})
			e.start("d", e.today, invitation)
			all = append(all, "d")
		}
	}
	for _, program := range []string{e.today, e.old} {
		e.start("d", program, "")
		e.put("d", 50)
		if e.check(all...); e.ask("a", "voters") != "abc" || !strings.HasPrefix(e.ask("d", "transfer", "d"), "error") {
			t.Errorf("d can lead, or the voters are %s", e.ask("a", "voters"))
		}
	}
}

// Goal: members of both releases agree, whichever of them dies when. Method: a random member is killed, is closed,
// or dies in its state machine during a burst, and starts again with either library.
func TestLibrary_RandomFaultsAmongBothReleases(t *testing.T) {
	e, random := newEmbedders(t), rand.New(rand.NewPCG(testenv.Seed(t), 0))
	all := []string{"a", "b", "c"}
	for round := range 18 {
		name, asked := all[random.IntN(3)], all[random.IntN(3)]
		switch round % 3 {
		case 0:
			e.put(asked, 200)
			e.runs[name].Kill()
		case 1:
			e.ask(name, "die", strconv.Itoa(1+random.IntN(100)))
			e.until(name+" dies", func() bool { e.put(asked, 200); return !e.runs[name].Runs() })
			e.runs[name].MustExit(3)
		case 2:
			e.put(asked, 200)
		}
		e.start(name, []string{e.today, e.old}[random.IntN(2)], "")
		e.check(all...)
	}
	if len(e.acked) < 2000 {
		t.Errorf("only %d commands were acknowledged", len(e.acked))
	}
}
