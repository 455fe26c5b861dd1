package engine

import (
	"context"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/sstable/blob"
	"github.com/cockroachdb/pebble/v2/sstable/block"
	"github.com/cockroachdb/pebble/v2/sstable/colblk"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// Pebble 2.1 panics if a blob file is missing, if its footer is damaged, or if it cannot read a block
// during a rewrite, and it may do so in its own goroutines. So files finds such damage first.

const (
	blobSuffix = ".blob"
	// rewriteCategory is that of the file that replaces a blob file.
	rewriteCategory = "pebble-blob-file-rewrite"
	// The index of a blob file has a header, and a column with the offsets of its blocks and their end.
	indexHeaderBytes   = 4
	indexOffsetsColumn = 1
)

func (f *files) blobPath(number fmt.Stringer) string {
	return f.PathJoin(f.e.cfg.Dir, number.String()+blobSuffix)
}

// openBlob opens a blob file and reads its footer. Closing the file also ends the reader.
func (f *files) openBlob(name string, opts ...vfs.OpenOption) (vfs.File, *blob.FileReader, error) {
	file, err := f.openOrPinned(name, opts...)
	if err != nil {
		return nil, nil, err
	}
	checked := &checkedBlob{File: &readAhead{File: file}, name: name, faults: f.e.cfg.faults}
	var r *blob.FileReader
	readable, err := sstable.NewSimpleReadable(checked)
	if err == nil {
		r, err = blob.NewFileReader(context.Background(), readable, blob.FileReaderOptions{})
	}
	if err == nil {
		checked.index = int64(r.IndexHandle().Offset)
		return checked, r, nil
	}
	_ = file.Close()
	return nil, nil, damagedIfCorrupt(name, err)
}

// A checkedBlob verifies the blocks that are read from a blob file.
//
// It passes a damaged block of values off as intact, if its shape is. The other values in it can then be read,
// and the file can be rewritten. The hash in its id still shows which value is damaged.
//
// Other damage is an error. If Pebble found the wrong checksum, it would try to flip each of 300,000 bits,
// which takes 20 s for a block of 512 KiB.
type checkedBlob struct {
	vfs.File
	name   string
	index  int64 // the offset of the index, before which each read is one block of values
	faults *faults
}

func (f *checkedBlob) ReadAt(p []byte, off int64) (int, error) {
	n, err := f.File.ReadAt(p, off)
	switch {
	case err != nil, off >= f.index && n < checkedBlockMin, intact(p):
		return n, err
	case off < f.index && wellFormed(p):
		seal(p)
		f.faults.note(f.name, off)
		return n, nil
	}
	return 0, damaged(f.name, fmt.Errorf("the block at offset %d has a wrong checksum", off))
}

func damagedIfCorrupt(name string, err error) error {
	if pebble.IsCorruptionError(err) {
		return damaged(name, err)
	}
	return err
}

// beginRewrite is called under Pebble's lock, so the check waits until the new file is created.
func (f *files) beginRewrite(info pebble.BlobFileRewriteInfo) {
	f.rewriting.Store(f.blobPath(info.Input.DiskFileNum))
}

// checkRewrite returns an error unless Pebble can read all blocks of the file to be rewritten.
func (f *files) checkRewrite() error {
	name := f.rewriting.Load().(string)
	return f.e.report(damagedIfCorrupt(name, f.readBlocks(name)))
}

func (f *files) readBlocks(name string) error {
	file, r, err := f.openBlob(name)
	if err != nil {
		return err
	}
	defer file.Close()
	ctx, pool := context.Background(), new(block.BufferPool)
	pool.Init(2)
	defer pool.Release()
	env := block.ReadEnv{BufferPool: pool}
	index, err := r.ReadIndexBlock(ctx, env, nil)
	if err != nil {
		return err
	}
	defer index.Release()
	columns := colblk.DecodeBlock(index.BlockData(), indexHeaderBytes)
	offsets := colblk.DecodeColumn(&columns, indexOffsetsColumn, columns.Rows()+1, colblk.DataTypeUint, colblk.DecodeUnsafeUints)
	for i := range columns.Rows() {
		b, err := r.ReadValueBlock(ctx, env, nil, block.Handle{Offset: offsets.At(i), Length: offsets.At(i+1) - offsets.At(i) - block.TrailerLen})
		if err != nil {
			return err
		}
		b.Release()
	}
	return nil
}

// endRewrite receives the errors of rewrites, which are no background errors to Pebble.
func (e *Engine) endRewrite(info pebble.BlobFileRewriteInfo) {
	if info.Err != nil && !errors.Is(info.Err, pebble.ErrCancelledCompaction) {
		_ = e.report(info.Err)
	}
}
