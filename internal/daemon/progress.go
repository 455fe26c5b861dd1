package daemon

import (
	"context"
	"io"
	"log/slog"
	"strings"
	"sync"
	"time"

	"veche/wal"
)

// Progress is called very often with how many bytes of a step are done. It may be nil.
type Progress func(step string, done, total int64)

// of returns the function that reports a step, unless that is small, and returns the error of ctx.
func (p Progress) of(ctx context.Context, step string) func(done, total int64) error {
	return func(done, total int64) error {
		if p != nil && total >= progressMin {
			p(step, done, total)
		}
		return ctx.Err()
	}
}

// logProgress returns a Progress that logs the beginning of each step, and then a line now and then.
func logProgress(log *slog.Logger) Progress {
	var current string
	var next time.Time
	return func(step string, done, total int64) {
		if now := time.Now(); step != current || now.After(next) {
			log.Info(step, "bytes", done, "total", total)
			current, next = step, now.Add(replayProgressEvery)
		}
	}
}

// A meteredReader reports how much of a total was read, until that returns an error.
type meteredReader struct {
	io.Reader
	done, total int64
	report      func(done, total int64) error
}

func (r *meteredReader) Read(p []byte) (int, error) {
	if err := r.report(r.done, r.total); err != nil {
		return 0, err
	}
	n, err := r.Reader.Read(p)
	r.done += int64(n)
	return n, err
}

// A meteredFS reports how far snapshot files are read, which is most of the work of opening a log,
// copying it or starting from it. An error of the report fails the read.
type meteredFS struct {
	wal.FS
	mu     sync.Mutex                    // guards: report, also while it is called
	report func(done, total int64) error // may be nil
}

// reportTo sets what the next reads are reported to, which may be nil.
func (m *meteredFS) reportTo(report func(done, total int64) error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.report = report
}

func (m *meteredFS) Open(name string) (wal.File, error) {
	f, err := m.FS.Open(name)
	if err != nil || !strings.HasSuffix(name, ".snap") {
		return f, err
	}
	size, _ := f.Size() // the log asks again, and reports the error
	return meteredFile{f, m, size}, nil
}

type meteredFile struct {
	wal.File
	fs   *meteredFS
	size int64
}

func (f meteredFile) ReadAt(p []byte, off int64) (n int, err error) {
	f.fs.mu.Lock()
	if f.fs.report != nil {
		err = f.fs.report(off, f.size)
	}
	f.fs.mu.Unlock()
	if err != nil {
		return 0, err
	}
	return f.File.ReadAt(p, off)
}
