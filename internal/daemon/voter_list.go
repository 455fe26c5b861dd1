package daemon

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/config"
	"veche/raft"
)

// The list of a voter counts only while its data directory is empty. So a list that lacks voters
// does not remove them, and would found a second cluster beside them once the listed disks are lost.

// Warnings returns what an operator should correct, for the status of the member.
func (n *node) Warnings() []string {
	unadopted, _ := n.unadopted.Get()
	all := []string{n.m.missingFounders(), n.m.cfg.listWarning(n.Status().Config), unadopted}
	return append(slices.DeleteFunc(all, func(text string) bool { return text == "" }), n.m.guard.Warnings()...)
}

// watchList logs a warning whenever the list comes to differ from the cluster, until ctx ends.
func (m *member) watchList(ctx context.Context) {
	for logged := ""; ; {
		text := m.cfg.listWarning(m.host.Status().Config)
		switch text {
		case logged:
		case "":
			m.log.Info("--peers agrees with the cluster again")
		default:
			m.log.Warn(text)
		}
		logged = text
		select {
		case <-m.reconfigured:
		case <-ctx.Done():
			return
		}
	}
}

// listWarning returns what to do if the list differs from a configuration, and otherwise "".
func (c *setup) listWarning(cluster raft.Configuration) string {
	if !c.mode().ListedVoter() {
		return ""
	}
	var missing, all []string
	for _, m := range cluster.Members {
		entry := m.Name + "=" + m.PeerAddr
		if !slices.Contains(cluster.Voters, m.ID) || slices.Contains(all, entry) {
			continue
		}
		if all = append(all, entry); !slices.ContainsFunc(c.Peers, func(p config.Peer) bool { return p.Name == m.Name }) {
			missing = append(missing, m.Name)
		}
	}
	if len(missing) == 0 {
		return c.strangersWarning(cluster)
	}
	slices.Sort(missing)
	slices.Sort(all)
	names, safe := strings.Join(missing, ", "), cli.FlagText("peers", strings.Join(all, ","))
	if c.VoterCommand != nil {
		safe = c.VoterCommand(safe)
	}
	if len(c.Peers) == 1 {
		return fmt.Sprintf("--peers names only %s, but the cluster has further voters: %s. If %[1]s loses its data directory, "+
			"this command line can found a second cluster with a second master. Give every voter the whole list, and start this one with: %[3]s", c.Name, names, safe)
	}
	return fmt.Sprintf("--peers leaves out voters of the cluster: %s. They still count, so a master needs %d of %d voters. "+
		"Remove each one that is gone with veche member remove NAME --endpoints PEER-ADDRESS. "+
		"If they stay, give every voter the whole list, and start this one with: %s", names, len(cluster.Voters)/2+1, len(cluster.Voters), safe)
}

// strangersWarning returns what to do if the list names servers that are no members, and otherwise "".
func (c *setup) strangersWarning(cluster raft.Configuration) string {
	var strangers []string
	for _, p := range c.Peers {
		if !slices.ContainsFunc(cluster.Members, func(m raft.Member) bool { return m.Name == p.Name }) {
			strangers = append(strangers, p.Name)
		}
	}
	if len(strangers) == 0 || len(cluster.Members) == 0 {
		return ""
	}
	return fmt.Sprintf("--peers names servers that are not members of this cluster: %s. Start each one with an empty data directory and --join, or take it off the list. "+
		"If it was restored or recovered too, it is a second cluster with a second master", strings.Join(strangers, ", "))
}
