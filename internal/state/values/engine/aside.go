package engine

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"

	"github.com/cespare/xxhash/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"veche/internal/state/store"
	"veche/internal/state/values"
)

// The id of a value has its length and hash. So the blob files of a database suffice to find its values,
// whatever has happened to its tables and its MANIFEST. They are set aside under another name, and searched once.

const (
	asideSuffix = ".aside"
	// DamagedMark is an empty file in a folder that has been damaged, and so may lack all values.
	DamagedMark = "was-damaged"
	// searchPiece is how much is read at a time to find the next block, and sectorBytes how much a bad sector costs.
	searchPiece = 256 << 10
	sectorBytes = 4 << 10
	// blockBytesMax is more than a block with the largest value has.
	blockBytesMax = 64 << 20
)

// setAside renames the blob files of a closed database, and removes its other files. If it is interrupted, the
// database is still damaged, and the next call continues.
func setAside(fs vfs.FS, dir string) error {
	names, err := fs.List(dir)
	if err != nil {
		return err
	}
	if err := writeFile(fs, fs.PathJoin(dir, DamagedMark), func(io.Writer) error { return nil }); err != nil {
		return err
	}
	next := 0
	for _, name := range names {
		if n, err := strconv.Atoi(strings.TrimSuffix(name, asideSuffix)); err == nil {
			next = max(next, n)
		}
	}
	for _, name := range withSuffix(names, blobSuffix) {
		next++
		if err := fs.Rename(fs.PathJoin(dir, name), fs.PathJoin(dir, fmt.Sprintf("%06d%s", next, asideSuffix))); err != nil {
			return err
		}
	}
	if err := syncDir(fs, dir); err != nil {
		return err
	}
	return removeFiles(fs, dir, slices.DeleteFunc(names, func(name string) bool {
		return !strings.HasSuffix(name, ".sst") && !strings.HasPrefix(name, "marker.") && !strings.HasPrefix(name, manifestPrefix)
	}))
}

func withSuffix(names []string, suffix string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !strings.HasSuffix(name, suffix) })
}

func removeFiles(fs vfs.FS, dir string, names []string) error {
	for _, name := range names {
		if err := fs.Remove(fs.PathJoin(dir, name)); err != nil {
			return err
		}
	}
	return syncDir(fs, dir)
}

func syncDir(fs vfs.FS, name string) error {
	dir, err := fs.OpenDir(name)
	if err != nil {
		return err
	}
	defer dir.Close()
	return dir.Sync()
}

// An aside finds values in blob files that belong to no database.
type aside struct {
	fs    vfs.FS
	dir   string
	names []string
	size  int64 // of the files

	stop     context.CancelFunc
	searched chan struct{} // closed when places and err are complete
	places   []place       // in the order of comparePlaces
	err      error

	reading sync.Mutex // held while a file is open; guards: removed
	removed bool
}

// A place is where a value is.
type place struct {
	hash   uint64
	size   uint32
	file   uint32
	offset int64
	other  uint64 // a hash with a secret seed
}

func comparePlaces(a, b place) int {
	return cmp.Or(cmp.Compare(a.hash, b.hash), cmp.Compare(a.size, b.size))
}

// searchAside begins to search files. Their search must be ended with close.
func searchAside(fs vfs.FS, dir string, names []string) *aside {
	ctx, stop := context.WithCancel(context.Background())
	a := &aside{fs: fs, dir: dir, names: names, stop: stop, searched: make(chan struct{})}
	for _, name := range names {
		if info, err := fs.Stat(fs.PathJoin(dir, name)); err == nil {
			a.size += info.Size()
		}
	}
	go func() {
		defer close(a.searched)
		seed := maphash.MakeSeed()
		for i := 0; i < len(names) && a.err == nil; i++ {
			a.err = a.search(ctx, i, seed)
		}
		a.places = distinct(a.places)
	}()
	return a
}

// distinct sorts places, and keeps one for each value. It keeps none of different values with the same
// length and hash, which a client can forge.
func distinct(all []place) []place {
	slices.SortFunc(all, comparePlaces)
	kept := all[:0]
	for first, end := 0, 0; first < len(all); first = end {
		forged := false
		for ; end < len(all) && comparePlaces(all[end], all[first]) == 0; end++ {
			forged = forged || all[end].other != all[first].other
		}
		if !forged {
			kept = append(kept, all[first])
		}
	}
	return kept
}

// close ends the search. a may be nil.
func (a *aside) close() {
	if a != nil {
		a.stop()
		<-a.searched
	}
}

// remove removes the files.
func (a *aside) remove() error {
	a.close()
	a.reading.Lock()
	defer a.reading.Unlock()
	a.removed = true
	return removeFiles(a.fs, a.dir, a.names)
}

// search adds the places in a file.
func (a *aside) search(ctx context.Context, file int, seed maphash.Seed) error {
	f, err := a.fs.Open(a.fs.PathJoin(a.dir, a.names[file]))
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	r := blockReader{file: f, size: info.Size()}
	for at := int64(0); at < r.size && r.err == nil && ctx.Err() == nil; {
		h, b := r.blockAt(at)
		for i := 0; i < h.count; i++ {
			if value := b[h.offset(b, i):h.offset(b, i+1)]; len(value) > 0 {
				a.places = append(a.places, place{xxhash.Sum64(value), uint32(len(value)), uint32(file), at + h.offset(b, i), maphash.Bytes(seed, value)})
			}
		}
		if intact(b) {
			at += int64(len(b))
		} else { // its length may be wrong
			at = r.nextHead(at + 1)
		}
	}
	return cmp.Or(r.err, ctx.Err())
}

// get returns a value, values.ErrMissing, or values.ErrSearching.
func (a *aside) get(id store.ValueID) ([]byte, error) {
	select {
	case <-a.searched:
	default:
		return nil, values.ErrSearching
	}
	if a.err != nil {
		return nil, fmt.Errorf("the values in %s cannot be read: %w", a.dir, a.err)
	}
	wanted := place{hash: id.Hash(), size: uint32(id.Size())}
	if i, found := slices.BinarySearchFunc(a.places, wanted, comparePlaces); found {
		return a.read(a.places[i])
	}
	return nil, values.ErrMissing
}

func (a *aside) read(p place) ([]byte, error) {
	a.reading.Lock()
	defer a.reading.Unlock()
	if a.removed {
		return nil, values.ErrMissing
	}
	f, err := a.fs.Open(a.fs.PathJoin(a.dir, a.names[p.file]))
	if err != nil {
		return nil, fmt.Errorf("the values in %s cannot be read: %w", a.dir, err)
	}
	defer f.Close()
	r := blockReader{file: f, size: p.offset + int64(p.size)}
	return r.read(p.offset, int64(p.size)), r.err
}

// A blockReader reads a blob file that may have any damage.
type blockReader struct {
	file io.ReaderAt
	size int64
	buf  []byte
	err  error // other than that of a bad sector
}

// read returns up to n bytes, with zeros for bad sectors. They are valid until the next call.
func (r *blockReader) read(at, n int64) []byte {
	n = min(n, r.size-at)
	r.buf = slices.Grow(r.buf[:0], int(n))[:n]
	if _, err := r.file.ReadAt(r.buf, at); err == nil {
		return r.buf
	}
	for done := int64(0); done < n; {
		sector := r.buf[done:min(n, done+sectorBytes-(at+done)%sectorBytes)]
		if _, err := r.file.ReadAt(sector, at+done); errors.Is(err, syscall.EIO) || errors.Is(err, syscall.EBADMSG) || err == io.EOF {
			clear(sector)
		} else if err != nil {
			r.err = err
		}
		done += int64(len(sector))
	}
	return r.buf
}

// blockAt returns the block at an offset, or no values if there is nothing like one.
func (r *blockReader) blockAt(at int64) (blockHead, []byte) {
	h, ok := parseHead(r.read(at, blockHeadBytes))
	if !ok || int64(h.dataAt()) > r.size-at {
		return blockHead{}, nil
	}
	if n := h.size(r.read(at, int64(h.dataAt()))); n > 0 && n <= min(r.size-at, blockBytesMax) {
		if b := r.read(at, n); wellFormed(b) {
			return h, b
		}
	}
	return blockHead{}, nil
}

// nextHead returns the next offset at which a block may begin, or the size of the file.
func (r *blockReader) nextHead(at int64) int64 {
	for ; at < r.size && r.err == nil; at += searchPiece - blockHeadBytes {
		piece := r.read(at, searchPiece)
		for i := 0; ; i++ {
			n := bytes.Index(piece[i:], blockStart)
			if n < 0 {
				break
			}
			i += n
			if _, ok := parseHead(piece[i:]); ok {
				return at + int64(i)
			}
		}
	}
	return r.size
}
