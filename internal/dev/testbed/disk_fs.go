package testbed

import (
	"io"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/sys/unix"

	"veche/wal"
)

// logFS puts the real files of a log on the member's disk.
type logFS struct {
	wal.FS
	p *guest
}

func (l logFS) Create(name string) (wal.File, error) { return l.wrap(l.FS.Create(name)) }
func (l logFS) Open(name string) (wal.File, error)   { return l.wrap(l.FS.Open(name)) }
func (l logFS) SyncDir(string) error                 { return l.p.sync() }

func (l logFS) Lock(name string) (io.Closer, error) {
	l.p.hasLocked.Store(true)
	return l.FS.Lock(name)
}

func (l logFS) wrap(f wal.File, err error) (wal.File, error) {
	if err != nil {
		return nil, err
	}
	return logFile{f.(osFile), l.p}, nil
}

// osFile is a file of wal.OS.
type osFile interface {
	wal.File
	io.Seeker
	syscall.Conn // by which the log frees a part
	Name() string
}

type logFile struct {
	osFile
	p *guest
}

func (f logFile) Unwrap() wal.File { return f.osFile }
func (f logFile) Sync() error      { return f.p.sync() }

func (f logFile) ReadAt(p []byte, off int64) (int, error) {
	f.p.access(f.Name())
	return f.osFile.ReadAt(p, off)
}

// WriteAt needs space from the first hole on. The end of a file counts as one.
func (f logFile) WriteAt(p []byte, off int64) (int, error) {
	f.p.access(f.Name())
	hole, err := f.Seek(off, unix.SEEK_HOLE)
	if err != nil {
		hole = off // it is beyond the end
	}
	if err := f.p.admit(f.Name(), off+int64(len(p))-hole); err != nil {
		return 0, err
	}
	f.p.m.disk.writes.Add(1)
	return f.osFile.WriteAt(p, off)
}

// valuesFS puts the real files of Pebble on the member's disk. Its syncs take no time, since the state machine
// may wait for them while it holds a sync.RWMutex.
type valuesFS struct {
	vfs.FS
	p *guest
}

func (v valuesFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := v.FS.Create(name, category)
	if err != nil {
		return nil, err
	}
	return valuesFile{f, name, v.p}, nil
}

func (v valuesFS) GetDiskUsage(string) (vfs.DiskUsage, error) {
	free, total := uint64(v.p.free()), uint64(v.p.m.disk.bytes)
	return vfs.DiskUsage{AvailBytes: free, TotalBytes: total, UsedBytes: total - free}, nil
}

type valuesFile struct {
	vfs.File
	name string
	p    *guest
}

func (valuesFile) Sync() error     { return nil }
func (valuesFile) SyncData() error { return nil }

func (f valuesFile) Write(p []byte) (int, error) {
	if err := f.p.admit(f.name, int64(len(p))); err != nil {
		return 0, err
	}
	return f.File.Write(p)
}
