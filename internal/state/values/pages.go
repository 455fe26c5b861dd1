package values

import (
	"errors"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"weak"

	"github.com/cespare/xxhash/v2"

	"veche/internal/state/store"
	"veche/wal"
)

// The values of the history leave memory in pages, which are appended to a file that is never synced. The budget of
// memory still counts them. So that file uses only space for which the member has no other use, and its pages return
// to memory when the disk fills. Only Tend writes, and no command waits for it.
//
// The garbage collector tells which pages are no longer needed. Once they are most of the file, the others move to a
// new one.

const (
	// A page has one of pageParts of the bytes that stay in memory.
	pageParts = 8
	// The file is replaced when it has twice the bytes of all pages, and slackFactor times those that stay in memory.
	slackFactor = 4

	pagesPrefix = "history-"
)

// IsPages reports whether a file of the data directory is that of Pages. The next start removes it.
func IsPages(name string) bool {
	return strings.HasPrefix(name, pagesPrefix) && strings.HasSuffix(name, ".tmp")
}

// Pages keeps the pages of a member's stores.
type Pages struct {
	fs     wal.FS
	dir    string
	recent int64 // the newest bytes stay in memory, where watches find the previous values
	wake   chan struct{}
	limit  atomic.Int64 // of the files together
	size   atomic.Int64 // of the files together
	closed atomic.Bool
	ahead  readAhead

	mu       sync.Mutex // guards: the rest of this group
	all      map[uint64]weak.Pointer[page]
	bytes    int64 // of all
	inMemory int64 // the part of bytes that is not in a file
	next     uint64

	// These belong to Tend.
	file    *pagesFile // nil if there is none
	files   int        // that were made
	written uint64     // the number of the first page that may be in memory
}

type pagesFile struct {
	wal.File
	name string
	size int64
}

// A page implements store.Page.
type page struct {
	number uint64
	*pageState
}

// A pageState outlasts its page until that is counted as garbage.
type pageState struct {
	size  int64
	place atomic.Pointer[pagePlace]
	sum   uint64 // XXH64, once it is in a file
}

// A pagePlace has either data or a file.
type pagePlace struct {
	data   []byte
	file   *pagesFile
	offset int64
}

func (p *page) Number() uint64   { return p.number }
func (p *page) InMemory() []byte { return p.place.Load().data }

// NewPages returns Pages for a data directory that keep some recent bytes in memory. They keep all until AllowPages.
func NewPages(fs wal.FS, dir string, recent int64) *Pages {
	return &Pages{
		fs: fs, dir: dir, recent: recent, wake: make(chan struct{}, 1), all: map[uint64]weak.Pointer[page]{},
		ahead: readAhead{most: int(max(aheadFactor*recent/aheadBlockBytes, aheadBlocksMin))},
	}
}

// PageTo makes the Disk a store.Pager. Call it before the Disk is used.
func (d *Disk) PageTo(p *Pages) { d.pages = p }

// AllowPages sets the most that the files of the pages may take. d may be nil.
func (d *Disk) AllowPages(bytes int64) {
	if d != nil && d.pages != nil {
		d.pages.limit.Store(bytes)
		d.pages.wakeIfDue()
	}
}

// PageBytes implements store.Pager.
func (d *Disk) PageBytes() int {
	if d.pages == nil {
		return 0
	}
	return int(max(d.pages.recent/pageParts, 1))
}

// PageOut implements store.Pager.
func (d *Disk) PageOut(data []byte) store.Page {
	s, p := d.pages, &page{pageState: &pageState{size: int64(len(data))}}
	p.place.Store(&pagePlace{data: data})
	s.mu.Lock()
	p.number = s.next
	s.all[p.number], s.next, s.bytes, s.inMemory = weak.Make(p), s.next+1, s.bytes+p.size, s.inMemory+p.size
	s.mu.Unlock()
	runtime.AddCleanup(p, s.forget, *p)
	s.wakeIfDue()
	return p
}

// ReadPage implements store.Pager. After an error the member must stop, and its restart rebuilds the pages.
func (d *Disk) ReadPage(number uint64, offset, size int, hash uint64) ([]byte, error) {
	if value := d.pages.ahead.cached(number, offset, size); value != nil && xxhash.Sum64(value) == hash {
		return value, nil
	}
	p := d.pages.get(number)
	for {
		at := p.place.Load()
		if at.data != nil {
			return at.data[offset:][:size:size], nil
		}
		if value := d.pages.ahead.missed(p, at, offset, size); value != nil && xxhash.Sum64(value) == hash {
			return value, nil
		}
		value, err := at.read(offset, size, hash)
		switch {
		case err == nil:
			return value, nil
		case d.pages.closed.Load():
			return nil, ErrClosed
		case p.place.Load() == at: // else it has moved meanwhile
			return nil, d.check(err)
		}
	}
}

// PeekPage implements store.Pager.
func (d *Disk) PeekPage(number uint64, offset int, into []byte) {
	if at := d.pages.get(number).place.Load(); at.file != nil {
		_, _ = at.file.ReadAt(into, at.offset+int64(offset)) // ReadPage follows for a value that is wrong
	}
}

// read returns some bytes of a page in a file, if they have a hash.
func (at *pagePlace) read(offset, size int, hash uint64) ([]byte, error) {
	data := make([]byte, size)
	switch n, err := at.file.ReadAt(data, at.offset+int64(offset)); {
	case n < size:
		return nil, fmt.Errorf("old values cannot be read from %s, which a start rebuilds: %w", at.file.name, err)
	case xxhash.Sum64(data) != hash:
		return nil, fmt.Errorf("the disk has changed old values in %s, which a start rebuilds", at.file.name)
	}
	return data, nil
}

// get returns a page, or nil if it is garbage.
func (s *Pages) get(number uint64) *page {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.all[number].Value()
}

// forget is called with a copy of a page that is garbage.
func (s *Pages) forget(p page) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.all, p.number)
	if s.bytes -= p.size; p.InMemory() != nil {
		s.inMemory -= p.size
	}
}

// move gives a page a new place.
func (s *Pages) move(p *page, to *pagePlace) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.inMemory += int64(len(to.data) - len(p.place.Swap(to).data))
	runtime.KeepAlive(p)
}

// due reports whether a page is to be written, and whether the file is to be given up.
func (s *Pages) due() (write, empty bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.inMemory > s.recent && s.fits(s.recent), s.size.Load() > min(s.limit.Load(), 2*s.bytes+slackFactor*s.recent)
}

// fits reports whether some bytes may be written. That ends well below the limit, so that a limit that varies does not
// move pages back and forth.
func (s *Pages) fits(bytes int64) bool { return s.size.Load()+bytes <= s.limit.Load()/2 }

func (s *Pages) wakeIfDue() {
	if write, empty := s.due(); write || empty {
		select {
		case s.wake <- struct{}{}:
		default:
		}
	}
}

// Woken returns a channel that receives a value when TendPages has work.
func (s *Pages) Woken() <-chan struct{} { return s.wake }

// TendPages writes pages, and frees the space that their file should not have. One goroutine calls it. After a failed
// write, which it returns, all pages are in memory.
func (d *Disk) TendPages() error {
	s := d.pages
	for d.Err() == nil {
		var err error
		switch write, empty := s.due(); {
		case empty:
			err = d.emptyPages(true)
		case !write:
			return nil
		default:
			p := s.oldest()
			if p == nil || !s.fits(p.size) {
				return nil
			}
			err = s.write(p)
		}
		if err != nil {
			return errors.Join(err, d.emptyPages(false))
		}
	}
	return nil
}

// oldest returns the oldest page in memory, or nil if only garbage is left there.
func (s *Pages) oldest() *page {
	s.mu.Lock()
	defer s.mu.Unlock()
	for ; s.written < s.next; s.written++ {
		if p := s.all[s.written].Value(); p != nil && p.InMemory() != nil {
			return p
		}
	}
	return nil
}

// write moves a page from memory to the end of the file.
func (s *Pages) write(p *page) error {
	if s.file == nil {
		s.files++
		name := fmt.Sprintf("%s/%s%d.tmp", s.dir, pagesPrefix, s.files)
		file, err := s.fs.Create(name)
		if err != nil {
			return err
		}
		s.file = &pagesFile{File: file, name: name}
	}
	f, data := s.file, p.InMemory()
	if _, err := f.WriteAt(data, f.size); err != nil {
		return err
	}
	p.sum = xxhash.Sum64(data)
	s.move(p, &pagePlace{file: f, offset: f.size})
	f.size += p.size
	s.size.Add(p.size)
	return nil
}

// emptyPages returns the pages of the file to memory, and removes it. With rewrite, each goes on to a new file if
// there is room for both. It returns the error of such a write.
func (d *Disk) emptyPages(rewrite bool) (failed error) {
	s := d.pages
	old := s.file
	if old == nil {
		return nil
	}
	s.mu.Lock()
	numbers := slices.Sorted(maps.Keys(s.all))
	s.mu.Unlock()
	s.file = nil
	defer s.remove(old)
	for _, number := range numbers {
		p := s.get(number)
		if p == nil || p.place.Load().file != old {
			continue
		}
		data, err := p.place.Load().read(0, int(p.size), p.sum)
		if d.check(err) != nil {
			return nil // the member stops
		}
		s.move(p, &pagePlace{data: data})
		if write, _ := s.due(); write && s.fits(p.size) && rewrite && failed == nil {
			failed = s.write(p)
		}
		s.written = min(s.written, number)
	}
	return failed
}

func (s *Pages) remove(f *pagesFile) {
	_, _ = f.Close(), s.fs.Remove(f.name) // or else the next start removes it
	s.size.Add(-f.size)
}

// Close removes the file, once TendPages is no longer called.
func (s *Pages) Close() {
	if s.closed.Store(true); s.file != nil {
		s.remove(s.file)
		s.file = nil
	}
}
