package voter

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/cli/view"
	"veche/internal/rules/founding/voterlist"
)

// planText returns which change is due, or what this voter's list waits for. It is "" if the voters agree with it.
func (c *setup) planText(p *voterlist.Plan) string {
	names := namesText(p.Names)
	waits := fmt.Sprintf("the list %s is not in effect; it waits for ", strings.Join(c.list(), ", "))
	if len(p.Strangers) > 0 {
		return fmt.Sprintf("this node belongs to the cluster of %s, but the list in %s has the address of none of those "+
			"voters. If this node has left the list, stop it, or give it the present one. If this is a move, deploy a list of "+
			"both sets to all of them. If they are another environment, a wrong address has merged the two. Then stop all "+
			"nodes of this environment, move their data directories away, and start them 15 s later",
			namesText(p.Strangers), c.PeersFlag()) // the cluster drops them meanwhile
	}
	switch p.Reason {
	case voterlist.Absent:
		var addrs []string
		for _, peer := range c.Peers {
			if slices.Contains(p.Names, peer.Name) {
				addrs = append(addrs, peer.Addr)
			}
		}
		return waits + names + " to run and join, at " + strings.Join(addrs, ", ")
	case voterlist.OtherList:
		return waits + names + " to get that list in " + c.PeersFlag()
	case voterlist.TooFewVoters:
		text := waits + "half of the present voters; deploy that list in " + c.PeersFlag() + " to " + names + " too"
		if p.InTurn {
			return text + ", or stop them one at a time, and wait after each until all nodes are ready"
		}
		return text + ", before you stop them"
	case voterlist.JustSilent:
		return fmt.Sprintf("the voters are about to change, after %v without an answer from %s",
			duration(voterlist.SilentAfter), names)
	case voterlist.Rival:
		return fmt.Sprintf("the list in %s names %s, but a second cluster runs there, which has masters of its own. "+
			"If that is another environment, correct the list, and restart this node. Otherwise stop the nodes of one cluster, "+
			"move their data directories away, and start them again", c.PeersFlag(), names)
	case voterlist.Deployed:
		if behind := namesText(p.Behind); behind != "" {
			return "the voters are changing to " + names + ", which waits for " + behind + " to catch up"
		}
		return "the voters are changing to " + names + ", since all of them run with that list"
	case voterlist.Replaces:
		return cli.Printable(p.Names[0] + " is replacing " + p.Names[1] + ", which is silent")
	case voterlist.Dropped:
		return "the cluster is dropping the silent members without a vote: " + names
	}
	return ""
}

// fixedText returns what to do if the list lacks voters on whose votes it does not decide, and otherwise "".
func (c *setup) fixedText(cluster *voterlist.Cluster) string {
	var missing, all []string
	for _, p := range c.Config.Peers {
		all = append(all, p.Name+"="+p.Addr)
	}
	for _, x := range cluster.Members {
		if x.Votes && slices.Contains(cluster.NowFixed(), x.ID) && !slices.Contains(c.list(), x.Name) {
			missing, all = append(missing, x.Name), append(all, x.Name+"="+x.Addr)
		}
	}
	if len(missing) == 0 {
		return ""
	}
	slices.Sort(missing)
	slices.Sort(all)
	text := fmt.Sprintf("%s leaves out further voters: %s. They run without a list, so they keep their votes until "+
		"veche member remove. If all listed voters lose their data directories, they can bootstrap a second cluster. "+
		"Give every voter the whole list", c.PeersFlag(), strings.Join(missing, ", "))
	if c.VoterCommand != nil && c.ListSetting == "" {
		text += ", and start this one with: " + c.VoterCommand(cli.FlagText("peers", strings.Join(all, ",")))
	}
	return text
}

// Warnings adds that of fixedText to those of any server.
func (n *node) Warnings() []string {
	fixed, _ := n.m.listed.warning.Load().(string)
	return n.WarningsWith(fixed)
}

// A planLog logs each plan once, and warns of one that outlasts a deploy.
type planLog struct {
	m       *member
	told    string
	warnAt  time.Time // zero once it has warned
	failure string
}

func (l *planLog) note(p *voterlist.Plan, cluster *voterlist.Cluster) {
	m := l.m
	if text := m.cfg.fixedText(cluster); m.listed.warning.Swap(text) != text && text != "" {
		m.Log.Warn(text)
	}
	level := slog.LevelInfo
	if p.Reason == voterlist.Rival || p.Reason == voterlist.TooFewVoters && !p.InTurn || len(p.Strangers) > 0 {
		level = slog.LevelWarn
	}
	switch text := m.cfg.planText(p); {
	case text != l.told && text == "":
		l.told, l.warnAt, l.failure = "", time.Time{}, ""
		m.Log.Info("the voters agree with "+m.cfg.PeersFlag(), "list", strings.Join(m.cfg.list(), ","))
	case text != l.told:
		l.told, l.warnAt = text, time.Now().Add(planWarnAfter)
		m.Log.Log(context.Background(), level, text)
	case !l.warnAt.IsZero() && time.Now().After(l.warnAt):
		l.warnAt = time.Time{}
		m.Log.Warn(text, "for", planWarnAfter)
	}
}

// failed logs why a proposal has failed. The leader refuses one until the new voters have answered for a while.
func (l *planLog) failed(ctx context.Context, err error) {
	if err != nil && ctx.Err() == nil && err.Error() != l.failure {
		l.failure = err.Error()
		l.m.Log.Info("the cluster has not accepted the change of its members yet", "err", view.ChangeText(err))
	}
}
