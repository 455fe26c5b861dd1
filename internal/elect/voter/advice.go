package voter

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/datadir"
	"veche/internal/rules/founding/voterlist"
)

// This file has the advice of a listed voter that can join or found no cluster. The log, the status and the reason
// of ready all have the same text. Only recoveryText names veche recover, and it needs a voterlist.Outage.

// Obstacle returns what keeps a listed voter from a cluster, unless that is an ordinary outage or an absent founder.
func (m *member) Obstacle() string {
	text, _ := m.listed.obstacle.Load().(string)
	select {
	case <-m.Host.Done(): // it may still name its last leader
	default:
		if m.Host.Brief().Leader != 0 {
			return ""
		}
	}
	return text
}

// verdictText returns what a voter without a leader waits for, or "" if that passes by itself in a moment.
// outdated means that the voter knows that its directory has no place in the cluster.
func (c *setup) verdictText(v *voterlist.Verdict, outdated bool) string {
	names, list := namesText(v.Names), c.PeersFlag()
	switch v.Reason {
	case voterlist.Absent:
		return fmt.Sprintf("half of the voters have lost their directories. A new cluster is bootstrapped once "+
			"all in %s have met, and waits for %s", list, names)
	case voterlist.OtherList:
		return fmt.Sprintf("a cluster is bootstrapped once all in %[1]s run with the same list, and %[1]s "+
			"differs on %s",
			list, names)
	case voterlist.OtherToken:
		return fmt.Sprintf("this voter takes %s for another application, since its cluster token differs", names)
	case voterlist.Dialed:
		text := "this voter's directory is empty, and a cluster has dialed it, so it bootstraps no other. " +
			"It joins that cluster once that has a quorum"
		if c.Claimed() {
			text += ". If that cluster is gone for good, remove " + filepath.Join(c.DataDir, datadir.ClaimedName)
		}
		return text
	case voterlist.MayLive:
		return c.mayLiveText(v, outdated)
	case voterlist.HoldsKeys:
		return fmt.Sprintf("the cluster of %s has lost its quorum, and is not replaced, since its stored keys "+
			"would be lost. Start its voters with the directories that they had last%s. To give the keys up "+
			"instead, %s. Only directories that outlast deploys prevent this", names, c.lostText(v.Outage),
			c.moveText(v.Names))
	case voterlist.OtherCluster:
		return fmt.Sprintf("this voter's directory has stored keys, and another cluster runs on %[1]s. If that is another "+
			"environment, correct the list in %[2]s. Otherwise only the keys of one of the two can stay. If this directory "+
			"is the right one, go on: restart %[1]s with the directories that belong to it, and do not wait until this voter "+
			"is ready. If theirs are the right ones, restart this voter with the directory that belongs to them, or %[3]s",
			names, list, c.moveText([]string{c.Name}))
	case voterlist.WaitingOut:
		return "half of the voters have lost their directories; a new cluster is bootstrapped once the longest TTL " +
			"has passed"
	case voterlist.NoNameShared:
		return fmt.Sprintf("the list in %s names neither this node nor a member of its cluster, so the node does not "+
			"vote, and joins no other cluster. Correct the list, and restart the node; a move needs a list of both sets "+
			"first. If the node is to join the listed nodes without its keys, stop it, move %s away, and start it with a "+
			"list that names it",
			list, c.dirText())
	case voterlist.Renamed:
		return fmt.Sprintf("the list in %s leads to %s, but has no name of that cluster, so this voter does not join "+
			"it. To rename all nodes, go on with the deploy, and do not wait until this voter is ready; the new cluster has "+
			"no stored keys. To keep the keys, rename one node in each deploy. If an address is wrong, correct the list",
			list, names)
	case voterlist.NoLists:
		return fmt.Sprintf("%s names %s, but no voter of that cluster runs with a list, so this one does not add itself. "+
			"Correct the list, or give one of its voters the same", list, names)
	}
	return ""
}

// mayLiveText is verdictText beside a cluster that may live. It is "" in an ordinary outage, which the host logs.
func (c *setup) mayLiveText(v *voterlist.Verdict, outdated bool) string {
	o := v.Outage
	switch {
	case !outdated && (o == nil || !o.Stuck):
		return ""
	case v.Led:
		return fmt.Sprintf("this voter's directory is empty or outdated, and it cannot join the leader that %s can see. "+
			"Check that the list in %s has the addresses of that cluster's voters, and stop any earlier voter of this "+
			"name that still runs", namesText(v.Names), c.PeersFlag())
	case o == nil:
		return fmt.Sprintf("this voter's directory is empty or outdated, and the cluster of %s has no leader to take it "+
			"in yet. If that lasts, check that its voters reach each other", namesText(v.Names))
	case o.Moved:
		return c.movedText(o)
	case o.Unlisted && !outdated:
		return fmt.Sprintf("the cluster has no quorum without %[1]s. A voter that the list in %[2]s omits keeps "+
			"its vote until the new list is in effect. Start %[1]s again with the new list, and wait until veche "+
			"status says that no quorum needs them%[3]s", namesText(o.Missing), c.PeersFlag(), c.lostText(o))
	case !outdated:
		return fmt.Sprintf("the cluster has no quorum without %s. Start those voters with the directories that they "+
			"had last%s", namesText(o.Missing), c.lostText(o))
	}
	return fmt.Sprintf("this voter's directory is empty or outdated, and the cluster of %s has no quorum to "+
		"take it in. Start %s with the directories that they had last%s", namesText(o.Survivors),
		namesText(o.Missing), c.lostText(o))
}

// movedText is mayLiveText if host names may have moved.
func (c *setup) movedText(o *voterlist.Outage) string {
	text := fmt.Sprintf("half of the voters or more answer at their host names without their directories. A name may have "+
		"moved while its old voter is only cut off, so no new cluster is bootstrapped. Start %s with the directories "+
		"that they had last", namesText(o.Missing))
	if o.Keys {
		return text + c.lostText(o) + ". To give the stored keys up instead, " + c.moveText(o.Survivors)
	}
	return text + ". " + makeSureText(o) + ". Then " + c.moveText(o.Survivors)
}

// unreachedText is the advice to a voter that reaches its leader, but is not reached by that.
func (c *setup) unreachedText(leader *voterlist.Node) string {
	return fmt.Sprintf("the leader %s answers this voter, but does not reach it at %s. Check that this entry in %s is an "+
		"address of this machine, and that its port is open", cli.Printable(leader.Name), c.PeerAddr(""), c.PeersFlag())
}

// lostText returns the sentences that follow the advice to start the missing voters, or "" without an Outage.
func (c *setup) lostText(o *voterlist.Outage) string {
	if o == nil {
		return ""
	}
	return ". " + makeSureText(o) + ". Then " + c.recoveryText(o.Best)
}

// makeSureText returns the step that precedes any new cluster.
func makeSureText(o *voterlist.Outage) string {
	return "If that is impossible, first make sure that each missing voter (" + namesText(o.Missing) +
		") is stopped for good, and not only cut off"
}

// recoveryText returns the steps that make one survivor a new cluster.
func (c *setup) recoveryText(best *voterlist.Node) string {
	name, command, list := cli.Printable(best.Name), "veche recover --yes there with its --data-dir", ""
	if best.Name == c.Name && best.Addr == c.PeerAddr("") {
		command = "veche recover --data-dir " + c.dirText() + " --yes"
	}
	if best.Kind != voterlist.Fixed && best.Omitted() {
		list = " with a list that names it"
	}
	return fmt.Sprintf("stop %s, run %s, and start it again%s. Recover no other voter", name, command, list)
}

// moveText returns the steps by which some nodes give their directories up.
func (c *setup) moveText(names []string) string {
	switch {
	case slices.Equal(names, []string{c.Name}):
		return fmt.Sprintf("stop %s, move %s away, and start it again", c.Name, c.dirText())
	case len(names) == 1:
		return fmt.Sprintf("stop %s, move its data directory away, and start it again", namesText(names))
	}
	return fmt.Sprintf("stop %s, move their data directories away, and start them again", namesText(names))
}

// dirText returns the data directory as a word for a shell, whose working directory may be another one.
func (c *setup) dirText() string {
	if dir, err := filepath.Abs(c.DataDir); err == nil {
		return cli.Word(dir)
	}
	return cli.Word(c.DataDir)
}

func namesText(names []string) string { return cli.Printable(strings.Join(names, ", ")) }
