package explore

import "veche/raft"

// Scope is one bounded world. Servers are numbered from 1.
type Scope struct {
	Name  string
	About string // one sentence

	Voters   int
	Learners int   // numbered after the voters
	Alike    []int // servers that are interchangeable at the start

	// Start leads to the state where the search begins; see guide.go for the commands. If
	// it is empty, all servers have just started.
	Start []string

	Budget Budget

	PreVote    bool // pre-votes are steps; otherwise a campaign wins them
	Sticky     bool // a voter may refuse because it hears its leader
	Disk       bool // confirmations of writes are steps, and crashes fall between them
	Heartbeats bool // heartbeats are delivered; otherwise all are lost
	Stale      bool // requests of terms older than that on the receiver's disk are delivered
	Apart      bool // after Start, all messages between servers 1 and 2 are lost
	OneEntry   bool // an AppendEntries carries one entry

	// Unloads keeps only the last entry in memory, as far as the core allows. The disk returns the others at once.
	// With LosesLog it does not if a snapshot can replace them.
	Unloads, LosesLog bool

	// Leases makes voters promise, so that leaders have leases. Time stands still: a server
	// campaigns only if it waits for a moment at most, so only a death ends a promise.
	Leases bool

	// Timing lets heartbeats carry a long timeout or none, and servers restart with other
	// settings; see timing.go.
	Timing bool

	Channel int             // most messages on their way from one server to another; the oldest is lost
	Changes [][]raft.Change // the possible changes of InputChange

	// Founding runs no cores: three servers found a cluster, and LostDisks disks are lost;
	// see founding.go.
	Founding  bool
	LostDisks uint8

	sameNames    bool                                        // no list of founders becomes shorter
	next         func(*raft.Founding) (raft.ClusterID, bool) // of a founding; raft.Founding.Next if nil
	forgetsVotes bool                                        // a planted fault: a crash loses the vote
	bothOrders   bool                                        // steps that commute are taken in both orders, and none is left out
}

// Budget is how often each kind of event may happen, at all servers together.
type Budget struct {
	Campaigns, Proposals, Crashes, Repeats, Beats, Snapshots, Changes, Reads, Transfers, Downs uint8
}

// budget is a Budget packed in nibbles, in the order of spend.
type budget uint64

type spend uint8

const (
	spendCampaign spend = iota
	spendProposal
	spendCrash
	spendRepeat
	spendBeat
	spendSnapshot
	spendChange
	spendRead
	spendTransfer
	spendDown
)

func (b Budget) pack() budget {
	var p budget
	for k, n := range []uint8{b.Campaigns, b.Proposals, b.Crashes, b.Repeats, b.Beats, b.Snapshots, b.Changes, b.Reads, b.Transfers, b.Downs} {
		p |= budget(min(n, budgetMax)) << (4 * k)
	}
	return p
}

func (b budget) left(s spend) int     { return int(b >> (4 * s) & budgetMax) }
func (b budget) spent(s spend) budget { return b - 1<<(4*s) }
func (w *world) used(b budget, s spend) int {
	return w.budget.left(s) - b.left(s)
}

// Scopes returns all scopes. Most budgets can be explored completely in a few minutes; those of
// reads and reads-two are explored up to a depth. Each call returns new values.
func Scopes() []Scope {
	replace := [][]raft.Change{{{Kind: raft.ChangeRemove, Member: raft.Member{ID: 3}}, {Kind: raft.ChangePromote, Member: raft.Member{ID: 4}, Force: true}}}
	leads := []string{"elect 1 by 2 3", "settle"}
	heard := []string{"elect 1 by 2 3", "settle", "beat 1", "settle"} // so followers can confirm their own reads
	lags := []string{"elect 1 by 2", "append 1 to 2", "propose 1", "append 1 to 2", "forget"}
	all, others := []int{1, 2, 3}, []int{2, 3}
	return []Scope{
		{Name: "founding", About: "a cluster is founded, with two lost disks, any restarts, late answers, and lists that become shorter",
			Founding: true, LostDisks: 2},
		{Name: "election", About: "campaigns, and a crash between any two writes, from the first start",
			Voters: 3, Alike: all, Channel: 2, Stale: true, Disk: true,
			Budget: Budget{Campaigns: 2, Crashes: 1}},
		{Name: "election-three", About: "three campaigns from the first start, writes confirmed at any time",
			Voters: 3, Alike: all, Channel: 2, Stale: true, Disk: true,
			Budget: Budget{Campaigns: 3}},
		{Name: "prevote", About: "pre-votes, voters that hear their leader, and a crash",
			Voters: 3, Alike: all, Channel: 2, PreVote: true, Sticky: true, Stale: true,
			Budget: Budget{Campaigns: 2, Crashes: 1}},
		{Name: "prevote-three", About: "three campaigns with pre-votes",
			Voters: 3, Alike: all, Channel: 2, PreVote: true, Sticky: true, Stale: true,
			Budget: Budget{Campaigns: 3}},
		{Name: "figure8", About: "old terms' entries, from the first start through four terms",
			Voters: 3, Alike: all, Channel: 2, OneEntry: true,
			Budget: Budget{Campaigns: 4}},
		{Name: "figure8-guided", About: "Figure 8 from its two leaders on, with a crash",
			Voters: 3, Channel: 2, OneEntry: true,
			Start:  []string{"elect 1 by 3", "forget", "campaign 2", "forget", "elect 2 by 3", "forget"},
			Budget: Budget{Campaigns: 3, Crashes: 1}},
		{Name: "disk", About: "two crashes between any two writes, with a proposal and a new leader",
			Voters: 3, Alike: others, Channel: 2, Disk: true, Start: leads,
			Budget: Budget{Campaigns: 1, Proposals: 1, Crashes: 2}},
		{Name: "heartbeats", About: "commit indexes by heartbeats, late and repeated, to logs that differ",
			Voters: 3, Channel: 2, Heartbeats: true,
			Start:  []string{"elect 1 by 3", "forget", "campaign 2", "forget", "elect 2 by 3", "forget"},
			Budget: Budget{Campaigns: 1, Beats: 1, Repeats: 1}},
		{Name: "reads", About: "a read and repeated heartbeats, while another leader writes",
			Voters: 3, Channel: 2, Heartbeats: true, Start: heard,
			Budget: Budget{Campaigns: 1, Proposals: 1, Reads: 1, Repeats: 1}},
		{Name: "reads-two", About: "two reads, while another leader writes",
			Voters: 3, Channel: 2, Heartbeats: true, Start: heard,
			Budget: Budget{Campaigns: 1, Proposals: 1, Reads: 2}},
		{Name: "reads-apart", About: "two reads, while a server that cannot reach the leader campaigns and writes",
			Voters: 3, Channel: 1, Heartbeats: true, Apart: true, Start: heard,
			Budget: Budget{Campaigns: 1, Proposals: 1, Reads: 2}},
		{Name: "reads-restart", About: "a read and a restart, while another leader writes",
			Voters: 3, Channel: 2, Heartbeats: true, Start: append(heard, "elect 2 by 3", "append 2 to 3", "forget"),
			Budget: Budget{Proposals: 1, Reads: 1, Crashes: 1, Beats: 1}},
		{Name: "reads-new", About: "a read at a new leader that has not learned the last commit",
			Voters: 3, Channel: 2, Heartbeats: true, Apart: true, Start: append(heard, "propose 1", "store 1 at 2", "forget"),
			Budget: Budget{Campaigns: 1, Reads: 1}},
		{Name: "reads-joint", About: "a read, while a deposed leader and server 4 are a majority of the new voters alone",
			Voters: 3, Learners: 1, Channel: 2, Heartbeats: true, Changes: replace,
			Start:  append(heard, "change 1", "append 1 to 4", "forget", "elect 2 by 3", "append 2 to 3", "forget"),
			Budget: Budget{Proposals: 1, Reads: 1}},
		{Name: "leases", About: "connections close and processes die, while the leader has a lease and server 3 asks for votes",
			Voters: 3, Channel: 2, Heartbeats: true, Leases: true,
			Start:  []string{"crash 1", "crash 3", "crash 3", "elect 1 by 2 3", "settle", "beat 1", "settle", "campaign 3"},
			Budget: Budget{Campaigns: 1, Crashes: 2, Downs: 3}},
		{Name: "promises", About: "the timeout grows and shrinks, and a server restarts with other settings between any two writes",
			Voters: 2, Channel: 2, Heartbeats: true, Disk: true, Timing: true, Start: []string{"elect 1 by 2", "settle"},
			Budget: Budget{Campaigns: 1, Crashes: 1, Beats: 1, Repeats: 2}},
		{Name: "transfer", About: "leadership is handed over, while a proposal and campaigns happen",
			Voters: 3, Alike: others, Channel: 2, Start: leads,
			Budget: Budget{Campaigns: 2, Proposals: 1, Transfers: 1}},
		{Name: "snapshot", About: "a snapshot and a cut in place, an install, another snapshot, and a restart",
			Voters: 3, Channel: 2,
			Start:  []string{"elect 1 by 2", "propose 1", "append 1 to 2", "snapshot 1", "forget"},
			Budget: Budget{Campaigns: 2, Crashes: 1, Snapshots: 1, Beats: 1}},
		{Name: "unloaded", About: "one entry in memory, and a new leader for a server that lags",
			Voters: 3, Channel: 2, OneEntry: true, Unloads: true, Start: lags,
			Budget: Budget{Campaigns: 2, Proposals: 1, Crashes: 1}},
		{Name: "unloaded-lost", About: "the same, where a snapshot replaces the entries on disk",
			Voters: 3, Channel: 2, Unloads: true, LosesLog: true, Start: append(lags, "snapshot 2"),
			Budget: Budget{Campaigns: 2, Snapshots: 1, Crashes: 1}},
		{Name: "joint", About: "server 4 replaces server 3 by joint consensus, and a server restarts",
			Voters: 3, Learners: 1, Channel: 2, Start: leads, Changes: replace,
			Budget: Budget{Campaigns: 1, Changes: 1, Crashes: 1}},
		{Name: "joint-guided", About: "the joint configuration was just appended, at the leader alone, which fails",
			Voters: 3, Learners: 1, Channel: 2, Start: []string{"elect 1 by 2 3", "settle", "change 1", "forget"}, Changes: replace,
			Budget: Budget{Campaigns: 3}},
		{Name: "joint-restart", About: "the same, with a restart",
			Voters: 3, Learners: 1, Channel: 2, Start: []string{"elect 1 by 2 3", "settle", "change 1", "forget"}, Changes: replace,
			Budget: Budget{Campaigns: 2, Crashes: 1}},
	}
}

// Find returns the scope of that name.
func Find(name string) (Scope, bool) {
	for _, s := range Scopes() {
		if s.Name == name {
			return s, true
		}
	}
	return Scope{}, false
}
