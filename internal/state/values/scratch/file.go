package scratch

import (
	"errors"
	"fmt"
	"hash/maphash"
	"os"

	"veche/internal/state/store"
)

// Budget is how many bytes of large values a command keeps in memory. Less data need no File.
const Budget = 4 << 20

// ErrFile is wrapped by the errors of a File, which say nothing about the data.
var ErrFile = errors.New("a temporary file cannot be used")

// A File implements store.Values with a file that has no name. It is for one goroutine.
type File struct {
	dir  string
	file *os.File // nil before the first Put
	size int64
	seed maphash.Seed
	at   map[uint64]int64 // the offsets of the values, by the hashes of their ids
}

// New returns a File that takes its space from the file system of a directory.
func New(dir string) *File {
	return &File{dir: dir, seed: maphash.MakeSeed(), at: map[uint64]int64{}}
}

// Put implements store.Values.
func (f *File) Put(id store.ValueID, value []byte) (err error) {
	if f.file == nil {
		if f.file, err = os.CreateTemp(f.dir, "veche-*.tmp"); err != nil {
			return fileError(err)
		}
		_ = os.Remove(f.file.Name()) // Windows refuses; see Close
	}
	if _, err := f.file.WriteAt(value, f.size); err != nil {
		return fileError(err)
	}
	f.at[maphash.Bytes(f.seed, id)] = f.size
	f.size += int64(len(value))
	return nil
}

// Get implements store.Values.
func (f *File) Get(id store.ValueID) ([]byte, error) {
	value := make([]byte, id.Size())
	if _, err := f.file.ReadAt(value, f.at[maphash.Bytes(f.seed, id)]); err != nil {
		return nil, fileError(err)
	}
	if !id.Matches(value) {
		return nil, fileError(fmt.Errorf("the disk of %s has changed a value", f.dir))
	}
	return value, nil
}

// Flush implements store.Values. It does nothing.
func (*File) Flush() error { return nil }

// Close frees the space. It may be called again.
func (f *File) Close() {
	if f.file != nil {
		_, _ = f.file.Close(), os.Remove(f.file.Name()) // the data are no longer needed
	}
	f.file, f.at = nil, nil
}

func fileError(err error) error { return fmt.Errorf("%w: %w", ErrFile, err) }
