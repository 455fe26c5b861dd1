package etcdfile

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"io"
	"slices"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/lease/leasepb"
	"google.golang.org/protobuf/proto"

	"veche/internal/service/api"
	"veche/internal/state/store"
)

// A Snapshot is a store in the format of etcd 3.4 to 3.7. It names no storage version, so that
// all of these take it. Its members are not in etcd's bucket, which would make it look like etcd's own.
type Snapshot struct {
	store  *store.Store
	origin Origin
	older  []olderKey // in order of revisions
	db     *database  // nil during the layout
	blank  []byte     // stands in for values on disk then
	err    error
}

// An Origin is the cluster that a store belongs to. It is zero if that is not known.
type Origin struct {
	Cluster uint64
	Members []Member
	Stale   bool // see api.BackupHead
}

// OriginOf returns the Origin of a cluster of Veche. The peer addresses stay as it has recorded them.
func OriginOf(cluster uint64, members []api.MemberReport, stale bool) Origin {
	o := Origin{Cluster: cluster, Stale: stale}
	for _, m := range members {
		o.Members = append(o.Members, Member{ID: uint64(m.ID), Name: m.Name, PeerURLs: []string{m.Peer}, IsLearner: m.Learner})
	}
	return o
}

// A Member is a member of a cluster, with the names of etcd's JSON.
type Member struct {
	ID        uint64
	Name      string // empty if it has never started
	PeerURLs  []string
	IsLearner bool
}

// An olderKey names a version from before the compaction that was still visible then. The store
// lists these by key, and etcd by revision.
type olderKey struct {
	key []byte
	mod store.Revision
}

// scanPage is how many keys are read from the store at a time.
const scanPage = 1024

// New returns the snapshot of a store, which must not change while that is used.
func New(st *store.Store, origin Origin) (*Snapshot, error) {
	s := &Snapshot{store: st, origin: origin}
	if err := s.findOlder(); err != nil {
		return nil, err
	}
	none := func(func(_, _ []byte) bool) {}
	s.db = newDatabase([]bucket{
		{AlarmBucket, none}, {AuthBucket, s.auth}, {RoleBucket, s.roles}, {UserBucket, s.users}, {ClusterBucket, none},
		{KeyBucket, s.keys}, {LeaseBucket, s.leases}, {MemberBucket, none}, {RemovedBucket, none}, {MetaBucket, s.meta},
	})
	return s, s.err
}

func (s *Snapshot) findOlder() error {
	at := s.store.CompactRevision()
	for from, more := []byte{0}, at > 0; more; {
		page, err := s.store.Range(&store.Range{Key: from, End: []byte{0}, Revision: at, Limit: scanPage})
		if err != nil {
			return err
		}
		for i := range page.KVs {
			if kv := &page.KVs[i]; kv.ModRevision < at {
				s.older = append(s.older, olderKey{kv.Key, kv.ModRevision})
			}
		}
		if more = page.More; more {
			from = append(slices.Clone(page.KVs[len(page.KVs)-1].Key), 0)
		}
	}
	slices.SortStableFunc(s.older, func(a, b olderKey) int { return cmp.Compare(a.mod, b.mod) })
	return nil
}

// Size returns the number of bytes that Write writes.
func (s *Snapshot) Size() int64 { return int64(s.db.pages)*pageSize + sha256.Size }

// Write writes the database and its hash.
func (s *Snapshot) Write(w io.Writer) error {
	sum := sha256.New()
	if err := s.db.writeTo(io.MultiWriter(w, sum)); err != nil || s.err != nil {
		return cmp.Or(s.err, err)
	}
	_, err := w.Write(sum.Sum(nil))
	return err
}

// keys yields the history.
func (s *Snapshot) keys(yield func(_, _ []byte) bool) {
	compacted := s.store.CompactRevision()
	var at Position
	more := true
	emit := func(rev store.Revision, kv *store.KeyValue, deleted bool) {
		if at.Number++; rev != at.Revision {
			at = Position{Revision: rev}
		}
		at.Deleted = deleted
		value, err := s.valueOf(kv)
		s.err = cmp.Or(s.err, err)
		more = more && err == nil && yield(at.Bytes(), s.marshal(&mvccpb.KeyValue{Key: kv.Key, Value: value,
			CreateRevision: int64(kv.CreateRevision), ModRevision: int64(kv.ModRevision), Version: kv.Version, Lease: int64(kv.Lease)}))
	}
	// A transaction that deletes what it has put leaves a revision without changes. etcd takes
	// its revision from the records, so such a one deletes the empty key, which no client sees.
	fill := func(upTo store.Revision) {
		if upTo > max(at.Revision, compacted, 1) {
			emit(upTo, &store.KeyValue{}, true)
		}
	}
	for _, o := range s.older {
		found, _ := s.store.Range(&store.Range{Key: o.key, Revision: compacted}) // findOlder has read it
		if emit(o.mod, &found.KVs[0], false); !more {
			return
		}
	}
	_ = s.store.Changes(compacted, func(c store.Change) bool { // it fails only before that revision
		fill(c.Revision - 1)
		if c.Deleted() || s.recreates(c) {
			emit(c.Revision, &store.KeyValue{Key: c.KV.Key}, true)
		}
		if !c.Deleted() {
			emit(c.Revision, c.KV, false)
		}
		return more
	})
	fill(s.store.Revision())
}

// valueOf returns the value of a version. The layout needs only its length, and so reads no disk.
func (s *Snapshot) valueOf(kv *store.KeyValue) ([]byte, error) {
	if kv.OnDisk() && s.db == nil {
		s.blank = slices.Grow(s.blank, kv.ValueSize())
		return s.blank[:kv.ValueSize()], nil
	}
	kv, err := s.store.Loaded(kv)
	if err != nil {
		return nil, err
	}
	return kv.Bytes(), nil
}

// recreates reports whether a put creates a key that its transaction has deleted. etcd needs
// the delete, since it counts the versions of a key from the last one.
func (s *Snapshot) recreates(c store.Change) bool {
	if c.KV.CreateRevision != c.Revision || c.Revision <= max(s.store.CompactRevision(), 1) {
		return false
	}
	before, err := s.store.Range(&store.Range{Key: c.KV.Key, Revision: c.Revision - 1, CountOnly: true})
	return err == nil && before.Count > 0
}

// leases yields the leases without their remaining time. Unless it makes checkpoints, etcd
// would renew a lease for only that time ever after.
func (s *Snapshot) leases(yield func(_, _ []byte) bool) {
	all := s.store.Leases()
	slices.SortFunc(all, func(a, b store.LeaseStatus) int { return cmp.Compare(uint64(a.ID), uint64(b.ID)) })
	for _, l := range all {
		if !yield(binary.BigEndian.AppendUint64(nil, uint64(l.ID)), s.marshal(&leasepb.Lease{ID: int64(l.ID), TTL: l.TTL})) {
			return
		}
	}
}

func (s *Snapshot) meta(yield func(_, _ []byte) bool) {
	at := Position{Revision: s.store.CompactRevision()}
	if at.Revision > 0 && (!yield([]byte(FinishedCompactKey), at.Bytes()) || !yield([]byte(ScheduledCompactKey), at.Bytes())) {
		return
	}
	if s.origin.Cluster != 0 && !yield([]byte(VecheClusterKey), binary.BigEndian.AppendUint64(nil, s.origin.Cluster)) {
		return
	}
	if len(s.origin.Members) > 0 {
		list, _ := json.Marshal(s.origin.Members) // it has only numbers and strings
		if !yield([]byte(VecheMembersKey), list) {
			return
		}
	}
	if s.origin.Stale {
		yield([]byte(VecheStaleKey), []byte{1})
	}
}

// marshal encodes a record. New returns its error.
func (s *Snapshot) marshal(m proto.Message) []byte {
	b, err := proto.Marshal(m)
	s.err = cmp.Or(s.err, err)
	return b
}
