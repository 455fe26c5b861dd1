package scratch

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"veche/internal/state/store"
)

// Goal: a store has the same snapshot with a File, which no name refers to, and whose damage is noticed.
func TestFile_KeepsValuesWithoutAName(t *testing.T) {
	dir := t.TempDir()
	f := New(dir)
	defer f.Close()
	plain, spilled := store.New(), store.NewOnDisk(f, 0)
	for k := range byte(20) {
		put := &store.Command{Put: &store.Put{Key: []byte{k % 7}, Value: bytes.Repeat([]byte{k}, 300+int(k))}}
		if err := errors.Join(plain.Execute(put).Err, spilled.Execute(put).Err); err != nil {
			t.Fatal(err)
		}
	}
	if left, _ := os.ReadDir(dir); len(f.at) != 20 || len(left) > 0 || !bytes.Equal(plain.Snapshot(), spilled.Snapshot()) {
		t.Fatalf("%d values are in the file, the directory has %v, or the snapshots differ", len(f.at), left)
	}
	if _, err := f.file.WriteAt([]byte("x"), 1000); err != nil {
		t.Fatal(err)
	}
	if err := spilled.WriteSnapshot(&bytes.Buffer{}); !errors.Is(err, ErrFile) {
		t.Errorf("with a changed value: %v", err)
	}
	if _, err := store.RestoreOnDisk(bytes.NewReader(plain.Snapshot()), New(filepath.Join(dir, "missing")), 0); !errors.Is(err, ErrFile) {
		t.Errorf("without a directory: %v", err)
	}
}
