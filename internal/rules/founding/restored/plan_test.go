package restored

import (
	"testing"

	"veche/internal/rules/founding/successor"
	"veche/internal/state/store"
	"veche/raft"
)

// restoredAt returns the offers of voters that were restored at the epoch, from files with some revisions.
func restoredAt(revisions ...store.Revision) (offers []*Offer) {
	var config raft.Configuration
	for k := range revisions {
		id := raft.NodeID(k + 1)
		config.Members, config.Voters = append(config.Members, raft.Member{ID: id}), append(config.Voters, id)
	}
	for k, revision := range revisions {
		offers = append(offers, &Offer{
			Seat: Seat{ID: raft.NodeID(k + 1), Disk: raft.Incarnation(k + 11)},
			File: File{Origin: 7, Revision: revision, Digest: uint64(revision)},
			Base: raft.Base{Index: raft.Index(revision), Term: 1, Config: config}, Saved: epoch,
		})
	}
	return offers
}

// Goal: a plan needs the offers of more than half of the voters.
func TestPlan_NeedsAMajority(t *testing.T) {
	for _, c := range []struct {
		voters, offers int
		want           bool
	}{{2, 1, false}, {2, 2, true}, {3, 1, false}, {3, 2, true}, {4, 2, false}, {4, 3, true}} {
		offers := restoredAt(make([]store.Revision, c.voters)...)[:c.offers]
		if got := sourceOf(offers) != nil; got != c.want {
			t.Errorf("%d offers of %d voters allow a plan: %v", c.offers, c.voters, got)
		}
	}
}

// Goal: the founders without the newest file only complete a majority, so that they cannot elect one of themselves.
func TestPlan_HasFewReceivers(t *testing.T) {
	for want, revisions := range [][]store.Revision{{2, 2, 1}, {2, 1, 1}, {2, 1, 1, 1, 1}} {
		offers := restoredAt(revisions...)
		if p := newPlan(offers[0], offers, raft.ClusterID{1}, epoch); len(p.Receivers) != want {
			t.Errorf("with the revisions %v, the receivers are %v", revisions, p.Receivers)
		}
	}
}

// Goal: a second restore of the same file makes another cluster, whose revision rises to the date of its plan.
func TestPlan_IsNewForTheSameFile(t *testing.T) {
	const later = epoch + 3_600_000_000
	offers := restoredAt(5, 5, 5)
	first := newPlan(offers[0], offers, raft.ClusterID{1}, epoch)
	second := newPlan(offers[0], offers, raft.ClusterID{2}, later)
	if first.Cluster == second.Cluster {
		t.Errorf("both clusters have the id %x", first.Cluster)
	}
	if got := successor.Date(5 + second.Raise); got != later {
		t.Errorf("the revision rises to %d, want %d", got, later)
	}
}

// Goal: a ballot proposes the plan that a voter has accepted before, since others may have begun it. It makes a new
// one if too many of that plan's founders were restored again. Method: member 2 has accepted it, and 1 is proposing.
func TestBallot_KeepsAViablePlan(t *testing.T) {
	for _, restoredAgain := range []bool{false, true} {
		offers := restoredAt(5, 5, 5)
		earlier := newPlan(offers[0], offers[:2], raft.ClusterID{1}, epoch)
		if restoredAgain {
			offers[0].Disk += 10
		}
		ballot := Ballot{2, offers[0].Disk}
		m := Member{State: State{Offer: *offers[0], Promised: ballot}}
		other := State{Offer: *offers[1], Promised: ballot, Accepted: Ballot{1, offers[1].Disk}, Plan: earlier}
		m.Hear(2, &Report{Seat: other.Offer.Seat, State: &other})
		m.Step(1, epoch, raft.ClusterID{2})
		if m.Accepted != ballot {
			t.Fatalf("restored again is %v, and it has proposed nothing", restoredAgain)
		}
		if kept := m.Plan.Cluster == earlier.Cluster; kept == restoredAgain {
			t.Errorf("restored again is %v, and it proposes the cluster %x", restoredAgain, m.Plan.Cluster)
		}
	}
}
