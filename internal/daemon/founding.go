package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"veche/host"
	"veche/internal/daemon/cli"
	"veche/internal/daemon/cli/view"
	"veche/internal/daemon/datadir"
	"veche/internal/daemon/server"
	"veche/internal/rules/founding"
	"veche/raft"
	"veche/wal"
)

// Mode returns the settings that bear on founding.
func (c *Setup) Mode() founding.Settings {
	s := founding.Settings{Found: c.Found, Join: c.Join != "", Existing: c.ClusterState == "existing", Listed: len(c.Peers)}
	switch {
	case c.Assigned != nil:
		s.Kind = founding.Seat
	case c.Embedded:
		s.Kind = founding.Voter
	case c.FoundsAlone:
		s.Kind = founding.Etcd
	}
	return s
}

// checkClaimed refuses a start on an empty directory before anything is written to it.
func (c *Setup) checkClaimed() error {
	if _, known, _ := wal.ReadIdentity(wal.OS(), c.DataDir); known {
		return nil
	}
	return c.refusal(founding.Decide(c.Mode(), founding.Disk{Claimed: c.Claimed()}).Reason, c.Name)
}

// decideFounding makes the decision with which the host starts.
func (c *Setup) decideFounding(o *Origin, disk *raft.Restored, self raft.Member, log *slog.Logger) error {
	d := founding.Read(disk, self, o.initial, o.cluster)
	d.Known, d.Claimed = o.known, c.Claimed()
	c.Decision = founding.Decide(c.Mode(), d)
	c.Found = c.Decision.Action == founding.FoundAlone
	switch c.Decision.Action {
	case founding.Resume, founding.MeetFounders:
		_ = os.Remove(filepath.Join(c.DataDir, datadir.ClaimedName)) // there is rarely one
	case founding.AwaitCluster: // the search logs why
	case founding.AwaitOperator:
		hint := ""
		if d.Stage == founding.Pledged {
			hint = c.ignoredListHint(disk.Cut.Config)
		}
		log.Warn(cmp.Or(hint, c.emptyAlone()))
	}
	return c.refusal(c.Decision.Reason, o.id.Name)
}

// refusal returns the error for a reason, or nil if there is none. owner is the name in the data directory.
func (c *Setup) refusal(why founding.Reason, owner string) error {
	claim := filepath.Join(c.DataDir, datadir.ClaimedName)
	switch why {
	case founding.Exists:
		return cli.Usagef("the data directory %s belongs to %s already; the cluster already exists, so start the server with: %s", c.DataDir, owner, c.againCommand())
	case founding.Sought:
		return cli.Failf("%v, so it bootstraps no other. %s. If that cluster is gone for good, remove %s",
			errSought, c.rejoinAdvice(), claim)
	case founding.Second:
		return cli.Failf("%v, and has ended for good. Move the data directory %s away. %s. If the other cluster is the one to give up, stop its members and remove %s",
			errSecond, c.DataDir, c.rejoinAdvice(), claim)
	}
	return nil
}

// MissingFounders returns a sentence about the founders that a first start waits for, or "".
func (m *Member) MissingFounders() string {
	missing := m.awaitedFounders()
	if why := m.extension.Obstacle(); why != "" || missing == "" {
		return why
	}
	return "the cluster is bootstrapped once all its first members have met, and waits for " + missing
}

// awaitedFounders returns their names and addresses. A listed voter goes by its search, which precedes Raft.
func (m *Member) awaitedFounders() string {
	s := m.Host.Status()
	var missing []string
	for _, x := range s.Config.Members {
		if s.Standing.Blank() && s.Leader == 0 && slices.Contains(s.Awaited, x.ID) && !m.extension.Answers(x.Name) {
			missing = append(missing, x.Name+" ("+x.PeerAddr+")")
		}
	}
	slices.Sort(missing)
	return strings.Join(missing, " and ")
}

// foundingHint returns what to do while a first start waits for the servers awaited.
func (c *Setup) foundingHint(standing raft.Standing, awaited string) string {
	if c.isListed() && standing != raft.Pledged {
		return fmt.Sprintf("the cluster is bootstrapped once all in %s have met, and there is no answer from %s. "+
			"Start each of them. If one runs, check its port, and that it has the same %s", c.PeersFlag(), awaited, c.KeysName())
	}
	if strings.Contains(awaited, ") and ") && !c.isListed() { // the advice below is for one missing founder
		return fmt.Sprintf("the cluster is bootstrapped once all of %[1]s have met, and %s have not answered: "+
			"start them. If they run, check that all have the same %[1]s, and had the same --cluster-token when "+
			"their data directories were made", c.PeersFlag(), awaited)
	}
	if standing == raft.Pledged {
		return fmt.Sprintf("the cluster is bootstrapped once %s has answered: start it, or if it runs, check that it "+
			"has the same %s. It may have heard from all founders already, so to leave it out, "+
			"first move away the data directories of the founders that remain; their logs are still empty", awaited, c.PeersFlag())
	}
	const sameToken = "If it runs, check that all had the same --cluster-token when their data directories were made"
	if len(c.Peers) <= 2 { // a shorter list could found a second cluster after it has grown
		return fmt.Sprintf("the cluster is bootstrapped once all of %s have met, and %s has not answered: "+
			"start it. %s", c.PeersFlag(), awaited, sameToken)
	}
	return fmt.Sprintf("the cluster is bootstrapped once all of %s have met, and %s has not answered: start it. "+
		"Only if it has no data, you may bootstrap an empty cluster without it: start all others without it in the "+
		"list, and let it --join later. %s", c.PeersFlag(), awaited, sameToken)
}

// ignoredListHint returns what to do if the list of founders differs from the one on the disk, and otherwise "".
func (c *Setup) ignoredListHint(recorded raft.Configuration) string {
	var was, now []string
	for _, m := range recorded.Members {
		was = append(was, m.Name)
	}
	for _, p := range c.Peers {
		now = append(now, p.Name)
	}
	slices.Sort(was)
	ignored := "the other list in " + c.PeersFlag()
	if slices.Sort(now); c.Join != "" && len(was) == 1 {
		ignored = "--join"
	} else if len(now) == 0 || slices.Equal(was, now) || slices.Contains(now, "") {
		return ""
	}
	return fmt.Sprintf("this server has recorded the founders %s, and ignores %s. If the cluster has never served, "+
		"stop this server, move its data directory %s away, and start it again; its log is still empty", strings.Join(was, ", "), ignored, c.DataDir)
}

var errRemoved = errors.New("this server was removed from the cluster")

// refused returns what to do with a server whose data directory the cluster does not take.
func (m *Member) refused(why error) error {
	s := m.Host.Status()
	m.discardNew()
	if errors.Is(why, host.ErrRemoved) {
		why = errRemoved
	}
	if m.cfg.Decision.Wary {
		m.Claim()
	}
	if m.cfg.Decision.Wary || m.cfg.AdvisesEtcdctl {
		return cli.Failf("%v. %s", why, m.cfg.rejoinAdvice())
	}
	at := m.otherClients(s.Config.Members)
	join := m.cfg.joinCommand(at)
	switch {
	case errors.Is(why, host.ErrNotMember):
		return cli.Failf("%v. Join it:\n  %s", why, join)
	case errors.Is(why, errRemoved):
		return &cli.Error{Code: ExitRemoved, Text: fmt.Sprintf("%s was removed from the cluster. Join it again:\n  %s", m.cfg.Name, join)}
	}
	return cli.Failf("%v. If that directory exists, start %s with it. %s", why, m.cfg.Name, m.cfg.replaceAdvice(at))
}

// withoutMajority is what to do if no member can be replaced.
const withoutMajority = "If the other voters are no quorum, start those that are down; if they are lost, or there is " +
	"only one, run veche recover on one that has its data"

// replaceAdvice returns how this server takes its old place with an empty disk. at are client addresses of others.
func (c *Setup) replaceAdvice(at string) string {
	return fmt.Sprintf("%s. Otherwise replace the member, and start it again with an empty data directory:\n  %s\n  %s", withoutMajority, c.replaceCommand(c.Name, at), c.joinCommand(at))
}

// lostAsSuccessor returns the error of a server with an empty log if the cluster has a member that has started
// at its address, or nil. Such a server has called itself by the id of a founder whom it had replaced.
func (m *Member) lostAsSuccessor() error {
	c := *m.cfg // seedFromPeers changes it
	ctx, cancel := context.WithTimeout(m.Asking, 2*joinAskMax)
	defer cancel()
	if c.Join != "" || c.seedFromPeers(ctx) != nil {
		return nil
	}
	answers := view.AskAll(ctx, c.Seeds, joinAskMax)
	newest := newestReport(answers)
	if newest == nil || !slices.ContainsFunc(newest.Members,
		func(x server.MemberReport) bool { return c.isOwn(x.Peer) && x.Started && raft.NodeID(x.ID) != m.Self }) {
		return nil
	}
	m.discardNew()
	why := fmt.Sprintf("%s has lost its data: it is a member of the cluster and has started before, but the data directory %s has no log", c.Name, c.DataDir)
	if !m.made {
		why += ". Move that directory away"
	}
	if c.AdvisesEtcdctl {
		return cli.Failf("%s. %s", why, c.etcdRejoin())
	}
	var others []raft.Member
	for _, x := range newest.Members {
		if !c.isOwn(x.Peer) {
			others = append(others, raft.Member{ClientAddr: x.Client})
		}
	}
	return cli.Failf("%s. If it has another data directory, start it with that. %s", why, m.cfg.replaceAdvice(m.otherClients(others)))
}

// discardNew removes the data directory of a refused server if this process has made it: nothing is in it.
func (m *Member) discardNew() {
	if !m.made && !m.cfg.Decision.Wary {
		return
	}
	if m.hadValues {
		m.Log.Warn("the data directory is kept, since its values are those of an earlier log, and may be the last copy; move it away", "dir", m.cfg.DataDir)
		return
	}
	if err := datadir.Empty(m.cfg.DataDir); err != nil {
		m.Log.Warn("the new data directory is of no use, and cannot be removed", "dir", m.cfg.DataDir, "err", err)
	}
}

// otherClients returns the client addresses of the other members, for a command.
func (m *Member) otherClients(members []raft.Member) string {
	var clients []string
	for _, x := range members {
		if x.ID != m.Self && x.ClientAddr != "" {
			clients = append(clients, x.ClientAddr)
		}
	}
	return cmp.Or(strings.Join(clients, ","), "CLIENT-ADDRESS")
}

// removedError is what a removed server says, at its end and at every start.
func removedError(name, dir string) error {
	text := fmt.Sprintf("%s was removed from the cluster and serves no more. If it is to come back, move its data directory %s away, and start it with --join, "+
		"or with what etcdctl member add prints, including the state existing. Keep that directory until you know that the cluster has all data", name, dir)
	if extras := datadir.Extras(dir); len(extras) > 0 {
		text += ". It also holds files that may be the only copy: " + cli.Printable(strings.Join(extras, ", "))
	}
	return &cli.Error{Code: ExitRemoved, Text: text}
}

// ExitRemoved is the exit code of veche serve if the server is no longer a member.
const ExitRemoved = 3
