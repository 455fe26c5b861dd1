package repair

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"veche/internal/daemon/datadir"
	"veche/internal/state/store"
)

// puts is an Import with that many versions of a key.
type puts int

func (n puts) Load(context.Context, store.Values) (*store.Store, error) {
	st := store.New()
	for range n {
		st.Execute(&store.Command{Put: &store.Put{Key: []byte("a")}})
	}
	return st, nil
}

func (puts) Verify(context.Context, *store.Store) error { return nil }

// restorationOf returns the restore of one of two members.
func restorationOf(t *testing.T, name string) *Restoration {
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	return &Restoration{File: file, Dir: t.TempDir(), Name: name, Cluster: "n1=127.0.0.1:1,n2=127.0.0.1:2", Out: io.Discard, Progress: func(string, int64, int64) {}}
}

// Goal: a restore deletes no file of the operator, whatever its extension, and can be repeated in a
// directory that waits for data, also beside what etcd has left there.
func TestRestore_KeepsOtherFiles(t *testing.T) {
	for _, moved := range []bool{false, true} {
		r := restorationOf(t, "n2")
		if err := r.Import(t.Context(), puts(1), Provenance{}); err != nil {
			t.Fatal(err)
		}
		files := []string{"etcd.snap"}
		if moved {
			files = append(files, datadir.EtcdKeptName, "config")
		}
		for _, name := range files {
			if err := os.WriteFile(filepath.Join(r.Dir, name), nil, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if err := r.Import(t.Context(), puts(1), Provenance{}); (err == nil) != moved {
			t.Errorf("beside %v: %v", files, err)
		}
		for _, name := range append(files, "identity") {
			if !datadir.Exists(r.Dir, name) {
				t.Errorf("beside %v: %s is gone", files, name)
			}
		}
	}
}

// Goal: a server that has lost its disk, and was kept from founding a cluster, can be restored.
func TestRestore_IntoAClaimedDirectory(t *testing.T) {
	r := restorationOf(t, "n2")
	if err := datadir.Mark(r.Dir, datadir.ClaimedName); err != nil {
		t.Fatal(err)
	}
	if err := r.Import(t.Context(), puts(1), Provenance{}); err != nil || datadir.Exists(r.Dir, datadir.ClaimedName) {
		t.Errorf("the restore: %v; the mark stays: %v", err, datadir.Exists(r.Dir, datadir.ClaimedName))
	}
}

// Goal: a second restore does not replace the last copy of the first one's data.
func TestRestore_KeepsDataWhoseFileIsGone(t *testing.T) {
	r := restorationOf(t, "n1")
	if err := errors.Join(r.Import(t.Context(), puts(2), Provenance{}), os.Remove(r.File)); err != nil {
		t.Fatal(err)
	}
	if err := r.Import(t.Context(), puts(1), Provenance{}); err == nil {
		t.Error("the data were replaced")
	}
}

// Goal: a restore that repeats an interrupted one keeps the files of the operator.
func TestRestore_AfterAnInterruptionKeepsOtherFiles(t *testing.T) {
	r := restorationOf(t, "n1")
	err := errors.Join(datadir.Mark(r.Dir, "unfinished"), datadir.Mark(r.Dir, "etcd.db"), r.Import(t.Context(), puts(1), Provenance{}))
	if err != nil || !datadir.Exists(r.Dir, "etcd.db") {
		t.Errorf("the restore: %v; the file stays: %v", err, datadir.Exists(r.Dir, "etcd.db"))
	}
}

// Goal: a second restore keeps the first one's data exactly if their file has changed. Method: it keeps its size and date, as on a failing disk.
func TestRestore_KeepsDataWhoseFileIsOverwritten(t *testing.T) {
	r := restorationOf(t, "n1")
	write := func(text string) error {
		return errors.Join(os.WriteFile(r.File, []byte(text), 0o600), os.Chtimes(r.File, time.Time{}, time.Unix(1, 0)))
	}
	restore := func() error { return r.Import(t.Context(), puts(1), Provenance{}) }
	if err := errors.Join(write("sound"), restore(), restore()); err != nil || datadir.Exists(r.Dir, "set-aside") {
		t.Fatalf("a repeated restore fails, or keeps a copy: %v", err)
	}
	if err := errors.Join(write("sOund"), restore()); err != nil || !datadir.Exists(r.Dir, "set-aside", "identity") {
		t.Errorf("the earlier data are not kept: %v", err)
	}
}
