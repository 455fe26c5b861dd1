package engine

import (
	"fmt"
	"math"
	"runtime"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
)

// bufferBytes returns the size of a write buffer. One is filled while another is flushed.
func (c *Config) bufferBytes() int { return int(c.Memory / 4) }

// options returns Pebble's options. The caller must release their FileCache and Cache.
func (e *Engine) options() *pebble.Options {
	cached := e.files.readers.cacheSize()
	e.cache = pebble.NewCache(e.cfg.Memory)
	o := &pebble.Options{
		FS: e.files, Logger: logger{e}, DisableWAL: true, FormatMajorVersion: pebble.FormatValueSeparation,
		FileCache: pebble.NewFileCache(min(runtime.GOMAXPROCS(0), 1+cached/64), cached),
		Cache:     e.cache, MemTableSize: uint64(e.cfg.bufferBytes()), // the cache includes the buffers
		MemTableStopWritesThreshold: math.MaxInt16, L0StopWritesThreshold: math.MaxInt16, // see Engine.write
		L0CompactionThreshold: 2 * l0Depth, LBaseMaxBytes: baseLevelBytes, MaxManifestFileSize: manifestBytes,
		DisableTableStats: true, // they find garbage, as Shrink does, and retry a damaged table without a pause
		EventListener: &pebble.EventListener{
			BackgroundError:      func(err error) { _ = e.report(err) },
			DataCorruption:       func(c pebble.DataCorruptionInfo) { e.harm(damaged(c.Path, c.Details)) },
			BlobFileRewriteBegin: e.files.beginRewrite,
			BlobFileRewriteEnd:   e.endRewrite,
		},
	}
	for level := range o.TargetFileSizes {
		o.TargetFileSizes[level] = tableBytes
	}
	e.scheduler = &scheduler{e: e}
	o.Experimental.CompactionScheduler = e.scheduler
	o.Experimental.ReadSamplingMultiplier = -1 // a scan of the ids is no reason for a compaction
	o.Experimental.ValueSeparationPolicy = func() pebble.ValueSeparationPolicy {
		p := pebble.ValueSeparationPolicy{Enabled: true, MinimumSize: 1, MaxBlobReferenceDepth: math.MaxInt32, TargetGarbageRatio: math.Float64frombits(e.garbage.Load())}
		if e.merging.Load() {
			p.MaxBlobReferenceDepth = 1
		}
		return p
	}
	o.ApplyCompressionSettings(noCompression)
	return o
}

func noCompression() pebble.DBCompressionSettings {
	return pebble.UniformDBCompressionSettings(sstable.NoCompression)
}

// logger receives Pebble's messages.
type logger struct{ e *Engine }

func (l logger) Infof(format string, args ...any) {
	l.e.cfg.Log.Debug("Pebble reports", "text", fmt.Sprintf(format, args...))
}

func (l logger) Errorf(format string, args ...any) {
	if l.e.sound.Err() == nil {
		l.e.cfg.Log.Warn("Pebble reports an error", "text", fmt.Sprintf(format, args...))
	}
}

// Fatalf is called if the MANIFEST cannot be written. It may return, since Pebble can no longer change a file.
func (l logger) Fatalf(format string, args ...any) {
	l.e.fail(l.e.explain(fmt.Errorf(format, args...)))
}
