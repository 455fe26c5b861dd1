package engine

import (
	"math"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
)

const (
	// entryOverhead is the most that an entry takes in a buffer besides its id and value.
	entryOverhead = 128
	// openFilesMax limits Pebble's open files.
	openFilesMax = 256
	// garbageRatio is the part of the files that may be dropped values.
	garbageRatio = 0.1
)

// bufferBytes returns the size of a write buffer. One is filled while another is flushed.
func bufferBytes(memory int64) int { return int(memory / 4) }

func options(fs vfs.FS, memory int64) *pebble.Options {
	o := &pebble.Options{
		FS: fs, DisableWAL: true, FormatMajorVersion: pebble.FormatValueSeparation, MaxOpenFiles: openFilesMax,
		CacheSize: memory, MemTableSize: uint64(bufferBytes(memory)), // the cache includes the buffers
		MemTableStopWritesThreshold: math.MaxInt16, L0StopWritesThreshold: math.MaxInt16, // see Engine.write
	}
	o.TargetFileSizes[0] = 16 << 20
	o.Experimental.EnableColumnarBlocks = func() bool { return true }
	o.Experimental.ValueSeparationPolicy = func() pebble.ValueSeparationPolicy {
		return pebble.ValueSeparationPolicy{Enabled: true, MinimumSize: 1, MaxBlobReferenceDepth: 1000, TargetGarbageRatio: garbageRatio}
	}
	o.ApplyCompressionSettings(func() pebble.DBCompressionSettings { return pebble.UniformDBCompressionSettings(sstable.NoCompression) })
	return o
}

// isEmptyFlush reports whether the error of a flush only means that there was nothing to write.
func isEmptyFlush(err error) bool { return strings.Contains(err.Error(), "empty table") }
