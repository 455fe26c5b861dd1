package repair

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"slices"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/datadir"
	"veche/internal/rules/founding/restored"
	"veche/wal"
)

// Restored is what a restore for several members keeps in a data directory, beside the log. Until
// Settle, that log belongs to a cluster that does not exist, so no release serves from it.
type Restored struct {
	restored.State
	Path     string // of the file that was restored
	Stamp    string // of that file; see stampOf
	Identity wal.Identity
	Segment  int64 // the size of the log's first file
	Settled  bool  // the log is that of the cluster of Plan
}

// ReadRestored returns what a restore has left in dir, or nil.
func ReadRestored(dir string) (*Restored, error) {
	name := filepath.Join(dir, datadir.RestoredName)
	if !datadir.Exists(name) {
		return nil, nil
	}
	b, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	text, _, _ := bytes.Cut(b, []byte("\n"))
	r := new(Restored)
	if !bytes.Equal(b, withSum(text)) || json.Unmarshal(text, r) != nil {
		return nil, fmt.Errorf("%s is damaged", name)
	}
	return r, nil
}

func withSum(text []byte) []byte {
	return fmt.Appendf(nil, "%s\n%08x\n", text, crc32.ChecksumIEEE(text))
}

// Save replaces the file in dir, durably.
func (r *Restored) Save(dir string) error {
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	name := filepath.Join(dir, datadir.RestoredName)
	f, err := os.OpenFile(name+".tmp", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(withSum(text))
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := os.Rename(f.Name(), name); err != nil {
		return err
	}
	return cli.SyncDir(dir)
}

// Check reads the restored data in dir, and returns an error if they are damaged. The others would give up their
// own data for them, so they must not be offered then.
func (r *Restored) Check(fs wal.FS, dir string) error {
	l, err := wal.Read(fs, dir)
	if err != nil {
		return err
	}
	defer l.Close()
	if err := l.Salvaged(); err != nil {
		return err
	}
	file, err := l.OpenSnapshot(datadir.Group, r.Offer.Base.Index)
	if err != nil {
		return err
	}
	defer file.Close()
	_, err = io.Copy(io.Discard, file)
	return err
}

// Unadopted returns the folder of dir for restored data that the cluster does not begin with. It
// is a data directory that veche recover takes.
func (r *Restored) Unadopted(dir string) string {
	return filepath.Join(dir, fmt.Sprintf("%s-%08x", datadir.UnadoptedName, uint32(r.Offer.Disk)))
}

// Settle makes the log in dir that of the cluster whose plan was begun. It goes on where it was cut off.
func (r *Restored) Settle(fs wal.FS, dir string) error {
	begin := func(l *wal.Log) error {
		return l.Append([]wal.Record{{Group: datadir.Group, Write: r.Plan.Write(&r.Offer)}})
	}
	settle := r.replaceLog
	if r.Plan.Holds(&r.Offer) {
		settle = r.extendLog
	}
	if err := settle(fs, dir, begin); err != nil {
		return err
	}
	r.Settled = true
	return r.Save(dir)
}

// extendLog lets begin append to the restored log, unless it has.
func (r *Restored) extendLog(fs wal.FS, dir string, begin func(*wal.Log) error) error {
	l, err := wal.Open(fs, dir, r.Identity, wal.Options{SegmentBytes: r.Segment, Random: datadir.Random64, Boot: datadir.BootNow()})
	if err != nil {
		return err
	}
	switch {
	case l.Incarnation() != r.Offer.Disk:
		err = fmt.Errorf("%s belongs to another log", filepath.Join(dir, datadir.RestoredName))
	case l.Restored(datadir.Group).Hard.Cluster != r.Plan.Cluster:
		err = errors.Join(begin(l), l.Sync())
	}
	return errors.Join(err, l.Close())
}

// replaceLog moves the restored log aside, and lets begin fill a new one. That has the same
// incarnation, which the plan may name. The old one is removed unless it has more than the plan.
func (r *Restored) replaceLog(fs wal.FS, dir string, begin func(*wal.Log) error) error {
	aside := r.Unadopted(dir)
	if !datadir.Exists(aside, "identity") {
		if err := moveLog(fs, dir, aside); err != nil {
			return err
		}
	}
	if !datadir.Exists(dir, "identity") {
		opt := wal.Options{SegmentBytes: r.Segment, Random: func() uint64 { return uint64(r.Offer.Disk) }, Boot: datadir.BootNow()}
		if err := wal.Make(hiding{fs, func(name string, _ []string) bool { return !ofLog(name) }}, dir, r.Identity, opt, begin); err != nil {
			return err
		}
	}
	if r.Plan.Lacks(&r.Offer) {
		return nil
	}
	return os.RemoveAll(aside)
}

// ofLog reports whether wal.Make writes a file of that name.
func ofLog(name string) bool {
	return name == "identity" || name == "unfinished" || datadir.LogFileName.MatchString(name)
}

// moveLog moves the files of a log to another directory, durably, and its identity last.
func moveLog(fs wal.FS, from, to string) error {
	lock, err := fs.Lock(filepath.Join(from, "LOCK"))
	if err != nil {
		return err
	}
	defer lock.Close()
	names, err := fs.List(from)
	if err = errors.Join(err, fs.MkdirAll(to)); err != nil {
		return err
	}
	for _, group := range [][]string{slices.DeleteFunc(names, func(name string) bool { return !datadir.LogFileName.MatchString(name) }), {"identity"}} {
		for _, name := range group {
			if err := fs.Rename(filepath.Join(from, name), filepath.Join(to, name)); err != nil {
				return err
			}
		}
		if err := errors.Join(fs.SyncDir(to), fs.SyncDir(from)); err != nil {
			return err
		}
	}
	return nil
}

// hiding is a file system whose listings lack some names. hides also gets all that there are.
type hiding struct {
	wal.FS
	hides func(name string, all []string) bool
}

func (h hiding) List(dir string) ([]string, error) {
	all, err := h.FS.List(dir)
	return slices.DeleteFunc(slices.Clone(all), func(name string) bool { return h.hides(name, all) }), err
}
