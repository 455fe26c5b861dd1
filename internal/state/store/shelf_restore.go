package store

import (
	"slices"
	"sort"
)

// A shelfFiller fills an empty shelf with values that arrive in order of keys, as those of a snapshot do. It has a
// small open page for each of some periods, so that these pages are tiles too.
type shelfFiller struct {
	h      *shelf
	after  Revision // all versions have ended later
	period Revision
	open   []openPage
}

type openPage struct {
	shelfPage
	data []byte
}

// filler returns one for some versions that have ended between two revisions.
func (h *shelf) filler(versions uint64, after, upTo Revision) *shelfFiller {
	periods := min(versions/periodVersions+1, periodsMax)
	return &shelfFiller{h, after, (upTo-after)/Revision(periods) + 1, make([]openPage, periods)}
}

// add is shelf.add.
func (f *shelfFiller) add(value []byte, until Revision) int64 {
	full := min(f.h.pageBytes(), restoredPageBytes)
	if len(value) > full/4 {
		return f.h.addAlone(value, until)
	}
	p := &f.open[(until-f.after)/f.period]
	if len(p.data)+len(value) > full {
		f.close(p)
	}
	if p.data == nil {
		p.start, p.data = f.h.reserve(full), make([]byte, 0, full)
	}
	place := (p.start + int64(len(p.data))) * pageLanes
	p.data, p.until = append(p.data, value...), max(p.until, until)
	return place
}

func (f *shelfFiller) close(p *openPage) {
	if len(p.data) < cap(p.data)/4*3 {
		p.data = slices.Clone(p.data)
	}
	f.h.addPage(p.data, p.shelfPage)
	*p = openPage{}
}

// finish must be called before the shelf is used.
func (f *shelfFiller) finish() {
	for i := range f.open {
		if f.open[i].data != nil {
			f.close(&f.open[i])
		}
	}
	pages := f.h.pages
	sort.Slice(pages, func(i, j int) bool { return pages[i].start < pages[j].start })
}
