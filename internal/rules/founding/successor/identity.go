package successor

import (
	"encoding/binary"

	"veche/raft"
)

// Number returns the part of a cluster's id that etcd's API shows.
func Number(id raft.ClusterID) uint64 { return binary.BigEndian.Uint64(id[:]) }

// Inherit returns the id of a cluster that continues the data of the one with the Number ancestor,
// or of an unknown one if that is 0. fresh is the id that it would have as a new cluster.
//
// The lower half of the Number is passed on, through any number of restores. So clients recognize a
// successor by the header of any answer, and no member has to store a list of ancestors.
func Inherit(fresh raft.ClusterID, ancestor uint64) raft.ClusterID {
	if ancestor == 0 {
		ancestor = ^Number(fresh) // so that SelfFounded is false
	}
	binary.BigEndian.PutUint32(fresh[4:], uint32(ancestor))
	return fresh
}

// SelfFounded reports whether a server has founded its cluster alone, on an empty disk. If no
// operator has asked for that, the disk may have been lost, and the cluster may be a second one. So
// it must end for good as soon as a member of another cluster dials the server.
func SelfFounded(self raft.Member, cluster raft.ClusterID, term raft.Term) bool {
	alone, _ := raft.FoundAlone(self, 0, nil)
	return cluster == alone.Cluster && term < leastTerms // earlier releases restore without Inherit
}

// SuccessorTerm is the least term of a cluster that was restored or recovered, also from etcd's format.
const SuccessorTerm raft.Term = leastTerms

// IsSuccessor reports whether a cluster in a term has replaced another one. Every member knows the term,
// also one that has joined later. A cluster that gets there by elections is merely taken for a successor.
func IsSuccessor(term raft.Term) bool { return term >= SuccessorTerm }
