package voter

import (
	"context"
	"slices"
	"time"

	"veche/internal/daemon/cli/view"
	"veche/internal/rules/founding/rejoin"
	"veche/internal/service/api"
	"veche/raft"
)

// letOthersIn keeps a voter that is to stop running while another one comes back; see rejoin.Leaver.
func (m *member) letOthersIn() {
	var rules rejoin.Leaver
	for began, logged := time.Now(), false; m.Host.Err() == nil; time.Sleep(rejoinPause) {
		others := m.otherVoters()
		if !rules.Waits(millis(time.Since(began)), others) {
			if logged && slices.ContainsFunc(others, func(o rejoin.Other) bool { return o.Returning }) {
				m.Log.Warn("this voter stops, although another one is still rejoining, so the cluster has no quorum " +
					"until this one starts again")
			}
			return
		}
		if !logged {
			logged = true
			m.Log.Info("this voter waits before it stops, since the cluster needs it until another one is back",
				"at_most", time.Duration(rejoin.ReturnMax)*time.Millisecond)
		}
	}
}

// otherVoters asks the other voters how they are. It returns nil unless this member votes.
func (m *member) otherVoters() (others []rejoin.Other) {
	config := m.Host.Status().Config
	if !slices.Contains(config.Voters, m.Self) {
		return nil
	}
	var voters []raft.Member
	var seeds []string
	for _, x := range config.Members {
		if x.ID != m.Self && slices.Contains(config.Voters, x.ID) {
			voters, seeds = append(voters, x), append(seeds, api.AtPeerPort(x.PeerAddr))
		}
	}
	if len(voters) < 2 {
		return nil // one of two can be replaced by no majority
	}
	answers := view.AskAll(context.WithoutCancel(m.Asking), seeds, leaveAskMax)
	silence := func(id raft.NodeID) rejoin.Millis {
		for _, a := range answers {
			if a.Report != nil && a.Report.Role == view.RoleLeader {
				return silenceIn(a.Report, api.ID(id))
			}
		}
		return rejoin.Millis(silenceOf(new(m.Host.Status()), id) / raft.Millisecond)
	}
	for k, x := range voters {
		r := answers[k].Report
		catchesUp := slices.ContainsFunc(config.Members, func(y raft.Member) bool { return y.Name == x.Name && y.ID != x.ID })
		present := r != nil && raft.NodeID(r.ID) == x.ID && r.Standing == admitted
		others = append(others, rejoin.Other{
			Present: present, Returning: !present && (r != nil || catchesUp),
			Mute: answers[k].Err == view.NoAnswer, Silence: silence(x.ID),
		})
	}
	return others
}
