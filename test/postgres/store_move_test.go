//go:build postgres

package postgres

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"veche/internal/dev/testenv"
)

// Goal: in a deploy from the witness to the store and back, the new candidates wait for the last old one, and tokens
// rise. Method: the server's date is behind, so it cannot lift them.
func TestStore_MovesFromTheWitnessAndBack(t *testing.T) {
	for _, signal := range []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL} {
		t.Run(signal.String(), func(t *testing.T) {
			g := newStoreTeam(t)
			testenv.Check(t, g.db.ShiftDate(-time.Hour))
			replace := func(old term) term {
				began := time.Now()
				g.signalAll(old.member, signal)
				next := g.masterAfter(old)
				if t.Log("no master for", time.Since(began)); signal == syscall.SIGTERM && time.Since(began) > 4*time.Second {
					testenv.TooSlow(t, "the move has taken more than 4 s")
				}
				return next
			}
			a, b, named, nameless := g.add("a"), g.add("b"), g.add("named"), g.add("nameless")
			g.store = false
			g.startWithWitness(g.add("old"))
			master := g.masterAfter(term{})

			g.elect(a, shortTTL)
			g.elect(b, shortTTL)
			a.MustLog("candidates with the witness")
			nameless.Elect().Work("other")
			nameless.MustLog("candidates with a witness run", "witness_name=job")
			app := named.Elect("--witness-name=job")
			app.Say("campaign job")
			named.MustLog("candidates with the witness")
			app.Say("ready 1")
			app.MustHear("hello")
			app.Expect("ready 1")
			named.Stop()
			master = replace(master)
			g.awaitKeys(3)

			back := g.add("back")
			g.startWithWitness(back)
			back.MustLog("candidates with --store hold the witness")
			g.signalAll(master.member, syscall.SIGTERM)
			if master = g.masterAfter(master); master.member == back {
				t.Fatal("the witness's candidate has not waited for the last one of the store")
			}
			g.awaitRenewals(15) // that is longer than the timeout
			replace(master)
		})
	}
}

// Goal: the commands of CHANGELOG.md carry the records of once from the witness to the store, and no other keys.
// They also carry them back.
func TestStore_TakesTheKeysOfOnce(t *testing.T) {
	g := newStoreTeam(t)
	g.store = false
	old, steps := g.add("old"), testenv.CodeBlocks(t, "../../CHANGELOG.md", "sh", 4)
	g.startWithWitness(old)
	master := g.masterAfter(term{})
	shell := func(script string) {
		t.Helper()
		cmd := exec.Command("sh", "-ec", strings.ReplaceAll(script, "10.0.0.1:7000", old.PeerAddr()))
		cmd.Dir = g.dir
		cmd.Env = append(cmd.Environ(), "DATABASE_URL="+g.url, "PATH="+filepath.Dir(testenv.Veche(t))+":"+os.Getenv("PATH"))
		g.Spawn(cmd).MustExit(0)
	}
	shell(steps[1] + `for key in migrate.done '-a b\.done' cursor; do veche put --endpoints 10.0.0.1:7000 -- "$key" 7; done
		` + steps[0] + steps[2])

	g.store = true
	next := g.add("new")
	g.elect(next)
	next.MustLog("candidates with the witness")
	g.signalAll(old, syscall.SIGTERM)
	master = g.masterAfter(master)
	g.run("get migrate.done", 0, "done")
	g.run("get --prefix --keys-only -- -a", 0, `-a b\.done`)
	g.run("get --prefix --count-only cursor", 0, "0")

	g.signalAll(next, syscall.SIGTERM)
	g.store = false
	old = g.add("back")
	g.startWithWitness(old)
	g.masterAfter(master)
	shell(steps[1] + `while IFS= read -r key; do veche put --endpoints 10.0.0.1:7000 -- "$key" done; done <once.keys
		cp once.keys before.keys
		` + steps[0] + "test -s once.keys; cmp before.keys once.keys")
}

// Goal: a team may drop the witness's table after the move. If candidates with a witness come later, they wait.
func TestStore_HoldsARowThatComesAndGoes(t *testing.T) {
	g := newStoreTeam(t)
	master := g.startTwo()
	g.store = false
	late := g.add("late")
	g.startWithWitness(late)
	g.awaitRow("record->>'epoch' = '1'")
	g.signalAll(late, syscall.SIGKILL)
	g.sql("drop table veche_witness")
	if g.awaitLeasesRenewed(); !master.runs() {
		t.Error("the term has ended")
	}
}
