package voter

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"veche/host"
	"veche/internal/daemon/cli/view"
	"veche/internal/daemon/server"
	"veche/internal/rules/founding/rejoin"
	"veche/internal/rules/founding/voterlist"
	"veche/internal/service"
	"veche/internal/service/api"
	"veche/internal/state/store"
	"veche/raft"
)

// Each listed voter works out what the lists ask for, since it is not ready while a change is due. The leader proposes
// that change. If the leader has no list or is of an earlier release, the others do.

// fixedKey has the ids of the members that have last run with --join or as servers. Most clusters lack it.
const fixedKey = ownPrefix + "fixed-voters"

// followList makes the voters follow the lists, until ctx ends. A list changes only when a process starts,
// so it asks no other node while all is settled.
func (n *node) followList(ctx context.Context) {
	m, log := n.m, planLog{m: n.m}
	for pause, settled := rejoinPause, false; ; pause = min(2*pause, duration(voterlist.ContactEvery)) {
		changed := m.Host.Changed()
		settled = settled && m.listed.plan.Load().Reason == voterlist.Agreed // unreadyNow also makes plans
		if m.Host.Brief().Leader != 0 && m.confirmContact(ctx) && !settled {
			if cluster, proposes := m.surveyCluster(ctx); cluster != nil {
				plan := cluster.Follow()
				m.notePlan(&plan)
				log.note(&plan, cluster)
				settled = isSettled(cluster)
				if proposes {
					log.failed(ctx, n.carryOut(ctx, cluster, &plan))
				}
				if plan.Due && plan.Reason != voterlist.Rival {
					pause = min(pause, changePause)
				}
			}
		}
		select {
		case <-time.After(pause):
		case <-changed:
		case <-m.reconfigured:
			pause, settled = rejoinPause, false
		case <-ctx.Done():
			return
		}
	}
}

// notePlan stores a plan as the latest one.
//
// A plan has Strangers if this member's list names none of the cluster's voters. That can mean that a wrong address
// has merged two environments, so the member then warns and is not ready. But two harmless cases look the same, and
// in those notePlan removes the Strangers from the plan:
//
//   - It has been so for less than mergedAfter. A move to new machines may have skipped the list of both sets, and its
//     deploy must be able to go on.
//   - This member has been a voter since its start. So the cluster is its own, and its list is only out of date.
func (m *member) notePlan(p *voterlist.Plan) {
	m.listed.mu.Lock()
	defer m.listed.mu.Unlock()
	if len(p.Strangers) == 0 {
		m.listed.estranged = time.Time{}
	} else if m.listed.estranged.IsZero() {
		m.listed.estranged = time.Now()
	}
	if m.listed.hasVoted || time.Since(m.listed.estranged) < mergedAfter {
		p.Strangers = nil
	}
	m.listed.plan.Store(p)
}

// isSettled reports whether all members vote and answer, and all that is to be stored of them is.
func isSettled(c *voterlist.Cluster) bool {
	return slices.Equal(c.Fixed, c.NowFixed()) && !slices.ContainsFunc(c.Members, func(x voterlist.Member) bool {
		return !x.Votes || !slices.ContainsFunc(c.Nodes, func(n voterlist.Node) bool { return n.ID == x.ID && n.Led })
	})
}

// confirmContact reports whether the leader confirms a read, so that the store is up to date.
func (m *member) confirmContact(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, duration(voterlist.ContactEvery))
	defer cancel()
	began := m.cfg.listed.now()
	if m.Host.Read(ctx, func(host.StateMachine) {}) != nil {
		return false
	}
	s := m.Host.Status()
	for applied := s.Applied; s.Commit < applied; s = m.Host.Status() { // it may lack a removal that the read has seen
		if time.Sleep(statusPause); ctx.Err() != nil {
			return false
		}
	}
	_, member := s.Config.Member(m.Self)
	if member {
		m.listed.mu.Lock()
		defer m.listed.mu.Unlock()
		votes := slices.Contains(s.Config.Voters, m.Self)
		m.listed.contact.Confirmed(began, votes)
		m.listed.hasVoted = m.listed.hasVoted || votes
	}
	return member
}

// surveyCluster asks the members, and the nodes on this voter's list. It returns nil unless a leader answers whose
// configuration is committed. proposes reports whether this member is to propose the changes.
func (m *member) surveyCluster(ctx context.Context) (c *voterlist.Cluster, proposes bool) {
	own := m.ownNode()
	var addrs []string
	for _, x := range own.Members {
		if x.ID != m.Self {
			addrs = append(addrs, x.Addr)
		}
	}
	for _, p := range m.cfg.Peers {
		if p.Name != m.cfg.Name {
			addrs = append(addrs, p.Addr)
		}
	}
	slices.Sort(addrs)
	leads := func(n voterlist.Node) bool { return n.Leads && n.Cluster == own.Cluster }
	others := m.askNodes(ctx, slices.Compact(addrs), membersAskMax, func(nodes []voterlist.Node) bool {
		nodes = append([]voterlist.Node{own}, nodes...)
		at := slices.IndexFunc(nodes, leads)
		return at >= 0 && !slices.ContainsFunc(nodes[at].Members, func(x voterlist.Member) bool {
			heard := x.Silence != rejoin.Never && x.Silence < millis(view.PeerHeardMax)
			return heard && !slices.ContainsFunc(nodes, func(n voterlist.Node) bool { return n.ID == x.ID })
		})
	})
	nodes := append([]voterlist.Node{m.ownNode()}, others...)
	at := slices.IndexFunc(nodes, leads)
	if at < 0 || nodes[at].Changing || ctx.Err() != nil {
		return nil, false
	}
	return &voterlist.Cluster{
		ID: own.Cluster, Members: m.timeSilences(nodes[at].Members), Nodes: nodes,
		Fixed: m.storedFixed(), Listed: m.cfg.listedAddrs(), FounderID: server.FounderID,
	}, at == 0 || nodes[at].Kind != voterlist.Listed
}

// timeSilences replaces each Silence that is rejoin.Never by the time since this member first saw that value.
func (m *member) timeSilences(members []voterlist.Member) []voterlist.Member {
	m.listed.mu.Lock()
	defer m.listed.mu.Unlock()
	now, before := m.cfg.listed.now(), m.listed.unheard
	m.listed.unheard = map[raft.NodeID]voterlist.Millis{}
	for k := range members {
		if x := &members[k]; x.Silence == rejoin.Never {
			m.listed.unheard[x.ID] = cmp.Or(before[x.ID], now)
			x.Silence = now - m.listed.unheard[x.ID]
		}
	}
	return members
}

// carryOut stores which members are fixed, and proposes the change of a plan.
func (n *node) carryOut(ctx context.Context, cluster *voterlist.Cluster, plan *voterlist.Plan) error {
	ctx, cancel := context.WithTimeout(ctx, requestMax)
	defer cancel()
	var stored error
	if fixed := cluster.NowFixed(); !slices.Equal(fixed, cluster.Fixed) {
		stored = n.storeFixed(ctx, fixed)
	}
	if !plan.Changes() {
		return stored
	}
	var changes []server.MemberChange
	add := func(kind string, ids []raft.NodeID) {
		for _, id := range ids {
			changes = append(changes, server.MemberChange{Kind: kind, ID: api.ID(id)})
		}
	}
	add("promote", plan.Promote)
	add("demote", plan.Demote)
	add("remove", plan.Remove)
	if n.m.Host.Status().Level < raft.LevelJoint { // a voter has never told its level
		changes = changes[:1]
	}
	_, err := n.m.Server.Change(ctx, &server.ChangeRequest{Changes: changes, Again: true})
	return err
}

func (m *member) storedFixed() (ids []raft.NodeID) {
	m.Host.View(func(sm host.StateMachine) {
		res, _ := service.StoreOf(sm).Range(&store.Range{Key: []byte(fixedKey)}) // a read of the present does not fail
		for _, kv := range res.KVs {
			list, _ := kv.Value() // only a long one can be on disk, and that is no list
			for word := range strings.FieldsSeq(string(list)) {
				id, _ := strconv.ParseUint(word, 16, 64) // any other word is replaced
				ids = append(ids, raft.NodeID(max(id, 1)))
			}
		}
	})
	return ids
}

func (n *node) storeFixed(ctx context.Context, ids []raft.NodeID) error {
	put := &store.Put{Key: []byte(fixedKey)}
	for _, id := range ids {
		put.Value = fmt.Appendf(put.Value, "%x\n", uint64(id))
	}
	command := store.EncodePut(nil, put)
	if len(ids) == 0 {
		command = store.EncodeDeleteRange(nil, &store.DeleteRange{Key: put.Key})
	}
	res, err := n.Propose(ctx, command)
	if err != nil {
		return err
	}
	return res.Value.(*store.Result).Err
}

// unready returns why a deploy must not go on after this member, as far as it knows without asking, or "".
// While the voters change, the old ones still need a majority of their own.
func (m *member) unready() string {
	s, plan := m.Host.Status(), m.listed.plan.Load()
	c := &s.Config
	enters := len(c.Outgoing) > 0 && slices.Contains(c.Voters, s.Self) && !slices.Contains(c.Outgoing, s.Self)
	switch {
	case enters || s.Brief().Joining:
		return "the voter of this candidate is joining, and does not vote yet"
	case !m.cfg.isListed():
	case m.listed.raising.Load() && (plan == nil || !plan.Due):
		return "this cluster's tokens are about to be raised, since this voter knows a larger one"
	case len(c.Outgoing) > 0, plan != nil && plan.Due && s.ConfigIndex > s.Commit:
		return "the voters are changing"
	case plan == nil && !m.votersAreListed():
		return "this voter has not compared its list with those of the others yet"
	case plan != nil && plan.Due:
		return m.cfg.planText(plan)
	case plan != nil && len(plan.Strangers) > 0:
		return m.cfg.planText(plan)
	}
	return ""
}

// unreadyNow is unready, but first asks the others if a change may have become due since the latest survey.
func (m *member) unreadyNow(ctx context.Context) string {
	if why := m.unready(); !m.cfg.isListed() || m.listed.raising.Load() || m.Host.Brief().Joining {
		return why
	}
	select {
	case <-m.opened:
	case <-ctx.Done():
		return cmp.Or(m.unready(), "the cluster has not set its first token yet")
	}
	if p := m.listed.plan.Load(); p == nil && !m.votersAreListed() || p != nil && p.Reason != voterlist.Agreed {
		cluster, _ := m.surveyCluster(ctx)
		if cluster == nil {
			return cmp.Or(m.unready(), "the voters are changing, or their leader does not answer")
		}
		m.notePlan(new(cluster.Follow()))
	}
	return m.unready()
}

// votersAreListed reports whether the voters are just those on this member's list.
func (m *member) votersAreListed() bool {
	config := m.Host.Status().Config
	var names []string
	for _, id := range config.Voters {
		x, _ := config.Member(id)
		names = append(names, x.Name)
	}
	slices.Sort(names)
	return slices.Equal(names, m.cfg.list())
}
