package daemon

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"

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

// hungFS tells its free space once for each value in a channel.
type hungFS struct {
	vfs.FS
	free chan uint64
}

func (f hungFS) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{AvailBytes: <-f.free, TotalBytes: 1 << 30}, nil
}

// Goal: the metrics repeat the last sizes while the file system hangs.
func TestVolume_MetricsOutlastAHungFileSystem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs, registry := hungFS{vfs.Default, make(chan uint64, 1)}, prometheus.NewRegistry()
		defer close(fs.free)
		fs.free <- 77
		registry.MustRegister(volume{on: &platform.Platform{Values: fs}, dir: t.TempDir()}.metrics())
		if all, err := registry.Gather(); err != nil || len(all) != 3 || all[1].GetMetric()[0].GetGauge().GetValue() != 77 {
			t.Errorf("got %v, %v", all, err)
		}
	})
}
