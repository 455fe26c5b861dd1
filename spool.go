package veche

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"

	"veche/wal"
)

const (
	// spoolSyncBytes limits what a spool has not synced, since a sync of the log may wait for it.
	spoolSyncBytes = 16 << 20

	// sumOfSummed is the CRC-32C of any bytes that end with the CRC-32C of those before.
	sumOfSummed = 0x48674bc7
)

// directory is a member's data directory.
type directory struct {
	fs   wal.FS
	path string
}

func (d directory) file(name string) string { return d.path + "/" + name }

// spool is a temporary file for what may not fit in memory. Package wal removes those that a
// crash has left. After an error a spool has no file, but still keeps count of what is written.
type spool struct {
	dir  directory
	name string
	file wal.File // nil before the first write
	err  error

	size int64
	sum  uint32 // the CRC-32C of all that was written
	head []byte // its first backupHeadBytes
}

// Write appends to the file.
func (s *spool) Write(p []byte) (int, error) {
	if s.err == nil && len(p) > 0 {
		if err := s.append(p); err != nil {
			s.remove()
			s.err = fmt.Errorf("write a temporary file in %s: %w", s.dir.path, err)
		}
	}
	s.size, s.sum = s.size+int64(len(p)), crc32.Update(s.sum, castagnoli, p)
	s.head = append(s.head, p[:min(len(p), backupHeadBytes-len(s.head))]...)
	if s.err != nil {
		return 0, s.err
	}
	return len(p), nil
}

func (s *spool) append(p []byte) (err error) {
	if s.file == nil {
		s.name = s.dir.file(fmt.Sprintf("spool-%016x.tmp", randomID()))
		if s.file, err = s.dir.fs.Create(s.name); err != nil {
			return err
		}
	}
	if _, err = s.file.WriteAt(p, s.size); err == nil && s.size%spoolSyncBytes+int64(len(p)) >= spoolSyncBytes {
		err = s.file.Sync()
	}
	return err
}

// section returns a reader of the bytes in a range, which it does not verify.
func (s *spool) section(from, to int64) *io.SectionReader {
	return io.NewSectionReader(s.file, from, to-from)
}

// copyTo writes the content to w, and fails at its end if that is not what was written.
func (s *spool) copyTo(w io.Writer) error {
	if s.err != nil {
		return s.err
	}
	sum := crc32.New(castagnoli)
	n, err := io.Copy(io.MultiWriter(w, sum), s.section(0, s.size))
	if err == nil && (n != s.size || sum.Sum32() != s.sum) {
		err = fmt.Errorf("the file %s is damaged", s.name)
	}
	return err
}

func (s *spool) verify() error { return s.copyTo(io.Discard) }

// pin returns the present content, which stays readable whatever happens to s. Close it.
func (s *spool) pin() *spool {
	c := *s
	if s.file != nil {
		c.file, c.err = s.dir.fs.Open(s.name)
	}
	return &c
}

func (s *spool) close() {
	if s.file != nil {
		_ = s.file.Close() // what matters was synced or is verified
		s.file = nil
	}
}

func (s *spool) remove() {
	if s.file != nil {
		s.close()
		_ = s.dir.fs.Remove(s.name) // or else the next start does
	}
}

// keep stores what write writes in a file with a checksum, durably and atomically.
func (d directory) keep(name string, write func(io.Writer) error) error {
	s := spool{dir: d}
	defer s.remove()
	err := write(&s)
	if err == nil {
		err = binary.Write(&s, binary.LittleEndian, s.sum)
	}
	if err == nil {
		err = s.file.Sync()
	}
	if err != nil {
		return err
	}
	s.close()
	if err := d.fs.Rename(s.name, d.file(name)); err != nil {
		return err
	}
	return d.fs.SyncDir(d.path)
}

// read verifies a file that keep has stored, and passes its content to use.
func (d directory) read(name string, use func(io.Reader) error) (err error) {
	s := spool{name: d.file(name), sum: sumOfSummed}
	if s.file, err = d.fs.Open(s.name); err != nil {
		return err
	}
	defer s.close()
	if s.size, err = s.file.Size(); err != nil {
		return err
	}
	if err := s.verify(); err != nil {
		return err
	}
	return use(s.section(0, s.size-crc32.Size))
}

func (d directory) has(name string) (bool, error) {
	f, err := d.fs.Open(d.file(name))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	return true, f.Close()
}

// remove removes a file durably.
func (d directory) remove(name string) error {
	if err := d.fs.Remove(d.file(name)); err != nil {
		return err
	}
	return d.fs.SyncDir(d.path)
}
