package etcdimport

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"time"

	bolt "go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"veche/internal/protocols/etcdfile"
)

const (
	// sector divides the size of every database, so a size that it does not divide shows a hash.
	sector = 512
	// hashPiece is how much is hashed between two reports of progress.
	hashPiece = 1 << 20
	// lockWait is how long Open waits for an etcd that is stopping to release its database.
	lockWait = time.Second
)

// ErrInUse is returned for the database of an etcd that is running.
var ErrInUse = errors.New("a running etcd uses it; stop that first, or take a snapshot: etcdctl snapshot save")

// Options are the settings of Open.
type Options struct {
	// SkipHash accepts a file whose hash is wrong.
	SkipHash bool
	// Progress, if not nil, is called often with the current step and how much of it is done.
	Progress func(step string, done, total int64)
}

// A File is an open snapshot, or a copy of etcd's member/snap/db.
type File struct {
	Facts
	db       *bolt.DB
	progress func(step string, done, total int64)
}

// Is reports whether a file begins like a database of etcd.
func Is(path string) bool {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return false // reading would take bytes from a pipe
	}
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	head := make([]byte, etcdfile.HeadSize)
	n, _ := io.ReadFull(f, head)
	return etcdfile.Is(head[:n])
}

// Open checks a file's hash, if it has one, and its structure, and reads its Facts. The error
// is a clause about the file.
func Open(ctx context.Context, path string, opt Options) (*File, error) {
	f := &File{progress: opt.Progress}
	if f.progress == nil {
		f.progress = func(string, int64, int64) {}
	}
	raw, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer raw.Close()
	size, err := f.checkHash(ctx, raw, opt.SkipHash)
	if err != nil {
		return nil, err
	}
	f.Bytes = size
	err = guarded(func() (err error) {
		f.db, err = bolt.Open(path, 0, &bolt.Options{ReadOnly: true, Timeout: lockWait})
		return err
	})
	switch {
	case errors.Is(err, bolterrors.ErrTimeout):
		return nil, ErrInUse
	case err != nil:
		return nil, fmt.Errorf("it is damaged or incomplete: %w", err)
	}
	err = f.view(func(tx *bolt.Tx) error {
		if tx.Size() > size {
			return fmt.Errorf("it is incomplete: it has %d of %d bytes", size, tx.Size())
		}
		readAhead(f.db, tx.Size())
		if err := f.checkPages(ctx, raw, tx); err != nil {
			return err
		}
		return f.readFacts(tx)
	})
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// Close closes the file.
func (f *File) Close() error { return f.db.Close() }

// checkHash verifies the hash at the end of a snapshot, and returns the size without it.
func (f *File) checkHash(ctx context.Context, raw *os.File, skip bool) (int64, error) {
	info, err := raw.Stat()
	if err != nil {
		return 0, err
	}
	rest := info.Size() % sector
	size := info.Size() - rest
	switch {
	case rest == 0 || skip:
		return size, nil
	case rest != sha256.Size:
		return 0, fmt.Errorf("it is incomplete or was changed: no snapshot of etcd has %d bytes", info.Size())
	}
	sum := sha256.New()
	for done := int64(0); done < size; done += hashPiece {
		f.progress("checking the hash", done, size)
		if _, err := io.CopyN(sum, raw, min(hashPiece, size-done)); err != nil || ctx.Err() != nil {
			return 0, errors.Join(err, ctx.Err())
		}
	}
	stored, err := io.ReadAll(raw)
	if err == nil && !bytes.Equal(stored, sum.Sum(nil)) {
		err = errors.New("it is damaged or incomplete: its hash is wrong")
	}
	f.Hashed = true
	return size, err
}

// view calls read with a transaction.
func (f *File) view(read func(*bolt.Tx) error) error {
	return guarded(func() error { return f.db.View(read) })
}

// guarded calls use, and returns a panic as an error. bbolt panics on damage, and its mapped
// memory faults if the file shrinks or the disk fails.
func guarded(use func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if p := recover(); p != nil {
			err = damaged("%v", p)
		}
	}()
	return use()
}

func damaged(format string, args ...any) error {
	return fmt.Errorf("it is damaged: "+format, args...)
}
