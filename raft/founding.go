package raft

// Founding is the first start of a cluster. It happens once, when all founders have
// exchanged messages.
//
//   1. A server with an empty disk asks every founder for the incarnation of its data
//      directory. When all have answered, it writes the list of ids and incarnations to
//      its disk and confirms it to the others. Its standing is Pledged.
//   2. The cluster is founded for a server that has a list and has received the same
//      list from all servers on it. Only then does the server vote. The digest of the
//      list is the id of the cluster.
//
// A single step would not be enough, since the answers are from different times: A and
// C found a cluster and acknowledge a write; A loses its disk; B, which still has C as
// empty, founds a second cluster with the new A.
//
// Why there is never a second cluster beside the disks of the first. Suppose that i
// founded the list L and j the list M, over the same servers, and that both still have
// their disks. Each confirmed its list to the other before it changed to its own: i
// held M and later L, j held L and later M. L and M differ in the disk of some third
// server; one of the two disks is the later one, say that in M. Then i learned of the
// later disk first and of the earlier one afterwards. That is impossible: an answer
// counts only if this process asked for it after the previous answer of that server had
// arrived (Founding.Counts), so what a server knows of another never goes back. The
// same holds for the answer that a cluster has this server as a member. Otherwise this
// server could change to L, of which no other disk is left, while the others found M.
// Package explore checks all orders of events.
//
// The set of founders is fixed once a list has been confirmed, because a founder that
// is left out later may have received it from all others. After a restart, the list on
// disk applies.

// Founder is what one founder knows about another.
type Founder struct {
	ID   NodeID
	Disk Incarnation // 0 until it has answered
	Told ClusterID   // the list that it has confirmed; zero if none

	since uint64 // the first question whose answer counts
}

// Founding is what a server with an empty disk knows about the first start.
type Founding struct {
	Self     NodeID
	Held     ClusterID // the list on this server's disk; zero if none
	Founders []Founder // in increasing order of ID, this server among them
	// Alone allows a list with this server only. Such a server cannot distinguish a
	// first start from a lost disk, so an operator has to decide.
	Alone bool
	Asked uint64 // the latest question; the first one of a process is random
}

// Add adds a founder. Founders must be added in order of ID. Answers to earlier
// questions do not count: they are for an earlier process, which may have received
// later ones.
func (f *Founding) Add(id NodeID, disk Incarnation) {
	f.Founders = append(f.Founders, Founder{ID: id, Disk: disk, since: f.Asked + 1})
}

// Counts reports whether an answer to a question counts: it must not be overtaken by a
// later one, or be for an earlier process.
func (f *Founding) Counts(from NodeID, question uint64) bool {
	o := f.founder(from)
	return o == nil || question >= o.since && question <= f.Asked
}

// Hear records the answer from a founder that belongs to no cluster yet.
func (f *Founding) Hear(from NodeID, disk Incarnation, told ClusterID) {
	if o := f.founder(from); o != nil {
		o.Disk, o.Told, o.since = disk, told, f.Asked+1
	}
}

// founder returns the founder with an id, or nil.
func (f *Founding) founder(id NodeID) *Founder {
	for k := range f.Founders {
		if f.Founders[k].ID == id {
			return &f.Founders[k]
		}
	}
	return nil
}

// Next returns the list of founders to write to disk and to confirm, by its digest, and
// whether the cluster is founded with it. The list is zero until all founders have
// answered.
func (f *Founding) Next() (list ClusterID, founded bool) {
	if len(f.Founders) < 2 && !f.Alone {
		return ClusterID{}, false
	}
	for k := range f.Founders {
		if f.Founders[k].Disk == 0 {
			return ClusterID{}, false
		}
	}
	list = f.list()
	if list != f.Held {
		return list, false
	}
	for k := range f.Founders {
		if o := &f.Founders[k]; o.ID != f.Self && o.Told != list {
			return list, false
		}
	}
	return list, true
}

// list returns the digest of the founders and their disks. 128 bits are enough to
// distinguish lists of random incarnations.
func (f *Founding) list() (id ClusterID) {
	for half, seed := range [2]digest{0x6a09e667f3bcc908, 0xbb67ae8584caa73b} {
		d := seed
		for k := range f.Founders {
			d.word(uint64(f.Founders[k].ID))
			d.word(uint64(f.Founders[k].Disk))
		}
		for k := range 8 {
			id[half*8+k] = byte(d >> (8 * k))
		}
	}
	return id
}

// FoundAlone returns the hard state and the configuration of a new cluster that
// consists of one server and continues from the data of a lost cluster. self is the
// server, with the incarnation of its new data directory; term is the term to begin
// with. skipped are the entries that Restored.Skips returns. The configuration lists no
// removed servers, since those belong to the old cluster.
//
// The caller must set the Floor of the configuration to that of the data.
func FoundAlone(self Member, term Term, skipped []Index) (HardState, Configuration) {
	f := Founding{Founders: []Founder{{ID: self.ID, Disk: self.Incarnation}}}
	self.Promote = false
	return HardState{Term: term, Vote: self.ID, Standing: Admitted, Cluster: f.list()},
		Configuration{Members: []Member{self}, Voters: []NodeID{self.ID}, Skipped: skipped}
}

// initFounding initializes c.founding for a server that belongs to no cluster yet.
func (c *Core) initFounding() {
	f := &c.founding
	f.Self, f.Held, f.Alone = c.cfg.Self, c.hard.Cluster, c.cfg.Found
	if c.baseLost {
		f.Held = ClusterID{} // only the digest is left, so the list is written again
	}
	c.listFounders()
}

// listFounders makes the members of the configuration the founders, with unknown disks.
func (c *Core) listFounders() {
	for _, m := range c.config().Members {
		disk := Incarnation(0)
		if m.ID == c.cfg.Self {
			disk = c.cfg.Incarnation
		}
		c.founding.Add(m.ID, disk)
	}
}

// unfounded reports whether this server belongs to no cluster yet. A server that was
// added to a cluster belongs to it from the beginning.
func (c *Core) unfounded() bool {
	return c.hard.Standing == Pledged || c.hard.Standing == Fresh && c.hard.Cluster == ClusterID{}
}

// cluster returns the cluster that this server belongs to, or zero.
func (c *Core) cluster() ClusterID {
	if c.hard.Standing == Pledged {
		return ClusterID{} // hard.Cluster is the digest of a list of founders
	}
	return c.hard.Cluster
}

// advanceFounding does the next step of the founding if it is possible.
func (c *Core) advanceFounding() {
	if !c.unfounded() || c.claimed {
		return
	}
	list, founded := c.founding.Next()
	switch {
	case list == ClusterID{}:
	case founded && c.now < c.foundAfter: // greetWhenDue tries again
	case founded:
		c.admit(list, ReasonAllEmpty)
		if c.cfg.QuickStart { // there cannot be a leader yet
			c.timer.deadline = min(c.timer.deadline, c.now+Time(c.rng.between(0, 2*FastSpread)))
		}
	case list != c.founding.Held:
		c.pledge(list)
	}
}

// pledge writes a list of founders to disk and confirms it to the others.
func (c *Core) pledge(list ClusterID) {
	c.setInitialConfig(c.foundersConfig())
	h := c.hard
	h.Standing, h.Cluster = Pledged, list
	c.setHard(h)
	c.founding.Held = list
	c.event(EventPledged, 0, 0, ReasonNone)
	c.greetAll()
	c.advanceFounding() // a cluster of one has no others to wait for
}

// foundersConfig returns the configuration with the disks that the founders have reported.
func (c *Core) foundersConfig() Configuration {
	next := c.config().Clone()
	for k := range next.Members {
		next.Members[k].Incarnation = c.founding.Founders[k].Disk
	}
	return next
}

// setInitialConfig makes an empty log begin with a configuration, also on disk.
func (c *Core) setInitialConfig(config Configuration) {
	c.baseLost = false
	if !c.empty() {
		return
	}
	base := Base{Config: config}
	c.cut = base
	c.configs = []configEntry{{Config: config}}
	c.disk.cut = &base
}

// appendAwaited appends the founders that this server waits for: those that have not
// answered, or have not confirmed the list that it has.
func (f *Founding) appendAwaited(ids []NodeID) []NodeID {
	for k := range f.Founders {
		if o := &f.Founders[k]; o.ID != f.Self && (o.Disk == 0 || f.Held != ClusterID{} && o.Told != f.Held) {
			ids = append(ids, o.ID)
		}
	}
	return ids
}
