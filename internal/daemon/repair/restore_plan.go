package repair

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/config"
	"veche/internal/daemon/server"
	"veche/internal/rules/founding/restored"
	"veche/internal/sys/endpoint"
	"veche/raft"
)

// A restorePlan is the cluster that a restore begins, and this server's place in it.
//
// etcd's operators run one command on each machine. Each writes the data, and the servers agree on
// one cluster when they start: see package restored. Only a cluster of one is complete at once.
type restorePlan struct {
	self   raft.Member
	config raft.Configuration
	listed bool // the members were given
}

// alone reports whether this server is the only member.
func (p *restorePlan) alone() bool { return len(p.config.Members) == 1 }

// plan returns the plan for a backup of a cluster with some members.
func (r *Restoration) plan(old []server.MemberReport) (*restorePlan, error) {
	p := &restorePlan{listed: r.KeepMembers || r.Cluster != ""}
	members, err := r.members(old)
	if err != nil {
		return nil, err
	}
	for _, m := range members {
		if m.Promote {
			p.config.Voters = append(p.config.Voters, m.ID)
		} else {
			p.config.Learners = append(p.config.Learners, m.ID)
		}
		m.Promote = false
		if p.config.Members = append(p.config.Members, m); m.Name == r.Name {
			p.self = m
		}
	}
	if p.self.ID == 0 {
		return nil, cli.Usagef("--name is %s, which is not one of the members %s", r.Name, memberNames(members))
	}
	if r.PeerURLs != "" && p.listed {
		if own, err := r.ownAddr(); err != nil || !endpoint.Overlap(own, p.self.PeerAddr) {
			return nil, cmp.Or(err, cli.Usagef("--initial-advertise-peer-urls is %s, but the other members would dial %s at %s; make them equal", r.PeerURLs, r.Name, p.self.PeerAddr))
		}
	}
	return p, p.config.Check()
}

// members returns the members of the new cluster in order of ids. Those that are to vote have Promote set.
func (r *Restoration) members(old []server.MemberReport) ([]raft.Member, error) {
	list := r.Cluster
	switch {
	case r.KeepMembers && list != "":
		return nil, cli.Usagef("--keep-members and --initial-cluster both name the members; give one of them")
	case r.KeepMembers:
		if list = memberList(old); list == "" {
			return nil, cli.Usagef("%s names no members; give them with --initial-cluster instead of --keep-members", r.File)
		}
	case list == "":
		self := raft.Member{ID: server.FounderID(r.Name), Name: r.Name, Promote: true}
		if k := slices.IndexFunc(old, func(m server.MemberReport) bool { return m.Name == r.Name }); k >= 0 {
			self.PeerAddr, self.ClientAddr = old[k].Peer, old[k].Client // until it tells others
		}
		var err error
		if r.PeerURLs != "" {
			self.PeerAddr, err = r.ownAddr()
		}
		return []raft.Member{self}, err
	}
	peers, err := config.ParseRestoredPeers(list)
	switch {
	case err != nil && r.KeepMembers:
		return nil, cli.Usagef("the list of members in %s cannot be used: %v; give the members with --initial-cluster", r.File, err)
	case err != nil:
		return nil, cli.Usagef("--initial-cluster cannot be used: %v", err)
	}
	members := config.Founders(peers).Members
	for k := range members {
		members[k].Promote = !r.KeepMembers || !slices.ContainsFunc(old, func(m server.MemberReport) bool { return m.Name == members[k].Name && m.Learner })
	}
	return members, nil
}

// ownAddr returns the address of PeerURLs.
func (r *Restoration) ownAddr() (string, error) {
	peers, err := config.ParseRestoredPeers(r.Name + "=" + r.PeerURLs)
	if err != nil {
		return "", cli.Usagef("--initial-advertise-peer-urls: %v", err)
	}
	return peers[0].Addr, nil
}

// memberList returns the members that have a name, in the form of --initial-cluster.
func memberList(members []server.MemberReport) string {
	var list []string
	for _, m := range members {
		if m.Name != "" {
			list = append(list, m.Name+"="+m.Peer)
		}
	}
	return strings.Join(list, ",")
}

func memberNames(members []raft.Member) string {
	var names []string
	for _, m := range members {
		names = append(names, m.Name)
	}
	slices.Sort(names)
	return strings.Join(names, ", ")
}

// advice says what was done, and what to do next.
func (p *restorePlan) advice(dir string, from *source) string {
	name, all := p.self.Name, memberNames(p.config.Members)
	switch {
	case from.tree && p.alone():
		return fmt.Sprintf("%s is a cluster of one now, with ZooKeeper's data in %s\n%sStart the server: veche serve --name %s --data-dir %s, with --listen-zookeeper. Other members can join it.\n",
			name, dir, from.text, name, cli.Word(dir))
	case from.tree:
		which, wait := "the same directory", ""
		if from.myID != "" {
			which = "the directory of a different member of ZooKeeper"
		}
		if from.myID == restored.UnknownID {
			wait = "Without the file myid, " + name + " counts only once all voters run.\n"
		}
		return fmt.Sprintf("%s has ZooKeeper's data in %s\n%sRun this command on each of %s, each time with %s, and start them with --listen-zookeeper.\n"+
			"They serve once %d of the %d voters run, with the newest data among those.\n%s",
			name, dir, from.text, all, which, len(p.config.Voters)/2+1, len(p.config.Voters), wait)
	case !p.alone():
		return fmt.Sprintf("%s has the backup in %s\n%sRun this command on each of %s, and start them with the command lines that they had.\nThey serve once %d of the %d voters run, with the newest file among those.\n",
			name, dir, from.text, all, len(p.config.Voters)/2+1, len(p.config.Voters))
	}
	text := fmt.Sprintf("%s is a cluster of one now, with the backup in %s\n%sStart the server: veche serve --name %s --data-dir %s, with the addresses and keys that it had.\n",
		name, dir, from.text, name, cli.Word(dir))
	if p.listed {
		return text
	}
	return text + othersJoin(cmp.Or(p.self.ClientAddr, "ITS-CLIENT-ADDRESS")) +
		"Do not restore the backup on them: each would be a cluster of its own. To restore on each machine, use --keep-members or --initial-cluster.\n"
}
