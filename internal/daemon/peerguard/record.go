package peerguard

import (
	"bytes"
	"encoding/json"
	"errors"
	"log/slog"
	"maps"
	"os"
	"path/filepath"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/datadir"
	"veche/raft"
)

// A record is what a Guard keeps in the data directory. Without it, a client could take the place of a
// member that is down when this one starts, or get in while this one replays its log.
type record struct {
	Subjects map[raft.NodeID]string `json:"subjects"`
	AuthSeen uint64                 `json:"auth_seen"`
}

// readRecord returns the record in a data directory, or an empty one.
func readRecord(dir string, log *slog.Logger) record {
	var r record
	name := filepath.Join(dir, datadir.PeersName)
	b, err := os.ReadFile(name)
	if err == nil {
		err = json.Unmarshal(b, &r)
	}
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		log.Warn("the certificates of the members cannot be read, so they are learned again", "file", name, "err", err)
	}
	if err != nil || r.Subjects == nil {
		return record{Subjects: map[raft.NodeID]string{}}
	}
	return r
}

// record returns what is to be kept, and forgets the subjects of former members.
func (g *Guard) record() record {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.refresh(withRemoved)
	maps.DeleteFunc(g.subjects, func(id raft.NodeID, _ string) bool { return g.members[id] == nil })
	return record{Subjects: maps.Clone(g.subjects), AuthSeen: g.authSeen}
}

// A recorder writes the record of a data directory when it has changed.
type recorder struct {
	dir     string
	log     *slog.Logger
	saved   []byte
	failing bool
}

// save writes a record. A failure, as on a full disk, is logged once, and the next call tries again.
func (w *recorder) save(r record) {
	b, _ := json.Marshal(r) // only numbers and strings
	if bytes.Equal(b, w.saved) {
		return
	}
	name := filepath.Join(w.dir, datadir.PeersName)
	err := replaceFile(name, b)
	if err == nil {
		w.saved = b
	} else if !w.failing {
		w.log.Warn("the certificates of the members cannot be recorded; trying again", "file", name, "err", err)
	}
	w.failing = err != nil
}

// replaceFile gives a file new contents, durably and at once.
func replaceFile(name string, b []byte) error {
	f, err := os.CreateTemp(filepath.Dir(name), filepath.Base(name)+"-*.tmp")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name()) // fails once it is renamed
	_, err = f.Write(b)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := os.Rename(f.Name(), name); err != nil {
		return err
	}
	return cli.SyncDir(filepath.Dir(name))
}
