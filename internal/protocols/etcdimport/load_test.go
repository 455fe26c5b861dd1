package etcdimport

import (
	"encoding/binary"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/authpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/lease/leasepb"
	"google.golang.org/protobuf/proto"

	"veche/internal/protocols/etcdfile"
	"veche/internal/state/store"
	"veche/internal/state/values/scratch"
)

// A record is an entry of a database that a test writes.
type record struct {
	bucket     string
	key, value []byte
}

func encoded(m proto.Message) []byte {
	b, err := proto.Marshal(m)
	if err != nil {
		panic(err)
	}
	return b
}

func put(rev, number int64, key string, create, version, lease int64) record {
	return record{etcdfile.KeyBucket, etcdfile.Position{Revision: store.Revision(rev), Number: number}.Bytes(),
		encoded(&mvccpb.KeyValue{Key: []byte(key), Value: fmt.Append(nil, rev), CreateRevision: create, ModRevision: rev, Version: version, Lease: lease})}
}

func del(rev, number int64, key string) record {
	return record{etcdfile.KeyBucket, etcdfile.Position{Revision: store.Revision(rev), Number: number, Deleted: true}.Bytes(), encoded(&mvccpb.KeyValue{Key: []byte(key)})}
}

func compaction(key string, rev store.Revision) record {
	return record{etcdfile.MetaBucket, []byte(key), etcdfile.Position{Revision: rev}.Bytes()}
}

func lease(id, ttl, left int64) record {
	return record{etcdfile.LeaseBucket, binary.BigEndian.AppendUint64(nil, uint64(id)), encoded(&leasepb.Lease{ID: id, TTL: ttl, RemainingTTL: left})}
}

// database writes records with bbolt, as in member/snap/db, and returns the file.
func database(t *testing.T, records ...record) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "db")
	db, err := bolt.Open(path, 0o600, &bolt.Options{NoSync: true, NoFreelistSync: true, PageSize: 4096})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	err = db.Update(func(tx *bolt.Tx) error {
		for _, r := range append(records, record{bucket: etcdfile.KeyBucket}, record{bucket: etcdfile.MetaBucket}) {
			b, err := tx.CreateBucketIfNotExists([]byte(r.bucket))
			if err == nil && r.key != nil {
				err = b.Put(r.key, r.value)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// restore loads a file, passes the store through its snapshot, and verifies it.
func restore(t *testing.T, path string) (*store.Store, error) {
	f, err := Open(t.Context(), path, Options{})
	if err != nil {
		return nil, err
	}
	defer f.Close()
	st, err := f.Load(t.Context(), scratch.None{})
	if err != nil {
		return nil, err
	}
	again, err := store.Restore(strings.NewReader(string(st.Snapshot())))
	if err != nil {
		t.Fatalf("the store of %s writes a snapshot that it refuses: %v", path, err)
	}
	if again.Digest() != st.Digest() || again.Size() != st.Size() {
		t.Fatalf("the store of %s differs from its snapshot", path)
	}
	return again, f.Verify(t.Context(), again)
}

func version(kv *store.KeyValue) string {
	return fmt.Sprintf("%s=%.20s c%d m%d v%d l%d",
		kv.Key, kv.Bytes(), kv.CreateRevision, kv.ModRevision, kv.Version, kv.Lease)
}

// describe returns the revisions of a store, its keys at the oldest, its changes and its leases.
func describe(st *store.Store) []string {
	lines := []string{fmt.Sprintf("%d to %d", st.CompactRevision(), st.Revision())}
	oldest, _ := st.Range(&store.Range{Key: []byte{0}, End: []byte{0}, Revision: max(st.CompactRevision(), 1)})
	for _, kv := range oldest.KVs {
		lines = append(lines, "has "+version(&kv))
	}
	_ = st.Changes(st.CompactRevision(), func(c store.Change) bool {
		if c.Deleted() {
			lines = append(lines, fmt.Sprintf("delete %s m%d", c.KV.Key, c.Revision))
		} else {
			lines = append(lines, "put "+version(c.KV))
		}
		return true
	})
	var leases []string
	for _, l := range st.Leases() {
		_, keys, _ := st.Lease(l.ID)
		leases = append(leases, fmt.Sprintf("lease %d: %d ms of %d s %s", l.ID, l.Left, l.TTL, keys))
	}
	slices.Sort(leases)
	return append(lines, leases...)
}

// Goal: every history that etcd leaves in its database is loaded as etcd would serve it.
// Method: databases with the records of each case.
func TestLoad_Histories(t *testing.T) {
	for _, c := range []struct {
		name    string
		records []record
		want    string
	}{
		{"empty", nil, "0 to 1"},
		{"a transaction keeps its order", []record{put(2, 0, "z", 2, 1, 0), put(2, 1, "a", 2, 1, 0), del(3, 0, "z"), put(3, 1, "a", 2, 2, 0)},
			"0 to 3; put z=2 c2 m2 v1 l0; put a=2 c2 m2 v1 l0; delete z m3; put a=3 c2 m3 v2 l0"},
		{"a key is deleted and put in one revision", []record{put(2, 0, "a", 2, 1, 0), del(3, 0, "a"), put(3, 1, "a", 3, 1, 0)},
			"0 to 3; put a=2 c2 m2 v1 l0; put a=3 c3 m3 v1 l0"},
		{"a key is put and deleted in the last revision", []record{put(2, 0, "a", 2, 1, 0), del(2, 1, "a")}, "0 to 2"},
		{"a delete at the compacted revision", []record{put(4, 0, "a", 2, 3, 0), del(9, 0, "b"), compaction(etcdfile.FinishedCompactKey, 9)},
			"9 to 9; has a=4 c2 m4 v3 l0; delete b m9"},
		{"the last revision is compacted away", []record{put(4, 0, "a", 2, 3, 0), compaction(etcdfile.FinishedCompactKey, 9)}, "9 to 9; has a=4 c2 m4 v3 l0"},
		{"an unfinished compaction", []record{del(4, 0, "gone"), put(5, 0, "a", 2, 2, 0), put(6, 0, "b", 6, 1, 99), put(7, 0, "a", 2, 3, 0), del(8, 0, "b"), put(9, 0, "a", 2, 4, 0),
			compaction(etcdfile.FinishedCompactKey, 3), compaction(etcdfile.ScheduledCompactKey, 8)}, "8 to 9; has a=7 c2 m7 v3 l0; delete b m8; put a=9 c2 m9 v4 l0"},
		{"etcdutl has bumped the revision", []record{put(2, 0, "a", 2, 1, 0), {etcdfile.KeyBucket, etcdfile.Position{Revision: 1002}.Bytes(), []byte{}},
			compaction(etcdfile.ScheduledCompactKey, 1002)}, "1002 to 1002; has a=2 c2 m2 v1 l0"},
		{"leases: with a checkpoint, negative, shorter than the least, ended", []record{lease(7, 600, 40), lease(-1, 1, 0), put(2, 0, "a", 2, 1, 8), put(3, 0, "a", 2, 2, 7)},
			"0 to 3; put a=2 c2 m2 v1 l8; put a=3 c2 m3 v2 l7; lease -1: 2000 ms of 2 s []; lease 7: 40000 ms of 600 s [a]"},
	} {
		t.Run(c.name, func(t *testing.T) {
			st, err := restore(t, database(t, c.records...))
			if err != nil {
				t.Fatal(err)
			}
			if got := strings.Join(describe(st), "; "); got != c.want {
				t.Errorf("got  %s\nwant %s", got, c.want)
			}
		})
	}
}

// Goal: what a store cannot hold is refused by name. Method: a database for each kind.
func TestLoad_RefusesByName(t *testing.T) {
	newer := put(2, 0, "a", 2, 1, 0)
	newer.value = append(newer.value, 15<<3, 1) // field 15
	for want, records := range map[string][]record{
		`"lock\n" at revision 2, with the lease 2a`: {put(2, 0, "lock\n", 2, 1, 42)},
		`the bucket "plugin"`:                       {{"plugin", []byte("k"), []byte("v")}},
		`etcd "3.8.0"`:                              {{etcdfile.MetaBucket, []byte(etcdfile.StorageVersionKey), []byte("3.8.0")}},
		`do not write, at revision 2`:               {newer},
		"does not exist:\n  \"a\"":                  {del(2, 0, "a")},
		`revision 3 is missing`:                     {put(2, 0, "a", 2, 1, 0), put(4, 0, "a", 2, 3, 0)},
		"impossible:\n  \"a\"":                      {put(2, 0, "a", 2, 0, 0)},
		`the lease 7 is refused`:                    {lease(7, store.LeaseTTLMax+1, 0)},
		`the setting "authEnabled" = 02`:            {{etcdfile.AuthBucket, []byte(etcdfile.AuthEnabledKey), []byte{2}}},
		`users and roles are refused`: {{etcdfile.AuthBucket, []byte(etcdfile.AuthEnabledKey), []byte{1}},
			{etcdfile.UserBucket, []byte("ann"), encoded(&authpb.User{Name: []byte("ann")})}},
	} {
		if _, err := restore(t, database(t, records...)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("want an error with %s, got %v", want, err)
		}
	}
}

// Goal: users and roles that only older releases of etcd accept, or that lack a part, move in and
// out unchanged. Method: load them, and load the export of that store.
func TestLoad_UnusualUsersAndRoles(t *testing.T) {
	permissions := []*authpb.Permission{{RangeEnd: []byte{0}}, {Key: []byte("b"), RangeEnd: []byte("z"), PermType: 7},
		{Key: []byte("b"), RangeEnd: []byte("a"), PermType: authpb.Permission_WRITE}, {Key: []byte("b")}, {Key: []byte("b")}}
	path := database(t, record{etcdfile.RoleBucket, []byte("a b"), encoded(&authpb.Role{Name: []byte("a b"), KeyPermission: permissions})},
		record{etcdfile.UserBucket, []byte("é"), encoded(&authpb.User{Name: []byte("é"), Password: []byte("no hash"), Roles: []string{"a b", "missing"}})})
	for range 2 {
		st, err := restore(t, path)
		if err != nil {
			t.Fatal(err)
		}
		if a := st.Auth(); len(a.Role("a b").Permissions) != len(permissions) || len(a.User("é").Roles) != 2 || string(a.User("é").Hash) != "no hash" {
			t.Fatalf("%+v, %+v", a.Roles[0], a.Users[0])
		}
		write(t, path, exported(t, st))
	}
}

// Goal: a snapshot of the oldest release that is supported is read whole. Method: one that
// etcdctl saved from etcd 3.4.23.
func TestLoad_SnapshotOfEtcd34(t *testing.T) {
	st, err := restore(t, "testdata/etcd-3.4.db")
	if err != nil {
		t.Fatal(err)
	}
	want := "5 to 7; has a=2 c2 m3 v2 l0; put lock=held c6 m6 v1 l7; put z=1 c7 m7 v1 l0; put c= c7 m7 v1 l0; delete a m7; lease 7: 600000 ms of 600 s [lock]"
	if got := strings.Join(describe(st), "; "); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	a := st.Auth()
	got := fmt.Sprintf("%v %.4s %v %v %s", a.Enabled, a.User("root").Hash, a.User("cert").NoPassword, a.User("cert").Roles, a.Role("app").Permissions[0].End)
	if want := "true $2a$ true [app] app0"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// Goal: Verify finds any difference. Method: compare a file with the stores of files that each
// lack one of its records, or have another one.
func TestVerify_FindsDifferences(t *testing.T) {
	user := func(hash string) record {
		return record{etcdfile.UserBucket, []byte("ann"), encoded(&authpb.User{Name: []byte("ann"), Password: []byte(hash)})}
	}
	role := func(key string) record {
		return record{etcdfile.RoleBucket, []byte("r"), encoded(&authpb.Role{Name: []byte("r"), KeyPermission: []*authpb.Permission{{Key: []byte(key)}}})}
	}
	whole := []record{put(2, 0, "old", 2, 1, 0), put(5, 0, "a", 5, 1, 0), put(5, 1, "b", 5, 1, 0), put(6, 0, "a", 5, 2, 0), del(6, 1, "b"), lease(7, 10, 0), user("x"), role("k"),
		compaction(etcdfile.FinishedCompactKey, 4)}
	f, err := Open(t.Context(), database(t, whole...), Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var others [][]record
	for _, i := range []int{0, 3, 4, 5, 6, 7} {
		others = append(others, slices.Delete(slices.Clone(whole), i, i+1))
	}
	for _, r := range []record{put(2, 0, "old", 2, 2, 0), put(3, 0, "older", 3, 1, 0), put(6, 0, "a", 5, 2, 7), put(6, 2, "c", 6, 1, 0), put(7, 0, "c", 7, 1, 0),
		lease(7, 11, 0), lease(8, 10, 0), user("y"), role("l"), compaction(etcdfile.FinishedCompactKey, 5)} {
		others = append(others, append(slices.Clone(whole), r))
	}
	for _, records := range others {
		st, err := restore(t, database(t, records...))
		if err != nil {
			t.Fatal(err)
		}
		if f.Verify(t.Context(), st) == nil {
			t.Errorf("no difference is found in %q", describe(st))
		}
	}
}

// Goal: Verify compares values that the store does not have in memory. Method: a file whose last value
// is beyond the budget, and stores of that file and of one with another value of that length.
func TestVerify_ComparesValuesOnDisk(t *testing.T) {
	open := func(letter string) *File {
		kv := &mvccpb.KeyValue{Key: []byte("k"), Value: []byte(strings.Repeat(letter, scratch.Budget+1)), CreateRevision: 2, ModRevision: 2, Version: 1}
		f, err := Open(t.Context(), database(t, record{etcdfile.KeyBucket, etcdfile.Position{Revision: 2}.Bytes(), encoded(kv)}), Options{})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { f.Close() })
		return f
	}
	f, other := open("a"), open("b")
	st, err := f.Load(t.Context(), scratch.None{})
	if err != nil || !st.Spills() {
		t.Fatalf("no value is on disk: %v", err)
	}
	if err, differs := f.Verify(t.Context(), st), other.Verify(t.Context(), st); err != nil || differs == nil {
		t.Errorf("with the same value: %v; with another: %v", err, differs)
	}
}
