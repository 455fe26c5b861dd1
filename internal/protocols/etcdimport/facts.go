package etcdimport

import (
	"cmp"
	"crypto/sha1"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	bolt "go.etcd.io/bbolt"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"veche/internal/protocols/etcdfile"
	"veche/internal/state/store"
)

// Facts are what a file says besides its data.
type Facts struct {
	// Hashed is set if the file has a hash, and that was verified.
	Hashed bool
	// Corrupt is set if etcd had raised the alarm that its members' data differ.
	Corrupt bool
	Members []Member
	// Own is set if Veche wrote the file, and no etcd has used it since.
	Own bool
	// Stale is set if such a file is from a member that knew no leader.
	Stale bool
	// Cluster is the id of the cluster that had the data, or 0. etcd does not store it. It derives it
	// from its first members, so it is wrong here if they have changed.
	Cluster uint64
	// Index is that of the last entry of etcd's log in the data, or 0.
	Index uint64
	// Bytes is the size of the file without its hash.
	Bytes int64

	compacted store.Revision // -1 if never
	revision  store.Revision // of the last record; 0 if there is none
}

// A Member is a member of the cluster that had the data.
type Member = etcdfile.Member

var (
	buckets = []string{etcdfile.KeyBucket, etcdfile.LeaseBucket, etcdfile.MetaBucket, etcdfile.AuthBucket, etcdfile.UserBucket, etcdfile.RoleBucket,
		etcdfile.MemberBucket, etcdfile.RemovedBucket, etcdfile.AlarmBucket, etcdfile.ClusterBucket}
	versions = []string{"", "3.5.", "3.6.", "3.7."} // of the storage, without the patch
)

// readFacts reads the Facts, and refuses a database that has more than this package knows.
func (f *File) readFacts(tx *bolt.Tx) error {
	meta, keys := tx.Bucket([]byte(etcdfile.MetaBucket)), tx.Bucket([]byte(etcdfile.KeyBucket))
	if meta == nil || keys == nil {
		return errors.New("it is a database of bbolt, but not one of etcd 3")
	}
	if v := string(meta.Get([]byte(etcdfile.StorageVersionKey))); !slices.Contains(versions, v[:strings.LastIndex(v, ".")+1]) {
		return fmt.Errorf("it is from etcd %q, and this program reads those of 3.4 to 3.7", v)
	}
	err := tx.ForEach(func(name []byte, _ *bolt.Bucket) error {
		if !slices.Contains(buckets, string(name)) {
			return fmt.Errorf("it has the bucket %q, which etcd 3.4 to 3.7 do not write, and whose data would be lost", name)
		}
		return nil
	})
	if err != nil {
		return err
	}
	// A compaction that is scheduled has been acknowledged, and etcd would finish it.
	f.compacted = -1
	for _, key := range []string{etcdfile.ScheduledCompactKey, etcdfile.FinishedCompactKey} {
		if value := meta.Get([]byte(key)); value != nil {
			at, err := etcdfile.ParsePosition(value)
			if err != nil {
				return damaged("%s: %v", key, err)
			}
			f.compacted = max(f.compacted, at.Revision)
		}
	}
	if last, _ := keys.Cursor().Last(); last != nil {
		at, err := etcdfile.ParsePosition(last)
		if err != nil {
			return damaged("%v", err)
		}
		f.revision = at.Revision
	}
	if err := f.readCluster(tx); err != nil {
		return err
	}
	f.Own = len(f.Members) == 0 && meta.Get([]byte(etcdfile.ConsistentIndexKey)) == nil
	f.Stale = f.Own && meta.Get([]byte(etcdfile.VecheStaleKey)) != nil
	if id := meta.Get([]byte(etcdfile.VecheClusterKey)); f.Own && len(id) == 8 {
		f.Cluster = binary.BigEndian.Uint64(id)
	} else if len(f.Members) > 0 {
		f.Cluster = clusterOf(f.Members)
	}
	if index := meta.Get([]byte(etcdfile.ConsistentIndexKey)); len(index) == 8 {
		f.Index = binary.BigEndian.Uint64(index)
	}
	if list := meta.Get([]byte(etcdfile.VecheMembersKey)); f.Own && list != nil {
		if err := json.Unmarshal(list, &f.Members); err != nil {
			return damaged("the list of members: %v", err)
		}
	}
	return nil
}

// clusterOf returns the id of the cluster of etcd that some members have founded.
func clusterOf(founders []Member) uint64 {
	var ids []byte
	for _, m := range slices.SortedFunc(slices.Values(founders), func(a, b Member) int { return cmp.Compare(a.ID, b.ID) }) {
		ids = binary.BigEndian.AppendUint64(ids, m.ID)
	}
	sum := sha1.Sum(ids)
	return binary.BigEndian.Uint64(sum[:])
}

func (f *File) readCluster(tx *bolt.Tx) error {
	err := each(tx, etcdfile.AlarmBucket, func(key, _ []byte) error {
		var alarm pb.AlarmMember
		err := decode(key, &alarm)
		f.Corrupt = f.Corrupt || alarm.Alarm == pb.AlarmType_CORRUPT
		return err
	})
	if err != nil {
		return err
	}
	return each(tx, etcdfile.MemberBucket, func(id, value []byte) error {
		var m Member
		if err := json.Unmarshal(value, &m); err != nil {
			return damaged("member %q: %v", id, err)
		}
		f.Members = append(f.Members, m)
		return nil
	})
}

// each calls use for the records of a bucket, which may be missing.
func each(tx *bolt.Tx, bucket string, use func(key, value []byte) error) error {
	b := tx.Bucket([]byte(bucket))
	if b == nil {
		return nil
	}
	return b.ForEach(use)
}

// decode decodes a record into memory of its own. A field that is not known would be lost, so
// it is an error.
func decode(record []byte, into proto.Message) error {
	m := into.ProtoReflect()
	if err := proto.Unmarshal(record, into); err != nil {
		return damaged("a record of type %s: %v", m.Descriptor().Name(), err)
	}
	if len(m.GetUnknown()) > 0 {
		return damaged("a record of type %s has a field that etcd 3.4 to 3.7 do not write", m.Descriptor().Name())
	}
	return nil
}
