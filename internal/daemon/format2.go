package daemon

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/datadir"
	"veche/internal/daemon/datadir/format2/service"
	"veche/wal"
)

// openLog opens the data directory, and converts it if it is of format 2.
func (c *Setup) openLog(fs wal.FS, o *Origin, opt wal.Options, log *slog.Logger) (*wal.Log, error) {
	if !datadir.IsFormat2(o.id) {
		return wal.Open(fs, c.DataDir, o.id, opt)
	}
	log.Info("converting the data directory of release 0ad6395, which cannot open it afterwards", "dir", c.DataDir)
	began := time.Now()
	opt.Conversion.Group = o.format2.Convert
	l, err := wal.Open(fs, c.DataDir, o.id, opt)
	if err != nil {
		return nil, err
	}
	_ = os.Remove(filepath.Join(c.DataDir, service.OriginName)) // if it stays, it is ignored
	log.Info("converted the data directory", "took", time.Since(began).Round(time.Millisecond))
	if o.format2.Promote {
		log.Warn("this server had not finished joining; if it stays a learner, run: veche member promote " + c.Name)
	}
	return l, nil
}

// format2Origin is whoAmI for a directory of format 2.
func (c *Setup) format2Origin(id wal.Identity) (*Origin, error) {
	var old service.Origin
	name := filepath.Join(c.DataDir, service.OriginName)
	b, err := os.ReadFile(name)
	switch {
	case err == nil:
		if old, err = service.DecodeOrigin(b, id.Cluster); err != nil {
			return nil, cli.Failf("%s is damaged (%v); restore it from a copy. Or keep this directory, and if a majority of the voters runs without this member, replace it: veche member replace %s", name, err, id.Name)
		}
	case errors.Is(err, os.ErrNotExist):
		peers := map[string]string{}
		for _, p := range c.Peers {
			peers[p.Name] = p.Addr
		}
		old = service.Founder(peers, c.ClusterToken)
	default:
		return nil, cli.Failf("%v", err)
	}
	switch {
	case old.Removed:
		return nil, removedError(id.Name, c.DataDir)
	case old.Cluster != id.Cluster:
		return nil, cli.Usagef("the data directory %s was written by release 0ad6395, which did not store the founders of its cluster; "+
			"start this server once with the --name, --initial-cluster (or else --listen-peer) and --cluster-token that it had then", c.DataDir)
	}
	c.Name, id.Token = id.Name, c.ClusterToken
	return &Origin{id: id, known: true, initial: old.Initial, format2: old}, nil
}
