package store

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"
)

// farPages is a Pager whose pages are all on disk. It counts the reads.
type farPages struct {
	Values
	pages               [][]byte
	singles, peeks, got int
}

type farPage uint64

func (p farPage) Number() uint64 { return uint64(p) }
func (farPage) InMemory() []byte { return nil }

func (*farPages) PageBytes() int { return 256 << 10 }

func (f *farPages) PageOut(data []byte) Page {
	f.pages = append(f.pages, data)
	return farPage(len(f.pages) - 1)
}

func (f *farPages) ReadPage(number uint64, offset, size int, _ uint64) ([]byte, error) {
	f.singles++
	return f.pages[number][offset:][:size], nil
}

func (f *farPages) PeekPage(number uint64, offset int, into []byte) {
	f.peeks, f.got = f.peeks+1, f.got+copy(into, f.pages[number][offset:])
}

// Goal: the reads of a snapshot grow no faster than the history, beyond the size at which its batches begin to grow.
func TestShelf_ReadsGrowWithTheHistory(t *testing.T) {
	const versions, size = 12_000, 4000
	far, r, peeks := new(farPages), rand.New(rand.NewPCG(1, 1)), []int{}
	s := NewOnDisk(far, 1<<30)
	for i := 1; i <= 3*versions; i++ {
		s.Execute(&Command{Put: &Put{Key: fmt.Append(nil, r.IntN(500)), Value: make([]byte, size)}})
		if i%versions == 0 {
			far.peeks = 0
			s.past.scanLoading(func(record) bool { return true }, func(record) bool { return true })
			peeks = append(peeks, far.peeks)
		}
	}
	if peeks[0] == 0 || 10*peeks[2] > 33*peeks[0] {
		t.Errorf("the reads are %v", peeks)
	}
}

// Goal: a snapshot reads the pages in few pieces and not again for each batch, and a watch stays within a few pages.
// Both hold after the puts, and after a restore.
func TestShelf_SuitsBothOrders(t *testing.T) {
	const versions, size = 40_000, 200
	far, twin, r := new(farPages), New(), rand.New(rand.NewPCG(1, 1))
	s := NewOnDisk(far, 1<<30)
	for i := range versions {
		c := Command{Put: &Put{Key: fmt.Append(nil, r.IntN(500)), Value: fmt.Appendf(nil, "%*d", size, i)}}
		_, _ = s.Execute(&c), twin.Execute(&c)
	}
	want := twin.Snapshot()
	for _, after := range []string{"puts", "a restore"} {
		if !bytes.Equal(s.Snapshot(), want) || far.singles > 0 || far.peeks > versions/40 || far.got > 3*versions*size {
			t.Errorf("after %s: %d single reads, %d others of %d bytes, or a wrong snapshot",
				after, far.singles, far.peeks, far.got)
		}
		pages, from := map[uint64]bool{}, Revision(versions/2)
		_ = s.Changes(from, func(c Change) bool { // nothing is compacted
			pages[s.Previous(c).stubPlace()] = true
			return c.Revision < from+500
		})
		if len(pages) > 20 {
			t.Errorf("after %s: 500 events need %d pages", after, len(pages))
		}
		far = new(farPages)
		s, _ = RestoreOnDisk(bytes.NewReader(want), far, 1<<30)
	}
}
