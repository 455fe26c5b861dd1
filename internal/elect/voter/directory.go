package voter

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"veche/internal/daemon"
	"veche/internal/daemon/cli"
	"veche/internal/daemon/datadir"
	"veche/raft"
)

// What a listed voter does with its directory when one of its members follows another.

// discardBlank empties the directory of a stopped member that has stored nothing. A claim stays.
func (m *member) discardBlank() error {
	dir := m.cfg.DataDir
	if m.cfg.Decision.Wary || m.cfg.Claimed() {
		defer m.Claim()
	}
	if m.MadeDirectory() && m.cfg.Omitted == "" && datadir.Empty(dir) == nil {
		return nil
	}
	if _, err := datadir.SetAside(dir, os.Rename); err != nil {
		return cli.DiskError(err, dir, "the files of an earlier start cannot be set aside, and none was deleted")
	}
	return nil
}

// makeWay sets the files of the stopped member aside. cluster has taken the voter in, or is empty if its own is dead.
func (m *member) makeWay(cluster string, hadSeat bool) error {
	c, dir := m.cfg, m.cfg.DataDir
	if !datadir.Exists(dir, "identity") {
		if hadSeat {
			m.Log.Warn("this voter's directory was empty, so it rejoins as a new member; "+
				"if that happens at each deploy, give it a directory that lasts", "dir", dir)
		}
		return nil
	}
	own, revision := m.ownNode(), m.listed.holding.Load().revision
	c.listed.tokens.note(revision, true)
	c.listed.left.Store(new(m.Host.Status().Cluster))
	_ = datadir.WriteFloor(filepath.Join(dir, datadir.FloorName), revision, "") // it only matters after a crash
	kept, err := datadir.SetAside(dir, os.Rename)
	if err != nil {
		return cli.DiskError(err, dir, "the outdated files cannot be set aside, and none was deleted")
	}
	switch {
	case cluster == "":
		m.Log.Warn("half of the voters have lost their directories, and no key is stored, so a new cluster is "+
			"bootstrapped; the old files are in "+kept, "dir", dir)
	case cluster != own.Cluster:
		m.Log.Warn("this voter's directory belongs to another cluster than the one that runs, so it joins that as a new "+
			"member; the old files are in "+kept+". Keep them only if you need the values that were stored in "+
			"the other cluster", "dir", dir)
	case hadSeat, slices.Contains(m.Host.Status().Config.Voters, m.Self):
		m.Log.Warn(fmt.Sprintf("this voter's directory was outdated, so it rejoins as a new member; "+
			"the old files are in %s, and may be removed", kept), "dir", dir)
	default: // it has had no vote, and each slow restart would leave a copy
		c.spent = kept
		m.Log.Info("the cluster has dropped this node while it was away, so it joins as a new member", "dir", dir)
	}
	return nil
}

// wasRemovedByOperator reports whether a member that has learned of its removal is to stay out.
func (m *member) wasRemovedByOperator() bool {
	m.listed.mu.Lock()
	defer m.listed.mu.Unlock()
	return m.listed.contact.ByOperator(m.cfg.listed.now())
}

// stayOut records that an operator has removed this voter, and returns the error with which it ends.
func (m *member) stayOut() error {
	if err := datadir.Mark(m.cfg.DataDir, datadir.RemovedName); err != nil {
		m.Log.Warn("the data directory does not record the removal, so the next start joins again; check that it is "+
			"writable and has space", "err", err)
	}
	return m.cfg.outError()
}

func (c *setup) outError() error {
	return &cli.Error{Code: daemon.ExitRemoved, Text: fmt.Sprintf(
		"%s was removed from the cluster by an operator, and stays out. "+
			"Take it off the list in %s. If it is to come back, move its data directory %s away, and start it again",
		c.Name, c.PeersFlag(), c.DataDir)}
}

// Prepare implements daemon.Extension.
func (m *member) Prepare(d daemon.Disk) (startOver bool, err error) {
	c := m.cfg
	if !c.isListed() {
		return false, nil
	}
	if datadir.Exists(c.DataDir, datadir.RemovedName) && d.Hard.Standing == raft.Removed && c.Omitted == "" {
		return false, c.outError()
	}
	empty := d.Hard == raft.HardState{} && len(d.Entries) == 0
	unplaced := empty && !d.Listed && len(d.Config.Members) == 0 // it has ended while it took its seat
	outgrown := d.Hard.Standing == raft.Pledged && len(d.Config.Members) == 1 && len(c.Peers) > 1
	if d.Identified && (unplaced || outgrown) {
		return true, nil
	}
	if empty && !d.Invited && len(d.Config.Learners) == 0 { // founders have no learners
		m.listed.hears.Store(hearsNothing)
	}
	if err := datadir.WriteAddress(c.DataDir, c.PeerAddr("")); err != nil {
		m.Log.Warn("the data directory does not record this voter's address; check that it is writable and "+
			"has space", "err", err)
	}
	if c.spent != "" && os.RemoveAll(c.spent) == nil {
		c.spent = ""
	}
	c.readFloors()
	return false, nil
}

// unclaim undoes Claim, once that cluster is dead.
func (m *member) unclaim() {
	_ = os.Remove(filepath.Join(m.cfg.DataDir, datadir.ClaimedName)) // there is rarely one
}
