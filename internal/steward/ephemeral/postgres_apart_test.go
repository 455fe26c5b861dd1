package ephemeral_test

import (
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/rules/founding/roster"
)

// Goal: candidates whose database is a copy of production's send nothing to production, and have a master of their own.
// That also holds if they have production's secret, and if the copy is refreshed while they run.
func TestPostgres_CopyStaysApart(t *testing.T) {
	physical := (*testbed.Postgres).CopyFrom
	dump := func(to, from *testbed.Postgres) { to.Restore(from.Dump()) }
	for name, row := range testenv.NamedRows("physical", map[string]struct {
		options  testbed.Options
		copy     func(to, from *testbed.Postgres)
		refilled bool // the copy counts as blank
	}{
		"physical":             {copy: physical},
		"dump":                 {copy: dump, refilled: true},
		"physical, own secret": {withSecret, physical, false},
		"dump, own secret":     {withSecret, dump, true},
	}) {
		t.Run(name, func(t *testing.T) {
			row.options.Virtual(t, 0, func(bed *testbed.Cluster) {
				live, staging := newCrew(bed, bed.AddPostgres()), newCrew(bed, bed.AddPostgres())
				production := live.found(1)
				all := []*testbed.Member{staging.machine(), staging.machine()}
				var packets atomic.Int64
				production[0].ResetAt(func([]byte) bool { packets.Add(1); return false }, all...)
				live.undisturbed(0, func() {
					row.copy(staging.db, live.db)
					staging.replacedWithin(coldMin, coldMax, func() { staging.run(all[0]); staging.run(all[1]) })
					staging.settle(all...)
					all[0].MustLack("kept")
					staging.undisturbed(2*time.Second, func() { row.copy(staging.db, live.db) })
				})

				live.leave(production[0])
				live.run(production[0]) // its cluster is now the later one
				live.undisturbed(0, func() {
					epoch := staging.db.Roster().Epoch
					row.copy(staging.db, live.db)
					staging.awaitRoster(func(r roster.Roster) bool { return r.Epoch != live.db.Roster().Epoch })
					if staging.settle(all...); (staging.db.Roster().Epoch == epoch) != row.refilled {
						bed.Errorf("staging has the roster %+v after the epoch %d", staging.db.Roster(), epoch)
					}
					staging.master()
				})
				live.settle(production...)
				if packets.Load() != 0 || live.db.Secret() != "" && live.db.Secret() == staging.db.Secret() {
					bed.Errorf("staging has production's secret, or has exchanged %d packets with it", packets.Load())
				}
			})
		})
	}
}

// Goal: a candidate with a copy of the row ignores production, although that calls it with a secret that both have.
// Method: it gets the address of a voter that was just killed.
func TestPostgres_CopyIgnoresACaller(t *testing.T) {
	testenv.Long(t)
	withSecret.Virtual(t, 0, func(bed *testbed.Cluster) {
		live, staging := newCrew(bed, bed.AddPostgres()), newCrew(bed, bed.AddPostgres())
		production := live.found(3)
		staging.db.CopyFrom(live.db)
		heir := staging.machine()
		heir.IP = production[2].IP
		production[2].Kill()
		var packets atomic.Int64
		heir.ResetAt(func([]byte) bool { packets.Add(1); return false }, production[:2]...)
		staging.replacedWithin(coldMin, coldMax, func() { staging.run(heir) })
		heir.MustLack("kept")
		if live.settle(production[:2]...); packets.Load() == 0 {
			bed.Error("production has not called the address")
		}
	})
}

// Goal: a restart of the database makes the row look like a copy only until its next renewal, so a newcomer joins then.
func TestPostgres_NewcomerAfterARestart(t *testing.T) {
	testenv.Long(t)
	withPostgres(t, 1, func(c *crew, all []*testbed.Member) {
		held := c.db.HoldWrite(all[0])
		held.Await()
		c.db.Restart()
		newcomer := c.machine()
		c.start(newcomer).App().AwaitUnready("since its database was started or copied")
		c.undisturbed(0, func() { held.Release(); c.settle(all[0], newcomer) })
		newcomer.MustHave("kept", "yes")
	})
}

// Goal: each founder writes a new secret, which reaches the spares and the further processes of a machine.
func TestPostgres_NewSecretReachesAll(t *testing.T) {
	testenv.Long(t)
	withPostgres(t, 3, func(c *crew, voters []*testbed.Member) {
		spares := []*testbed.Member{c.machine(), c.machine()}
		further := []*testbed.Member{spares[0].Beside("further0"), spares[1].Beside("further1")}
		for i := range spares {
			c.AwaitReady(c.run(spares[i]))
			c.start(further[i]).MustLog("another process of this candidate holds the peer port")
		}
		old := c.db.Secret()
		c.replacedWithin(outwaitMin, outwaitMax, func() { killAll(voters) })
		if c.settle(spares...); c.db.Secret() == old {
			c.Fatal("the founder has kept the secret")
		}
		for _, m := range further {
			c.electsWithin(m, 0, 3*time.Second)
		}
		c.settle(spares...)
	})
}

// Goal: a founder replaces the secret in the row, unless it has one of its own. Then it stores none.
func TestPostgres_FounderWritesASecret(t *testing.T) {
	testenv.Long(t)
	for _, options := range []testbed.Options{{}, withSecret} {
		options.Virtual(t, 0, func(bed *testbed.Cluster) {
			c := newCrew(bed, bed.AddPostgres())
			m := c.found(1)[0]
			first := c.db.Secret()
			c.leave(m)
			claim, renewal := c.db.HoldWrite(m), c.db.HoldWrite(m)
			c.run(m)
			claim.Await()
			claim.Release()
			renewal.Await()
			if second := c.db.Secret(); (second == "") != options.Secret || second != "" && second == first {
				c.Errorf("with a secret of its own: %v, the row has %q after %q", options.Secret, second, first)
			}
		})
	}
}

// Goal: the processes of a machine share one candidate, although they have started while the database was down.
func TestPostgres_ProcessesMeetAfterAnOutage(t *testing.T) {
	testenv.Long(t)
	withPostgres(t, 0, func(c *crew, _ []*testbed.Member) {
		first := c.machine()
		second := first.Beside("second")
		c.db.Down()
		c.run(first)
		c.start(second).App().AwaitUnready("the secret cannot be read from the witness")
		c.Pass(20 * time.Second)
		c.db.Heal()
		c.electsWithin(second, coldMin, 20*time.Second)
		if c.settle(first); strings.Contains(second.Log(), "takes another port") {
			c.Error("the second process is a candidate of its own")
		}
	})
}

// Goal: two applications in one database have a master and values each, even on one machine with one port.
func TestPostgres_TwoApplications(t *testing.T) {
	testenv.Long(t)
	for name, options := range map[string]testbed.Options{"shared": {}, "own": withSecret} {
		t.Run(name, func(t *testing.T) {
			options.Virtual(t, 0, func(bed *testbed.Cluster) {
				db := bed.AddPostgres()
				shop, mail := newCrew(bed, db), newCrew(bed, db, "--witness-name=mail")
				first := mail.machine()
				second := first.Beside("second")
				mail.run(first)
				mail.master()
				mail.undisturbed(0, func() {
					shop.replacedWithin(coldMin, coldMax+3*time.Second, func() { shop.run(second) })
					second.MustLog("takes another port")
					worker := first.Beside("worker")
					worker.Elect(shop.flags...)
					worker.MustLog("another process of this candidate holds the peer port")
					worker.Kill()
					other := shop.run(shop.machine())
					shop.awaitRoster(func(r roster.Roster) bool { return r.Next == nil && len(r.Voters) == 2 })
					shop.replacedWithin(0, time.Second, func() { shop.leave(second) })
					shop.settle(other)
				})
			})
		})
	}
}

// Goal: a candidate that advertises a wrong address is the master, and its further process can be one too.
func TestPostgres_WrongAddressCostsNoMaster(t *testing.T) {
	withPostgres(t, 0, func(c *crew, _ []*testbed.Member) {
		first, wrong := c.machine(), "--advertise-peer="+c.Add("nowhere").PeerAddr()
		second := first.Beside("second")
		c.replacedWithin(coldMin, coldMax, func() { c.run(first, wrong) })
		second.Elect(append(slices.Clone(c.flags), wrong)...)
		second.App().Win("other")
	})
}

// Goal: a candidate whose port is held by another program takes another one, at which the others reach it.
func TestPostgres_StrangerAtThePort(t *testing.T) {
	testenv.Long(t)
	withPostgres(t, 1, func(c *crew, all []*testbed.Member) {
		m := c.machine()
		stranger, err := m.Sockets().Listen(m.PeerAddr())
		testenv.Check(c, err)
		defer stranger.Close()
		c.run(m).MustLog("takes another port")
		c.awaitRoster(func(r roster.Roster) bool { return r.Next == nil && len(r.Voters) == 2 })
		c.replacedWithin(0, time.Second, func() { c.leave(all[0]) })
	})
}
