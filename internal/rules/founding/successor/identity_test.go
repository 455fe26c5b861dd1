package successor

import (
	"testing"

	"veche/raft"
)

// Goal: each restore gives a cluster another Number, whose lower half is that of the first cluster.
func TestInherit_PassesOnTheLowerHalf(t *testing.T) {
	restored := Inherit(raft.ClusterID{0, 0, 0, 0xb, 9, 9, 9, 9}, 0xa_00000001)
	if got := Number(restored); got != 0xb_00000001 {
		t.Errorf("after one restore the number is %x", got)
	}
	if got := Number(Inherit(raft.ClusterID{0, 0, 0, 0xc, 8, 8, 8, 8}, Number(restored))); got != 0xc_00000001 {
		t.Errorf("after two restores the number is %x", got)
	}
}

// Goal: a cluster that a server has founded alone is told from one that it has restored or joined.
func TestSelfFounded_IsOnlyALoneFounding(t *testing.T) {
	self := raft.Member{ID: 1, Incarnation: 7}
	alone, _ := raft.FoundAlone(self, 0, nil)
	for name, c := range map[string]struct {
		cluster raft.ClusterID
		term    raft.Term
		want    bool
	}{
		"founded alone":                  {alone.Cluster, 2, true},
		"restored":                       {Inherit(alone.Cluster, 0), 2, false},
		"restored by an earlier release": {alone.Cluster, SuccessorTerm, false},
		"joined":                         {raft.ClusterID{1}, 2, false},
	} {
		if got := SelfFounded(self, c.cluster, c.term); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
