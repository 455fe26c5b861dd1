package engine

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math/bits"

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
	file, err := f.FS.Open(name, opts...)
	if err != nil {
		return nil, nil, err
	}
	file = checkedBlob{&readAhead{File: file}, name}
	var r *blob.FileReader
	readable, err := sstable.NewSimpleReadable(file)
	if err == nil {
		r, err = blob.NewFileReader(context.Background(), readable, blob.FileReaderOptions{})
	}
	if err == nil {
		return file, r, nil
	}
	_ = file.Close()
	return nil, nil, damagedIfCorrupt(name, err)
}

// A checkedBlob verifies the large blocks that are read from a blob file. If Pebble finds a wrong checksum,
// it tries to flip each of 300,000 bits, which takes 20 s for a block of 512 KiB.
type checkedBlob struct {
	vfs.File
	name string
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// ReadAt expects a large read to be one block, which ends with its CRC-32C as LevelDB masks it.
func (f checkedBlob) ReadAt(p []byte, off int64) (int, error) {
	n, err := f.File.ReadAt(p, off)
	if err != nil || n < checkedBlockMin {
		return n, err
	}
	sum := bits.RotateLeft32(crc32.Checksum(p[:n-crc32.Size], castagnoli), 17) + 0xa282ead8
	if sum != binary.LittleEndian.Uint32(p[n-crc32.Size:]) {
		return 0, damaged(f.name, fmt.Errorf("the block at offset %d has a wrong checksum", off))
	}
	return n, nil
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

// checkRewrite makes the Engine fail unless all blocks of the file to be rewritten are intact.
func (f *files) checkRewrite() {
	name := f.rewriting.Load().(string)
	if err := f.readBlocks(name); err != nil {
		f.e.fail(f.e.explain(damagedIfCorrupt(name, err)))
	}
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
		e.fail(e.explain(info.Err))
	}
}
