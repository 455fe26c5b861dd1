package daemon

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"time"

	"veche/host"
	"veche/internal/consensus/capacity"
	"veche/internal/daemon/cli"
	"veche/internal/daemon/datadir"
	"veche/internal/daemon/repair"
	"veche/internal/service"
	"veche/internal/state/values"
	"veche/internal/state/values/engine"
	"veche/raft"
)

// diskValues are the large values of a member.
type diskValues struct {
	*values.Disk
	engine *engine.Folder
	failed chan struct{} // closed at the first error of the Disk
}

// newValues opens the large values in the data directory, which must be locked.
func (s *start) newValues() (*diskValues, error) {
	c, shares := s.cfg, capacity.Divide(s.limit.Bytes)
	s.wal.Require(datadir.ValuesName)
	e, err := engine.OpenFolder(engine.Config{
		Dir: filepath.Join(c.DataDir, datadir.ValuesName), Notes: filepath.Join(c.DataDir, datadir.NotesName),
		FS: c.Platform.Values, Memory: shares.Engine, Files: s.shares.values, Reserve: s.volume.reserve, Log: s.Log,
		Gone: s.wal.Gone,
	})
	if err != nil {
		return nil, err
	}
	v := &diskValues{engine: e, failed: make(chan struct{})}
	v.Disk = values.New(e, cmp.Or(int64(c.ValuesInMemory), shares.Values), func(error) { close(v.failed) })
	v.ScrubEvery(raft.Duration(c.ScrubEvery))
	return v, nil
}

// Err returns the first error of the values, also one of the engine's background work.
func (v *diskValues) Err() error { return cmp.Or(v.Disk.Err(), v.engine.Err()) }

// stopAtError waits for the end of a host, which it stops at the first error of the values.
func (v *diskValues) stopAtError(h *host.Host) {
	defer v.engine.Abandon() // a host that has failed waits for the engine
	for changed := h.Changed(); h.Err() == nil; changed = h.Changed() {
		select {
		case <-changed:
			continue
		case <-v.failed:
		case <-v.engine.Failed():
		case <-h.Done():
			return
		}
		h.Refused(v.Err())
	}
}

// saveMemory sets the garbage collector's target once values are on disk, until the host ends.
func (v *diskValues) saveMemory(h *host.Host, m *service.Machine) {
	for set := 0; os.Getenv("GOGC") == ""; {
		changed := service.NextChange(m)
		if percent := gcPercent(v.LargeSize()); v.InUse() && percent != set {
			debug.SetGCPercent(percent)
			set = percent
		}
		select {
		case <-changed:
			time.Sleep(saveMemoryEvery)
		case <-h.Done():
			return
		}
	}
}

// gcPercent returns the GOGC for a store with that many bytes on disk. Go's default would double a heap that is
// half buffers. But marking the index of a larger store takes most of the processor, unless it is rare.
func gcPercent(large int64) int { return int(min(max(large>>30, 1)*gcPercentPerGiB, 100)) }

// Close closes the engine.
func (v *diskValues) Close() error { return v.engine.Close() }

// valuesError returns the error of a server that cannot use its values. known is its configuration.
func (m *Member) valuesError(err error, known *raft.Configuration) error {
	c := m.cfg
	switch {
	case cli.IsFull(err):
		return c.fullError()
	case errors.Is(err, values.ErrNoValues):
		return cli.Failf("%v. %s", err, repair.NoValuesAdvice(c.DataDir))
	case !errors.Is(err, values.ErrDamaged):
		return cli.Failf("%v; remove the cause and start %s again; nothing that was confirmed is lost", err, c.Name)
	}
	text := fmt.Sprintf("%v. If the disk fails, copy %s to another one.", err, c.DataDir)
	switch others := len(slices.DeleteFunc(slices.Clone(known.Voters),
		func(id raft.NodeID) bool { return id == m.Self })); {
	case others == 0:
		return cli.Failf("%s Otherwise keep that directory, and restore a backup into a new one; see veche restore --help", text)
	case 2*others <= len(known.Voters):
		return cli.Failf("%s Otherwise the other voter has the only copy, and no majority; see veche recover --help", text)
	case c.isListed():
		return cli.Failf("%s %s To do so, move the directory aside, and start again", text, replaceOnlyIf)
	case c.AdvisesEtcdctl:
		return cli.Failf("%s %s %s", text, replaceOnlyIf, c.etcdRejoin())
	}
	at := m.otherClients(known.Members)
	return cli.Failf("%s %s Then move the directory aside, and run:\n  %s\n  %s", text, replaceOnlyIf, c.replaceCommand(c.Name, at), c.joinCommand(at))
}

const replaceOnlyIf = "Otherwise replace this member, but only while the others serve and report no damaged values."
