package repair

import (
	"os"
	"path/filepath"
	"time"

	"veche/internal/daemon/datadir"
	"veche/internal/daemon/datadir/format2/service"
	"veche/raft"
	"veche/wal"
)

// lastStart returns when the survivor was last started. Boots of format 2 are not times, but
// every start wrote the identity.
func (r *Recovery) lastStart(log *wal.Log) time.Time {
	if info, err := os.Stat(filepath.Join(r.Dir, "identity")); err == nil && datadir.IsFormat2(r.id) {
		return info.ModTime()
	}
	return time.UnixMilli(int64(log.Boot()))
}

// conversion returns how the survivor's directory is converted if it is of format 2. Its
// founders are not known here, and do not matter to a cluster that it founds alone.
func (r *Recovery) conversion() wal.Conversion {
	_, alone := raft.FoundAlone(r.self, 0, nil)
	alone.Members[0].Incarnation = 0
	return wal.Conversion{Group: service.Origin{Initial: alone}.Convert}
}
