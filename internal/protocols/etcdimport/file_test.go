package etcdimport

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	bolt "go.etcd.io/bbolt"
	"pgregory.net/rapid"

	"veche/internal/dev/testenv"
	"veche/internal/protocols/etcdfile"
	"veche/internal/state/store"
)

func write(t *testing.T, path string, data []byte) string {
	t.Helper()
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func exported(t *testing.T, st *store.Store) []byte {
	t.Helper()
	s, err := etcdfile.New(st, etcdfile.Origin{})
	if err != nil {
		t.Fatal(err)
	}
	var b bytes.Buffer
	if err := s.Write(&b); err != nil || int64(b.Len()) != s.Size() {
		t.Fatalf("%d of %d bytes: %v", b.Len(), s.Size(), err)
	}
	return b.Bytes()
}

// Goal: a store comes back from etcd's format with the same answers. Method: random commands,
// with transactions that overwrite their own writes.
func TestExport_ReadsBackTheSame(t *testing.T) {
	path := filepath.Join(t.TempDir(), "db")
	rapid.Check(t, func(r *rapid.T) {
		key := rapid.Custom(func(r *rapid.T) []byte { return []byte{rapid.ByteRange('a', 'd').Draw(r, "key")} })
		id := rapid.Custom(func(r *rapid.T) store.Lease { return store.Lease(rapid.IntRange(-1, 1).Draw(r, "lease")) })
		op := rapid.Custom(func(r *rapid.T) store.Op {
			if rapid.Bool().Draw(r, "put") {
				return store.Op{Put: &store.Put{Key: key.Draw(r, "key"), Value: rapid.SliceOfN(rapid.Byte(), 0, 2).Draw(r, "value"), Lease: id.Draw(r, "lease")}}
			}
			return store.Op{DeleteRange: &store.DeleteRange{Key: key.Draw(r, "key"), End: []byte{0}}}
		})
		st := store.New()
		for range rapid.IntRange(0, 30).Draw(r, "commands") {
			c := store.Command{Txn: &store.Txn{Then: rapid.SliceOfN(op, 1, 3).Draw(r, "ops")}}
			switch rapid.IntRange(0, 15).Draw(r, "kind") {
			case 10:
				c = store.Command{Compact: &store.Compact{Revision: store.Revision(rapid.Int64Range(1, int64(st.Revision())).Draw(r, "at"))}}
			case 11:
				c = store.Command{Raise: &store.Raise{By: 1 << 40}}
			case 12:
				c = store.Command{LeaseRevoke: &store.LeaseRevoke{ID: id.Draw(r, "lease")}}
			case 13, 14, 15:
				c = store.Command{LeaseGrant: &store.LeaseGrant{ID: id.Draw(r, "lease"), TTL: 60}}
			}
			st.Execute(&c)
		}
		file := exported(t, st)
		for _, data := range [][]byte{file, file[:len(file)/sector*sector]} { // also as etcdutl leaves it
			again, err := restore(t, write(t, path, data))
			if err != nil {
				r.Fatal(err)
			}
			if got, want := describe(again), describe(st); !slices.Equal(got, want) {
				r.Fatalf("got  %q\nwant %q", got, want)
			}
		}
	})
}

// Goal: bbolt takes the pages of an export, and can change them. Method: a tree with two levels
// of branches and values of many pages; check it, delete most of it, and check again.
func TestExport_IsADatabaseOfBbolt(t *testing.T) {
	st := store.New()
	for i := range 2000 {
		st.Execute(&store.Command{Put: &store.Put{Key: fmt.Append(nil, i), Value: make([]byte, 1000+100_000*(i%500/499))}})
	}
	path := write(t, filepath.Join(t.TempDir(), "db"), exported(t, st))
	if _, err := restore(t, path); err != nil {
		t.Fatal(err)
	}
	db, err := bolt.Open(path, 0, &bolt.Options{NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	for _, want := range []struct{ keys, depth int }{{2000, 3}, {1, 1}} {
		err := db.Update(func(tx *bolt.Tx) (err error) {
			for damage := range tx.Check() {
				t.Error(damage)
			}
			b := tx.Bucket([]byte(etcdfile.KeyBucket))
			if s := b.Stats(); s.KeyN != want.keys || s.Depth != want.depth {
				t.Errorf("%d keys at depth %d, want %v", s.KeyN, s.Depth, want)
			}
			for rev := store.Revision(3); rev <= st.Revision() && err == nil; rev++ {
				err = b.Delete(etcdfile.Position{Revision: rev}.Bytes())
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

// Goal: a snapshot that is cut off or changed is refused. Method: cut it at and between sectors,
// and change a byte in each.
func TestOpen_RefusesDamagedSnapshots(t *testing.T) {
	whole, err := os.ReadFile("testdata/etcd-3.4.db")
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "db")
	for at := 0; at < len(whole)-sector; at += sector {
		changed := slices.Clone(whole)
		changed[at+40] ^= 1
		for how, data := range map[string][]byte{"cut": whole[:at], "cut like a hash": whole[:at+32], "cut inside": whole[:at+100], "changed": changed} {
			if _, err := restore(t, write(t, path, data)); err == nil {
				t.Errorf("%s at %d: no error", how, at)
			}
		}
	}
	write(t, path, append(slices.Clone(whole[:len(whole)-1]), ^whole[len(whole)-1]))
	f, err := Open(t.Context(), path, Options{SkipHash: true})
	if err != nil || f.Hashed || f.Close() != nil {
		t.Errorf("with SkipHash: %v", err)
	}
}

// Goal: no damage to the structure of a file without a hash makes the reader crash or loop, or
// lose a key. Method: set each byte of the heads and first elements of all nodes to the number of a
// page, among them the node's own, and to the largest value.
func TestOpen_SurvivesDamagedPages(t *testing.T) {
	testenv.Long(t)
	const keys, pageSize = 12, 4096
	var records []record
	for i := range int64(keys) {
		records = append(records, put(2+i, 0, fmt.Sprintf("%0500d", i), 2+i, 1, 0))
	}
	path := database(t, records...)
	whole, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	cycles := 0
	for page := 2; page < len(whole)/pageSize && order.Uint64(whole[page*pageSize:]) == uint64(page); page++ {
		for at := range etcdfile.NodeHeadSize + 2*etcdfile.ElementSize {
			for _, b := range []byte{byte(page), 0xff} {
				changed := slices.Clone(whole)
				changed[page*pageSize+at] = b
				st, err := restore(t, write(t, path, changed))
				if err == nil && st.Keys() != keys {
					t.Errorf("byte %d of page %d = %d: %d keys and no error", at, page, b, st.Keys())
				}
				if err != nil && strings.Contains(err.Error(), "used twice") {
					cycles++
				}
			}
		}
	}
	if cycles == 0 {
		t.Error("no change made a cycle")
	}
}

// Goal: the database of a running etcd, and that of another program, are refused with the cause.
// Method: open a new database with bbolt, and read it while it is open and afterwards.
func TestOpen_RefusesOtherDatabases(t *testing.T) {
	path := filepath.Join(t.TempDir(), "db")
	db, err := bolt.Open(path, 0o600, nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := restore(t, path); !errors.Is(err, ErrInUse) {
		t.Errorf("while it is open: %v", err)
	}
	db.Close()
	if _, err := restore(t, path); err == nil || !strings.Contains(err.Error(), "not one of etcd") {
		t.Errorf("without buckets: %v", err)
	}
}
