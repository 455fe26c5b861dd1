package etcdfile

import (
	"encoding/binary"
	"fmt"

	"veche/internal/state/store"
)

// The buckets of etcd's database.
const (
	KeyBucket     = "key"       // mvccpb.KeyValue by Position
	LeaseBucket   = "lease"     // leasepb.Lease by id
	MetaBucket    = "meta"      // see below
	AuthBucket    = "auth"      // see below
	UserBucket    = "authUsers" // authpb.User by name
	RoleBucket    = "authRoles" // authpb.Role by name
	MemberBucket  = "members"   // JSON by id
	RemovedBucket = "members_removed"
	AlarmBucket   = "alarm" // etcdserverpb.AlarmMember as the key
	ClusterBucket = "cluster"
)

// The keys of MetaBucket and AuthBucket.
const (
	ScheduledCompactKey = "scheduledCompactRev" // a Position
	FinishedCompactKey  = "finishedCompactRev"  // a Position
	StorageVersionKey   = "storageVersion"      // since etcd 3.6
	ConsistentIndexKey  = "consistent_index"    // only etcd writes it
	VecheClusterKey     = "vecheCluster"        // 8 bytes, big endian; only Veche writes it, and etcd keeps it
	VecheMembersKey     = "vecheMembers"        // a list of Member in JSON; likewise
	VecheStaleKey       = "vecheStale"          // exists if Origin.Stale is set; likewise
	AuthEnabledKey      = "authEnabled"         // one byte
	AuthRevisionKey     = "authRevision"        // 8 bytes, big endian
)

// A Position is the place of a change in the history. It is stored as
//
//	revision 8 bytes · '_' · number within the revision 8 bytes · 't' for a delete
type Position struct {
	Revision store.Revision
	Number   int64
	Deleted  bool
}

const positionSize = 17

// Bytes returns the stored form.
func (p Position) Bytes() []byte {
	b := binary.BigEndian.AppendUint64(make([]byte, 0, positionSize+1), uint64(p.Revision))
	b = binary.BigEndian.AppendUint64(append(b, '_'), uint64(p.Number))
	if p.Deleted {
		b = append(b, 't')
	}
	return b
}

// ParsePosition decodes the stored form.
func ParsePosition(b []byte) (Position, error) {
	deleted := len(b) == positionSize+1 && b[positionSize] == 't'
	if len(b) != positionSize && !deleted || b[8] != '_' || b[0] >= 0x80 {
		return Position{}, fmt.Errorf("%.20x is not a revision", b)
	}
	return Position{store.Revision(binary.BigEndian.Uint64(b)), int64(binary.BigEndian.Uint64(b[9:])), deleted}, nil
}

// A database of bbolt consists of pages, with numbers in the byte order of the machine. Each
// bucket is a B+ tree, and so is the list of buckets. A node of a tree is
//
//	page id 8 bytes · type 2 · number of elements 2 · further pages of the node 4
//	elements      of a branch:  offset of the key 4 · size of the key 4 · page of the child 8
//	              of a leaf:    flags 4 · offset of the key 4 · size of the key 4 · size of the value 4
//	keys and values, at offsets from their elements
//
// The value of a bucket is its root page and a counter. If the page is 0, its only leaf follows.
const (
	NodeHeadSize   = 16
	ElementSize    = 16
	BucketHeadSize = 16

	BranchPage   = 0x01
	LeafPage     = 0x02
	metaPage     = 0x04
	freelistPage = 0x10

	BucketElement = 0x01 // flag of an element whose value is a bucket

	magic         = 0xED0CDAED
	formatVersion = 2
)

// HeadSize is the number of bytes that Is needs.
const HeadSize = NodeHeadSize + 4

// Is reports whether a file that begins with head is a database of bbolt.
func Is(head []byte) bool {
	return len(head) >= HeadSize && binary.NativeEndian.Uint32(head[NodeHeadSize:]) == magic
}
