package engine

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"veche/internal/dev/testenv"
)

// Goal: a read of a file that went with the directory, and is not open, waits. It must not report damage, which ends the server.
func TestFolder_ReadWaitsForTheDirectory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var gone atomic.Bool
		cfg := testConfig(filled(t))
		cfg.Gone = gone.Load
		f, err := OpenFolder(cfg)
		testenv.Check(t, err)
		defer func() { _ = f.Close() }()
		gone.Store(true)
		time.AfterFunc(time.Minute, f.Abandon)
		if _, err := f.Get(idOf(0)); !errors.Is(err, ErrGone) {
			t.Error("the read has ended with", err)
		}
	})
}

// Goal: a read that misses a removed file does not close its last copy. Method: remove files that are only
// pinned, read before any scrub, and restart.
func TestFolder_SavesPinnedFilesBeforeItClosesThem(t *testing.T) {
	fs := filled(t)
	cfg := testConfig(fs)
	cfg.Files, cfg.Gone = 1000, func() bool { return false }
	f, err := OpenFolder(cfg)
	testenv.Check(t, err)
	defer func() { _ = f.Close() }()
	for _, name := range named(fs, testDir, blobSuffix) {
		check(fs.Remove(name))
	}
	if _, err := f.Get(idOf(0)); !f.WasDamaged() {
		t.Fatal("the read has not missed its file:", err)
	}
	if n := mend(t, f, fs, folderValues); n > 0 {
		t.Errorf("%d values are lost", n)
	}
}
