//go:build postgres

package postgres

import (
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
			g.start(g.add("old"))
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
			g.start(back)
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

// Goal: a team may drop the witness's table after the move. If candidates with a witness come later, they wait.
func TestStore_HoldsARowThatComesAndGoes(t *testing.T) {
	g := newStoreTeam(t)
	master := g.startTwo()
	g.store = false
	late := g.add("late")
	g.start(late)
	g.awaitRow("record->>'epoch' = '1'")
	g.signalAll(late, syscall.SIGKILL)
	g.sql("drop table veche_witness")
	if g.awaitLeasesRenewed(); !master.runs() {
		t.Error("the term has ended")
	}
}
