package daemon

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/datadir"
	"veche/internal/daemon/repair"
	"veche/wal"
)

// forceNewCluster does what veche recover does, if --force-new-cluster is new on the command line.
// It leaves a directory that is empty, unreadable or another server's to the start.
func (c *Setup) forceNewCluster(ctx context.Context, log *slog.Logger) error {
	if !c.ForceNew {
		return nil
	}
	if id, known, _ := wal.ReadIdentity(wal.OS(), c.DataDir); (!known || !c.mayOwn(id)) && !datadir.HalfRecovered(c.DataDir) {
		return nil
	}
	mark := filepath.Join(c.DataDir, datadir.ForcedName)
	if _, err := os.Lstat(mark); err == nil {
		log.Warn("--force-new-cluster is ignored, since the last start had it too; leave it out, or remove the file to force a new cluster once more", "file", mark)
		return nil
	}
	if r, _ := repair.ReadRestored(c.DataDir); r != nil && !r.Settled { // the others may serve without this one
		log.Warn("--force-new-cluster is ignored, since this server was restored together with other members; to begin alone, restore it without a list of members")
		return c.recordForce() // the start begins anew once they have met
	}
	var report strings.Builder
	r := repair.Recovery{Dir: c.DataDir, Yes: true, Out: &report, Progress: logProgress(log), Rename: os.Rename, Force: true}
	log.Warn("--force-new-cluster: making this server the only member of a new cluster", "dir", c.DataDir)
	if err := r.Run(ctx); err != nil {
		return err
	}
	for line := range strings.Lines(report.String()) {
		if line = strings.Join(strings.Fields(line), " "); line != "" {
			log.Warn("--force-new-cluster", "result", line)
		}
	}
	return nil
}

// recordForce records in the data directory whether this start has the flag.
func (c *Setup) recordForce() error {
	var err error
	if c.ForceNew {
		err = datadir.Mark(c.DataDir, datadir.ForcedName)
	} else if err = os.Remove(filepath.Join(c.DataDir, datadir.ForcedName)); errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return cli.DiskError(err, c.DataDir, "the use of --force-new-cluster cannot be recorded")
	}
	return nil
}
