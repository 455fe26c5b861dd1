package engine

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"sync"
	"sync/atomic"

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
	// After a rewrite, the header has the former number of blocks, and another column has the new place of each.
	indexHeaderBytes   = 4
	indexMovesColumn   = 0
	indexOffsetsColumn = 1
)

func (f *files) blobPath(number fmt.Stringer) string {
	return f.PathJoin(f.e.cfg.Dir, number.String()+blobSuffix)
}

// openBlob opens a blob file and reads its footer.
func (f *files) openBlob(name string, opts ...vfs.OpenOption) (*checkedBlob, error) {
	file, err := f.openOrPinned(name, opts...)
	if err != nil {
		return nil, err
	}
	checked := &checkedBlob{File: &readAhead{File: file}, name: name, number: blobNumber(f.PathBase(name)), faults: f.e.cfg.faults}
	var options blob.FileReaderOptions
	cached := f.e.cache.NewHandle()
	options.CacheOpts.CacheHandle = cached
	checked.release = func() { f.lent.remove(checked); cached.Close() }
	readable, err := sstable.NewSimpleReadable(checked)
	if err == nil {
		checked.reader, err = blob.NewFileReader(context.Background(), readable, options)
	}
	if err == nil {
		checked.index = int64(checked.reader.IndexHandle().Offset)
		return checked, nil
	}
	_ = checked.Close()
	return nil, damagedIfCorrupt(name, err)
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

	number  uint64
	reader  *blob.FileReader // keeps the index in Pebble's cache
	release func()           // called by Close

	// badIndex means that a batch could not read the index. Each further try could cost a search for a flipped bit.
	badIndex atomic.Bool

	open   sync.RWMutex // held for reading while a batch uses the file; guards: closed
	closed bool
}

func (f *checkedBlob) Close() error {
	f.open.Lock()
	defer f.open.Unlock()
	if !f.closed {
		f.closed = true
		f.release()
	}
	return f.File.Close()
}

// findBlock returns the place of the block with an id, or a size of 0. A rewrite joins blocks, so first
// is how many values precede those of id.
func (f *checkedBlob) findBlock(id int) (offset int64, size, first int) {
	if f.badIndex.Load() {
		return 0, 0, 0
	}
	index, err := f.reader.ReadIndexBlock(context.Background(), block.NoReadEnv, nil)
	if err != nil {
		f.badIndex.Store(true)
		f.faults.note(f.name, f.index)
		return 0, 0, 0
	}
	defer index.Release()
	columns := colblk.DecodeBlock(index.BlockData(), indexHeaderBytes)
	if ids := int(binary.LittleEndian.Uint32(index.BlockData())); id < ids {
		moved := colblk.DecodeColumn(&columns, indexMovesColumn, ids, colblk.DataTypeUint, colblk.DecodeUnsafeUints).At(id)
		id, first = int(moved&math.MaxInt32), int(moved>>32&math.MaxInt32)
	}
	if id >= columns.Rows() {
		return 0, 0, 0
	}
	offsets := blockOffsets(&columns)
	return int64(offsets.At(id)), int(offsets.At(id+1) - offsets.At(id)), first
}

func blockOffsets(index *colblk.BlockDecoder) colblk.UnsafeUints {
	return colblk.DecodeColumn(index, indexOffsetsColumn, index.Rows()+1, colblk.DataTypeUint, colblk.DecodeUnsafeUints)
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
	file, err := f.openBlob(name)
	if err != nil {
		return err
	}
	defer file.Close()
	ctx, pool := context.Background(), new(block.BufferPool)
	pool.Init(2)
	defer pool.Release()
	env := block.ReadEnv{BufferPool: pool}
	index, err := file.reader.ReadIndexBlock(ctx, env, nil)
	if err != nil {
		return err
	}
	defer index.Release()
	columns := colblk.DecodeBlock(index.BlockData(), indexHeaderBytes)
	offsets := blockOffsets(&columns)
	for i := range columns.Rows() {
		b, err := file.reader.ReadValueBlock(ctx, env, nil, block.Handle{Offset: offsets.At(i), Length: offsets.At(i+1) - offsets.At(i) - block.TrailerLen})
		if err != nil {
			return err
		}
		b.Release()
	}
	return nil
}

// endRewrite receives the errors of rewrites, which are no background errors to Pebble.
func (e *Engine) endRewrite(info pebble.BlobFileRewriteInfo) {
	if info.Err == nil {
		e.files.lent.renumber(uint64(info.Input.BlobFileID), uint64(info.Output.DiskFileNum))
	} else if !errors.Is(info.Err, pebble.ErrCancelledCompaction) {
		_ = e.report(info.Err)
	}
}
