package daemon

import (
	"cmp"
	"context"
	"fmt"

	"veche/internal/consensus/survivor"
	"veche/internal/daemon/cli"
	"veche/internal/daemon/repair"
	"veche/internal/rules/founding/successor"
	"veche/raft"
)

// checkImported refuses the first start of data from etcd or ZooKeeper if the command line names other
// servers, and the restore named none. Each may have been restored alone, and would take writes alone.
func (c *Setup) checkImported(ctx context.Context, disk *raft.Restored) error {
	unstarted := disk.Hard.Term == repair.ImportBase.Term || disk.Hard.Term == successor.SuccessorTerm // the first start holds an election
	if disk.Snapshot.Index != repair.ImportBase.Index || !unstarted {
		return nil
	}
	if err := c.discover(ctx); err != nil {
		return err
	}
	for _, p := range c.Peers {
		if !c.isListedAs(p) {
			return cli.Usagef("the data directory %s was restored as a cluster of one, but %s also names %s. On each machine, run veche restore again, into an empty directory, "+
				"with that list as --initial-cluster. Or start this server without the others in the list, and let them join", c.DataDir, c.PeersFlag(), cmp.Or(p.Name, p.Addr))
		}
	}
	return nil
}

// waitingHint returns the function that says what to do while a first start waits for others.
// The restore of a98f0ad gave the data to one member, and made the others learners that wait for it.
func (m *Member) waitingHint(disk *raft.Restored) func(raft.Standing, string) string {
	config, _ := survivor.Configuration(disk)
	if disk.Hard != (raft.HardState{}) || len(config.Learners) == 0 { // founders have no learners
		return m.foundingHint
	}
	first, _ := config.Member(config.Voters[0])
	return func(raft.Standing, string) string {
		return fmt.Sprintf("this server waits for the restored data of %s, at %s: run the same veche restore there, and start it", first.Name, first.PeerAddr)
	}
}
