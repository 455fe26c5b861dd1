package terms

import (
	"bytes"
	"slices"
	"strconv"

	"veche/internal/consensus/replica"
	"veche/internal/consensus/survivor"
	"veche/internal/rules/founding/successor"
	"veche/internal/state/store"
	"veche/raft"
	"veche/wal"
)

// Disasters come one at a time, beside the other faults. The operator keeps to the manual: a cluster
// is down for a TTL before a new one replaces it. A restore or a recovery needs no such wait.

// skewPercent is by how much of the TTL the dates of the machines differ. A restore takes that long, since
// its date must not be behind that of the data.
const skewPercent = 10

// backup is the data of a cluster at a date.
type backup struct {
	base     raft.Base
	data     []byte
	revision store.Revision
	cluster  raft.ClusterID
	made     successor.Date
}

// disaster takes a backup, lets a disaster happen a while later, and has it mended.
func (c *cluster) disaster() {
	w, leader := c.w, c.leader()
	if c.busy = false; w.over {
		return
	}
	if c.busy = true; leader == nil || !leader.opened || leader.shown == 0 {
		c.later(100, c.disaster)
		return
	}
	c.backUp(leader)
	kinds := []func(done func()){c.loseDisk, c.restore, c.recover, c.foundAgain}
	switch c.layout {
	case separate:
		kinds = append(kinds[:3], c.reuseAddress, c.restoreBeside, c.replaceWithNew, c.setBack)
	case grown:
		kinds = append(kinds, c.loseFounder, c.loseFounder)
	}
	c.later(600, func() { kinds[w.rand.IntN(len(kinds))](func() { c.mend(c.disaster) }) })
}

// later calls do after a random time below a number of hundredths of the TTL.
func (c *cluster) later(percent Time, do func()) { c.w.at(c.w.now+c.w.upTo(percent), do) }

// afterTTLs calls do after some TTLs on the slowest clock.
func (c *cluster) afterTTLs(n Time, do func()) { c.w.at(c.w.now+n*c.w.cfg.TTL*1000/slowest, do) }

func (c *cluster) backUp(s *server) {
	capture, data := s.group.Applier().Backup(), new(bytes.Buffer)
	c.w.failed(capture.Write(data))
	c.backups = append(c.backups, backup{capture.Base, data.Bytes(), s.store.Revision(), c.home, c.date(s.m)})
	c.image = nil
	for _, m := range c.members() {
		c.image = append(c.image, &machine{disk: m.disk.Clone(), dir: m.dir, id: m.id, invited: m.invited})
	}
}

// shutDown stops all members, and calls then once they have been down for some hundredths of the TTL.
func (c *cluster) shutDown(percent Time, then func()) {
	for _, m := range c.members() {
		c.powerOff(m)
	}
	c.stopped = c.w.now
	c.w.at(c.w.now+percent*c.w.cfg.TTL*10/slowest, then)
}

// loseDisk starts a member's old command line on an empty disk.
func (c *cluster) loseDisk(done func()) {
	c.w.result["disk lost"]++
	c.wipe(c.members()[c.w.rand.IntN(machines)])
	c.w.at(c.w.now+2*rest+c.w.upTo(400), done)
}

// loseFounder is loseDisk for the voter with a list of one, which may be out of reach for a while.
func (c *cluster) loseFounder(done func()) {
	m := c.machines[0]
	if c.wipe(m); c.w.rand.IntN(2) == 0 {
		m.cutOff = c.w.now + 2*rest + c.w.upTo(400)
	}
	c.w.at(max(c.w.now, m.cutOff)+2*rest+c.w.upTo(600), done)
}

// foundAgain starts all voters' old command lines on empty disks.
func (c *cluster) foundAgain(done func()) {
	c.shutDown(100, func() {
		c.w.result["founded again"]++
		c.home = raft.ClusterID{}
		for _, m := range c.members() {
			c.wipe(m)
		}
		done()
	})
}

// restore replaces the cluster by any of its backups. One old member may run on for a while.
func (c *cluster) restore(done func()) {
	c.shutDown(skewPercent, func() {
		c.w.result["restored"]++
		at := c.w.rand.IntN(machines)
		c.moveHome(c.restoreAt(c.machines[at]))
		c.machines[(at+1)%machines].held = c.w.rand.IntN(2) == 0 || c.machines[(at+1)%machines].mode().Lone()
		c.followAtOnce()
		c.later(400, done)
	})
}

// followAtOnce lets some stewards take a restored cluster without waiting for silent endpoints, as those with one endpoint do.
func (c *cluster) followAtOnce() {
	for _, a := range c.w.apps {
		if a.link != nil && !a.dead && c.w.rand.IntN(2) == 0 {
			id := &a.link.steward.client.identity
			id.Wait = 0
			c.afterTTLs(1, func() { id.Wait = c.w.cfg.TTL })
		}
	}
}

// restoreAt does what veche restore does, and returns the id of the new cluster.
func (c *cluster) restoreAt(m *machine) (id raft.ClusterID) {
	c.wipe(m)
	b, self := c.backups[c.w.rand.IntN(len(c.backups))], listOf(m.at).Members[0]
	terms, revisions := successor.Ahead(b.revision, b.made, c.date(m))
	c.w.failed(wal.Make(m.disk, m.dir, m.identity(), c.logOptions(m), func(l *wal.Log) error {
		self.Incarnation = l.Incarnation()
		hard, config := raft.FoundAlone(self, b.base.Term+terms, nil)
		hard.Cluster, config.Floor = successor.Inherit(hard.Cluster, successor.Number(b.cluster)), b.base.Config.Floor
		id, b.base.Config = hard.Cluster, config
		file, err := l.CreateSnapshot(group, b.base)
		if err != nil {
			return err
		}
		_, err = file.Write(b.data)
		c.w.failed(err)
		c.w.failed(file.Commit())
		return l.Append([]wal.Record{
			{Group: group, Write: raft.Write{HardChanged: true, Hard: hard, Snapshot: &b.base, Cut: &b.base}},
			{Group: group, Write: raft.Write{Entries: successor.Raising(revisions, b.base.Index, hard.Term, self.ID, l.Boot())}}})
	}))
	m.held = false
	return id
}

// recover makes one member a cluster of its own, as veche recover does.
func (c *cluster) recover(done func()) {
	c.shutDown(skewPercent, func() {
		m := c.members()[c.w.rand.IntN(machines)]
		log, err := wal.Read(m.disk, m.dir)
		if c.w.failed(err) {
			return
		}
		d, fresh := log.Restored(group), m.dir+"+"
		revision := successor.Raised(d.Entries, d.Snapshot.Index)
		if d.Snapshot.Index > 0 {
			revision += c.snapshotRevision(log, d.Snapshot.Index)
		}
		terms, revisions := successor.Ahead(revision, successor.Date(log.Boot())*1000, c.date(m))
		self, opt := listOf(m.at).Members[0], c.logOptions(m)
		c.w.failed(log.Rewrite(fresh, m.identity(), opt, func(_ raft.GroupID, _ *raft.Restored, disk raft.Incarnation) raft.Write {
			self.ID, self.Incarnation = m.id, disk
			write := successor.Recovered(&d, self, survivor.Term(&d)+terms, max(opt.Boot, log.Boot()), revisions)
			c.moveHome(write.Hard.Cluster)
			return write
		}))
		c.w.failed(log.Close())
		c.w.result["recovered"]++
		m.dir, m.held = fresh, false
		done()
	})
}

func (c *cluster) snapshotRevision(log *wal.Log, at raft.Index) store.Revision {
	file, err := log.OpenSnapshot(group, at)
	if c.w.failed(err) {
		return 0
	}
	defer file.Close()
	state, _ := replica.StateIn(file) // ScanSnapshot fails then
	head, _, err := store.ScanSnapshot(state)
	c.w.failed(err)
	return head.Revision
}

// reuseAddress runs another cluster at the spare address for a while: servers, or voters, whose
// revisions are higher.
func (c *cluster) reuseAddress(done func()) {
	m := c.spare()
	c.wipe(m)
	m.dates = c.w.rand.IntN(2) == 0
	c.afterTTLs(12, func() { c.powerOff(m); done() })
}

// restoreBeside runs a restored copy at the spare address, and pauses the cluster for less than a
// TTL. Other faults wait meanwhile, since a longer silence would make the copy the successor.
func (c *cluster) restoreBeside(done func()) {
	if c.w.cfg.TTL < 2*rest { // an election would take too much of it
		done()
		return
	}
	c.w.calm = true
	c.afterTTLs(6, func() {
		c.spare().dates = false
		c.restoreAt(c.spare())
		c.afterTTLs(2, func() {
			for _, m := range c.members() {
				m.server.until = c.w.now + c.w.cfg.TTL*6/10
			}
			c.afterTTLs(3, func() { c.powerOff(c.spare()); c.w.calm = c.w.over; done() })
		})
	})
}

// replaceWithNew founds a new cluster on the servers' machines, until the operator restores a backup.
func (c *cluster) replaceWithNew(done func()) {
	for _, m := range c.members() {
		c.wipe(m)
	}
	c.afterTTLs(6, func() { c.restore(done) })
}

// setBack starts the servers on old copies of their disks: the same cluster, at a lower revision.
// Only a steward that has seen a later one can tell, until the operator restores a backup.
func (c *cluster) setBack(done func()) {
	c.shutDown(100, func() {
		c.w.result["set back"]++
		c.latest, c.w.setBack = view{}, true
		for at, m := range c.members() {
			old := c.image[at]
			old.disk.Kill()
			m.disk, m.dir, m.id, m.invited, m.held = old.disk, old.dir, old.id, old.invited, false
		}
		c.afterTTLs(6, func() { c.restore(func() { c.w.setBack = false; done() }) })
	})
}

// mend replaces the members that have lost their place, one at a time, and calls done when all vote.
func (c *cluster) mend(done func()) {
	c.busy = true
	again := func() { c.w.at(c.w.now+100*millisecond, func() { c.mend(done) }) }
	leader := c.leader()
	if leader == nil || !leader.opened || leader.status.ConfigIndex > leader.status.Commit {
		again()
		return
	}
	config := &leader.status.Config
	for _, m := range c.members() {
		k := slices.IndexFunc(config.Members, func(member raft.Member) bool { return addressOf(member) == m.at })
		change := raft.Change{Kind: raft.ChangeAddLearner, Force: true}
		switch {
		case k < 0:
			c.lastID++
			change.Member = raft.Member{ID: c.lastID, Name: strconv.Itoa(m.at), PeerAddr: strconv.Itoa(m.at), Promote: true}
		case config.Members[k].Incarnation == 0 && config.Members[k].ID != m.id:
			c.wipe(m)
			m.id, m.held, m.invited = config.Members[k].ID, false, &raft.Status{Cluster: c.home, Config: config.Clone()}
			again()
			return
		case m.id != config.Members[k].ID || c.diskOf(m) != config.Members[k].Incarnation && m.invited == nil:
			c.powerOff(m) // since no member would dial it any more
			change.Kind, change.Member = raft.ChangeRemove, config.Members[k]
		case slices.Contains(config.Voters, m.id) && m.server != nil && m.server.shown > 0:
			continue
		default:
			again()
			return
		}
		leader.loop.Change(group, &replica.Request{Waiter: waiter(func(replica.Result) {})}, []raft.Change{change})
		leader.turn()
		again()
		return
	}
	done()
}

// diskOf returns the incarnation of a machine's disk, or 0 if it is empty.
func (c *cluster) diskOf(m *machine) raft.Incarnation {
	if m.server != nil {
		return m.server.self.Incarnation
	}
	log, err := wal.Read(m.disk, m.dir)
	if err != nil {
		return 0
	}
	defer log.Close()
	return log.Incarnation()
}
