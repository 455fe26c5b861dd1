package engine

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"veche/internal/state/store"
)

func batchConfig() Config {
	cfg := testConfig(vfs.NewMem())
	cfg.Files = 1000
	return cfg
}

// mustAgree compares a batch of the values below a number with a Get of each, which also opens their files.
func mustAgree(t *testing.T, e *Engine, to int) {
	t.Helper()
	var ids []store.ValueID
	var want [][]byte
	for n := range to {
		value, _ := e.Get(idOf(n))
		ids, want = append(ids, idOf(n)), append(want, value)
	}
	for n, got := range e.GetMany(ids) {
		if !bytes.Equal(got, want[n]) {
			t.Fatalf("value %d is %.20q, want %.20q", n, got, want[n])
		}
	}
}

// Goal: a batch finds all values of open files. Method: compare it with Get after puts in random order, after
// rewrites of the files, and after a restart.
func TestGetMany_AgreesWithGet(t *testing.T) {
	cfg := batchConfig()
	e := open(t, cfg)
	mustAgree(t, e, 2)
	for _, n := range rand.New(rand.NewPCG(1, 1)).Perm(100) {
		check(e.Put(idOf(n), valueOf(n)))
	}
	check(e.Flush())
	check(e.Put(idOf(100), valueOf(100))) // stays in the buffer
	mustAgree(t, e, 102)
	check(drop(e, odd))
	check(e.Shrink(t.Context()))
	awaitRewrites(e)
	if e.db.Load().Metrics().Compact.BlobFileRewriteCount == 0 {
		t.Fatal("no file was rewritten")
	}
	mustAgree(t, e, 102)
	check(e.Close())
	mustAgree(t, open(t, cfg), 102)
}

// Goal: a batch does not read a file that Pebble has closed since the lookup.
func TestGetMany_LeavesOutAClosedFile(t *testing.T) {
	e := open(t, batchConfig())
	check(fill(e, 0, 1))
	mustAgree(t, e, 1)
	places := make([]location, 1)
	check(e.use(func(db *pebble.DB) error { return e.locate(db, []store.ValueID{idOf(0)}, nil, places) }))
	check(e.Close())
	if value := new(blockBuffer).value(places[0]); value != nil || len(e.files.lent.files) > 0 {
		t.Errorf("the value is %.20q, and %d files are lent", value, len(e.files.lent.files))
	}
}

// Goal: no batch runs without room for the files that it may open.
func TestGetMany_NeedsSpareFiles(t *testing.T) {
	e := open(t, testConfig(vfs.NewMem()))
	if check(e.Put(idOf(0), valueOf(0))); e.GetMany([]store.ValueID{idOf(0)})[0] != nil {
		t.Error("the batch has run")
	}
}
