package restored

import (
	"slices"

	"veche/internal/rules/founding/successor"
	"veche/raft"
)

// A Seat is a member and its data directory.
type Seat struct {
	ID   raft.NodeID
	Disk raft.Incarnation // 0 if the seat is vacant
}

// UnknownID is the MyID of data whose directory had none.
const UnknownID = "?"

// An Offer is what a restore has written into a data directory.
type Offer struct {
	Seat
	Boot raft.Boot // of the restore
	File File
	Base raft.Base // of the snapshot; its configuration lists the members, without disks
	Sum  string    // a hash of the snapshot's bytes
	Tree bool      `json:",omitzero"` // the data come from ZooKeeper, and the Index of File is their zxid
	// MyID names the member of ZooKeeper that had the data. It is empty unless another member may have more.
	MyID string `json:",omitzero"`

	Term  raft.Term      // the least to begin in
	Saved successor.Date // of data whose revision is to rise to the date; otherwise 0
	Bump  int64          // the least by which the revision is to rise
}

// SameMembers reports whether two restores were given the same members.
func (o *Offer) SameMembers(other *Offer) bool {
	a, b := &o.Base.Config, &other.Base.Config
	return slices.Equal(a.Voters, b.Voters) && slices.Equal(a.Learners, b.Learners)
}

// sameSnapshot reports whether one snapshot can stand for the other in a log.
func (o *Offer) sameSnapshot(other *Offer) bool {
	return o.Sum == other.Sum && o.Base.Index == other.Base.Index && o.Base.Term == other.Base.Term
}

// majority returns how many of the listed voters are a majority.
func (o *Offer) majority() int { return len(o.Base.Config.Voters)/2 + 1 }

// A Plan is the beginning of a restored cluster.
type Plan struct {
	Cluster raft.ClusterID
	Source  Offer // has the newest file
	// Holders and Receivers are the founders, which vote from the start. Holders have the snapshot of
	// Source. Receivers begin with an empty log, so they must be too few to elect one of themselves.
	Holders, Receivers []Seat

	Term  raft.Term
	Floor raft.Level
	Raise int64 // of the revision
}

// newest returns the offer that has all that the others have, or nil.
func newest(offers []*Offer) *Offer {
	for _, o := range offers {
		if !slices.ContainsFunc(offers, func(other *Offer) bool { return !other.File.Within(o.File) }) {
			return o
		}
	}
	return nil
}

// witnesses returns for how many old members the offers speak. A write that ZooKeeper has acknowledged is
// known only to a majority of its members, so the imports of one member count once. An import of an
// unknown member may repeat any other, so it counts only if no voter is left to wait for.
func witnesses(offers []*Offer) (n int) {
	for k, o := range offers {
		repeats := slices.ContainsFunc(offers[:k], func(earlier *Offer) bool { return earlier.MyID == o.MyID })
		if o.MyID == UnknownID {
			repeats = len(offers) < len(o.Base.Config.Voters)
		}
		if o.MyID == "" || !repeats {
			n++
		}
	}
	return n
}

// sourceOf returns the offer that a new plan begins with, or nil if there may be no such plan.
func sourceOf(offers []*Offer) *Offer {
	if o := newest(offers); o != nil && witnesses(offers) >= o.majority() {
		return o
	}
	return nil
}

// newPlan returns the plan for the offers of a majority, of which source is the newest. fresh is random.
//
// The revision rises to the date of the plan. That of the restore would not do: a member may have
// waited since before another cluster gave out tokens.
func newPlan(source *Offer, offers []*Offer, fresh raft.ClusterID, now successor.Date) *Plan {
	p := &Plan{Cluster: successor.Inherit(fresh, source.File.Origin), Source: *source}
	var saved successor.Date
	for _, o := range offers {
		p.Term, p.Floor = max(p.Term, o.Term), max(p.Floor, o.Base.Config.Floor)
		p.Raise, saved = max(p.Raise, o.Bump), max(saved, o.Saved)
		if o.sameSnapshot(source) {
			p.Holders = append(p.Holders, o.Seat)
		} else {
			p.Receivers = append(p.Receivers, o.Seat)
		}
	}
	p.Receivers = p.Receivers[:max(source.majority()-len(p.Holders), 0)]
	if saved != 0 {
		_, revisions := successor.Ahead(source.File.Revision, saved, now)
		p.Raise = max(p.Raise, revisions)
	}
	return p
}

// Founders returns the disks that vote from the start.
func (p *Plan) Founders() []Seat { return slices.Concat(p.Holders, p.Receivers) }

// Holds reports whether a member goes on with its own snapshot. Any other needs an empty log.
func (p *Plan) Holds(o *Offer) bool { return o.sameSnapshot(&p.Source) }

// Lacks reports whether a member's file may have writes that the cluster does not begin with.
func (p *Plan) Lacks(o *Offer) bool { return !o.File.Within(p.Source.File) }

// Write returns what makes a member's log one of the new cluster. It follows the snapshot if the
// member Holds, and otherwise begins an empty log.
func (p *Plan) Write(o *Offer) raft.Write {
	founders := p.Founders()
	w := raft.Write{HardChanged: true, Hard: raft.HardState{Term: p.Term, Cluster: p.Cluster, Standing: raft.Fresh}}
	if slices.Contains(founders, o.Seat) {
		w.Hard.Standing = raft.Admitted
	}
	config := p.Source.Base.Config.Clone()
	config.Floor = p.Floor
	for k := range config.Members {
		m := &config.Members[k]
		if at := slices.IndexFunc(founders, func(s Seat) bool { return s.ID == m.ID }); at >= 0 {
			m.Incarnation = founders[at].Disk
		}
	}
	if !p.Holds(o) {
		w.Cut = &raft.Base{Config: config}
		return w
	}
	first := raft.Entry{Index: p.Source.Base.Index + 1, Term: p.Term, Kind: raft.EntryConfig, Data: raft.AppendConfiguration(nil, &config)}
	w.Entries = append([]raft.Entry{first}, successor.Raising(p.Raise, first.Index, p.Term, p.Source.ID, p.Source.Boot)...)
	w.Commit = w.Entries[len(w.Entries)-1].Index // every leader needs the vote of a holder
	return w
}
