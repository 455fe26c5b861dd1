package daemon

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"veche/internal/cli"
	"veche/internal/format2/service"
	"veche/raft"
	"veche/wal"
)

// unknownToken is the token of a directory that was recovered from one of format 2, which
// stores none, or was restored without one. It matches every --cluster-token.
const unknownToken = "(recovered from format 2)"

// isFormat2 reports whether id was read from a directory of release 0ad6395.
func isFormat2(id wal.Identity) bool { return id.Cluster != raft.ClusterID{} }

// openLog opens the data directory, and converts it if it is of format 2.
func (c *Config) openLog(fs wal.FS, o *origin, opt wal.Options, log *slog.Logger) (*wal.Log, error) {
	if !isFormat2(o.id) {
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
func (c *Config) format2Origin(id wal.Identity) (*origin, error) {
	var old service.Origin
	name := filepath.Join(c.DataDir, service.OriginName)
	b, err := os.ReadFile(name)
	switch {
	case err == nil:
		if old, err = service.DecodeOrigin(b, id.Cluster); err != nil {
			return nil, cli.Failf("%s is damaged (%v); restore it from a copy, or replace this member: veche member replace %s", name, err, id.Name)
		}
	case errors.Is(err, os.ErrNotExist):
		peers := map[string]string{}
		for _, p := range c.peers {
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
		return nil, cli.Usagef("the data directory %s is of release 0ad6395, which did not store the founders of its cluster; "+
			"start this server once with the --name, --initial-cluster (or else --listen-peer) and --cluster-token that it had then", c.DataDir)
	}
	c.Name, id.Token = id.Name, c.ClusterToken
	return &origin{id: id, known: true, initial: old.Initial, format2: old}, nil
}

// lastStart returns when the survivor was last started. Boots of format 2 are not times, but
// every start wrote the identity.
func (r *Recovery) lastStart(log *wal.Log) time.Time {
	if info, err := os.Stat(filepath.Join(r.Dir, "identity")); err == nil && isFormat2(r.id) {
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
