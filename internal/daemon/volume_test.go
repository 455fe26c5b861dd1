package daemon

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"testing"

	"veche/internal/daemon/datadir"
	"veche/internal/daemon/platform"
)

func TestVolume_MeasuresTheDataDirectory(t *testing.T) {
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, datadir.ValuesName), 0o700); err != nil {
		t.Fatal(err)
	}
	const unit = 64 << 10
	for name, size := range map[string]int{
		"notes.txt": 1, "0000000000000001.wal": 2, "0000000000000002.wal": 3, filepath.Join(datadir.ValuesName, "1.blob"): 7,
		"0000000000000001-0000000000000009.snap": 11, "0000000000000001-000000000000000a.snap": 13, "0000000000000001-000000000000000b.snap.tmp": 17,
	} {
		data := make([]byte, size*unit)
		rand.Read(data) // which no file system compresses
		if err := os.WriteFile(filepath.Join(dir, name), data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if v := newVolume(&platform.Platform{}, dir).Measure(); v.Log/unit != 5 || v.Values/unit != 7 || v.Snapshot/unit != 13 || v.Temporary/unit != 28 || v.Free == 0 {
		t.Errorf("%+v", v)
	}
}
