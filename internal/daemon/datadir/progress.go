package datadir

import (
	"context"
	"io"
	"strings"
	"sync"

	"veche/wal"
)

// ProgressMin is the size from which the work on a file shows its progress.
const ProgressMin = 16 << 20

// Progress is called very often with how many bytes of a step are done. It may be nil.
type Progress func(step string, done, total int64)

// Of returns the function that reports a step, unless that is small, and returns the error of ctx.
func (p Progress) Of(ctx context.Context, step string) func(done, total int64) error {
	return func(done, total int64) error {
		if p != nil && total >= ProgressMin {
			p(step, done, total)
		}
		return ctx.Err()
	}
}

// A MeteredReader reports how much of a total was read, until that returns an error.
type MeteredReader struct {
	io.Reader
	done, Total int64
	Report      func(done, total int64) error
}

// Read reports the progress, and then reads.
func (r *MeteredReader) Read(p []byte) (int, error) {
	if err := r.Report(r.done, r.Total); err != nil {
		return 0, err
	}
	n, err := r.Reader.Read(p)
	r.done += int64(n)
	return n, err
}

// A MeteredFS reports how far snapshot files are read, which is most of the work of opening a log,
// copying it or starting from it. An error of the report fails the read.
type MeteredFS struct {
	wal.FS
	mu     sync.Mutex                    // guards: Report, also while it is called
	Report func(done, total int64) error // may be nil
}

// ReportTo sets what the next reads are reported to, which may be nil.
func (m *MeteredFS) ReportTo(report func(done, total int64) error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.Report = report
}

// Unwrap lets a scrub read the disk.
func (m *MeteredFS) Unwrap() wal.FS { return m.FS }

// Open opens a file, whose reads are reported if it is a snapshot.
func (m *MeteredFS) Open(name string) (wal.File, error) {
	f, err := m.FS.Open(name)
	if err != nil || !strings.HasSuffix(name, ".snap") {
		return f, err
	}
	size, _ := f.Size() // the log asks again, and reports the error
	return meteredFile{f, m, size}, nil
}

type meteredFile struct {
	wal.File
	fs   *MeteredFS
	size int64
}

func (f meteredFile) ReadAt(p []byte, off int64) (n int, err error) {
	f.fs.mu.Lock()
	if f.fs.Report != nil {
		err = f.fs.Report(off, f.size)
	}
	f.fs.mu.Unlock()
	if err != nil {
		return 0, err
	}
	return f.File.ReadAt(p, off)
}
