package daemon

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"veche/internal/cli"
	"veche/internal/endpoint"
	"veche/internal/refound"
	"veche/raft"
	"veche/server"
)

// A restorePlan is the cluster that a restore begins, and this server's place in it.
//
// etcd's operators run one command on each machine. Each must come to the same plan alone, and
// no mistake may give two sets of data one cluster id. So only one server gets the data: the
// voter whose name sorts first. It is the only voter of the new cluster. The others are learners
// with empty logs, which it admits, sends the data to, and promotes, as if they had joined.
type restorePlan struct {
	self, first raft.Member
	config      raft.Configuration
	listed      bool // the members were given
}

// waits reports whether this server receives the data from another one.
func (p *restorePlan) waits() bool { return p.self.ID != p.first.ID }

// plan returns the plan for a backup of a cluster with some members.
func (r *Restoration) plan(old []server.MemberReport) (*restorePlan, error) {
	p := &restorePlan{listed: r.KeepMembers || r.Cluster != ""}
	members, err := r.members(old)
	if err != nil {
		return nil, err
	}
	for _, m := range members {
		if m.Promote && (p.first.ID == 0 || m.Name < p.first.Name) {
			p.first = m
		}
	}
	p.first.Promote = false
	p.config.Voters = []raft.NodeID{p.first.ID}
	for _, m := range members {
		if m.ID == p.first.ID {
			m = p.first
		} else {
			p.config.Learners = append(p.config.Learners, m.ID)
		}
		if p.config.Members = append(p.config.Members, m); m.Name == r.Name {
			p.self = m
		}
	}
	if p.self.ID == 0 {
		return nil, cli.Usagef("--name is %s, which is none of the members %s", r.Name, memberNames(members))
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
	list, flag := r.Cluster, "--initial-cluster"
	switch {
	case r.KeepMembers && list != "":
		return nil, cli.Usagef("--keep-members and --initial-cluster both name the members; give one of them")
	case r.KeepMembers:
		if list, flag = memberList(old), "the list of members in "+r.File; list == "" {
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
	peers, err := parsePeers(list, false, true)
	if err != nil {
		return nil, cli.Usagef("%s cannot be used: %v; give the members with --initial-cluster", flag, err)
	}
	members := founders(peers).Members
	for k := range members {
		members[k].Promote = !r.KeepMembers || !slices.ContainsFunc(old, func(m server.MemberReport) bool { return m.Name == members[k].Name && m.Learner })
	}
	return members, nil
}

// ownAddr returns the address of PeerURLs.
func (r *Restoration) ownAddr() (string, error) {
	peers, err := parsePeers(r.Name+"="+r.PeerURLs, false, true)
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
	case p.waits():
		return fmt.Sprintf("%s is prepared in %s, and will receive the data from %s.\nRun this command on each of %s, above all on %s. Then start them with the command lines that they had.\n",
			name, dir, p.first.Name, all, p.first.Name)
	case len(p.config.Members) > 1:
		return fmt.Sprintf("%s has the backup in %s\n%sRun this command on each of %s. Then start them with the command lines that they had:\nthe others receive the data from %s, and then vote.\n",
			name, dir, from.text, all, name)
	}
	text := fmt.Sprintf("%s is a cluster of one now, with the backup in %s\n%sStart the server: veche serve --name %s --data-dir %s, with the addresses and keys that it had.\n",
		name, dir, from.text, name, cli.Word(dir))
	if p.listed {
		return text
	}
	return text + othersJoin(cmp.Or(p.self.ClientAddr, "ITS-CLIENT-ADDRESS")) +
		"Do not restore the backup on them: each would be a cluster of its own. To restore on each machine, use --keep-members or --initial-cluster.\n"
}

// waitingHint returns the function that says what to do while a first start waits for others.
func (c *Config) waitingHint(disk *raft.Restored) func(raft.Standing, string) string {
	config, _ := refound.Configuration(disk)
	if disk.Hard != (raft.HardState{}) || len(config.Learners) == 0 { // founders have no learners
		return c.foundingHint
	}
	first, _ := config.Member(config.Voters[0])
	return func(raft.Standing, string) string {
		return fmt.Sprintf("this server waits for the restored data of %s, at %s: run the same veche restore there, and start it", first.Name, first.PeerAddr)
	}
}
