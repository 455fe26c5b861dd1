package values

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"slices"
	"sort"

	"veche/internal/consensus/replica"
	"veche/internal/state/store"
)

// A member that has fetched a checkpoint fetches the values that it lacks, before it installs that. So
// one that was away, or whose transfer was interrupted or outdated, needs only the difference.
//
// The values form a stream, in order of their ids: each id, and then its value. The ids count so that a
// request is about as short as its answer at most. A request for a part of the stream is
//
//	bytes to skip of the first value and its id · for each id: length, id

var (
	errRequest = errors.New("the request for values is malformed")
	errValue   = errors.New("a value has arrived damaged")
	errPartial = errors.New("some values have not arrived")
)

const (
	// The list of one round takes about a listPart of the memory that all ids of the file would take, or listMin
	// bytes if that is more. listedBytes is the memory of an id in the list, beside its bytes.
	listPart    = 8
	listMin     = 4 << 20
	listedBytes = 48
)

// Lacking implements replica.Annex. If many values are lacking, the Borrower has only the oldest.
func (d *Disk) Lacking(state io.Reader, own replica.Outgoing) (replica.Borrower, error) {
	head, scan, err := store.ScanSnapshot(state)
	if err != nil || !head.Checkpoint && d.spare == nil {
		return nil, nil //nolint:nilerr // restoring it reports the error
	}
	have, err := d.stored()
	if err != nil {
		return nil, err
	}
	if !head.Checkpoint {
		return nil, d.overflow(scan, have)
	}
	b, named := &borrower{d: d, own: ownCopies{Outgoing: own}, head: head}, newIDSet()
	lacking := oldestIDs{most: max(d.listed/listPart, listMin)}
	d.listed = 0
	err = scan(func(id store.ValueID) {
		if d.listed += int64(len(id) + listedBytes); have.has(id) {
			named.add(id)
		} else {
			lacking.add(id)
		}
	})
	if err != nil {
		return nil, err
	}
	lacking.trim()
	b.ids, b.partial = lacking.ids, lacking.limit != nil
	b.starts = make([]uint64, len(b.ids)+1)
	for i, id := range b.ids {
		b.starts[i+1] = b.starts[i] + uint64(len(id)+id.Size())
	}
	named.sort()
	return b, d.dropAbandoned(named)
}

// overflow returns an error unless the disk has room for what Restore takes out of a snapshot with all
// values: those beyond the budget, which may be smaller here than where the snapshot was written.
func (d *Disk) overflow(scan func(func(store.ValueID)) error, have *idSet) error {
	var large, puts int64
	_ = scan(func(id store.ValueID) { // restoring it reports the error
		if large += int64(id.Size()); large > d.budget && !have.has(id) {
			puts += int64(len(id) + id.Size())
		}
	})
	if puts > 0 && puts > d.spare(true) {
		return replica.Overflow(puts)
	}
	return nil
}

// oldestIDs keeps the lowest of the ids that are added, in about most bytes.
type oldestIDs struct {
	most, size int64
	ids        []store.ValueID
	limit      store.ValueID // the lowest that was left out, or nil
}

func (o *oldestIDs) add(id store.ValueID) {
	if o.limit != nil && bytes.Compare(id, o.limit) >= 0 {
		return
	}
	o.ids = append(o.ids, bytes.Clone(id))
	if o.size += int64(len(id) + listedBytes); o.size > o.most+o.most/2 {
		o.trim()
	}
}

// trim sorts the ids, and leaves out those that do not fit.
func (o *oldestIDs) trim() {
	slices.SortFunc(o.ids, func(a, b store.ValueID) int { return bytes.Compare(a, b) })
	for n := len(o.ids); n > 1 && o.size > o.most; n-- {
		o.limit, o.ids[n-1] = o.ids[n-1], nil
		o.ids, o.size = o.ids[:n-1], o.size-int64(len(o.limit)+listedBytes)
	}
}

// A borrower receives the values that a member lacks.
type borrower struct {
	d       *Disk
	own     ownCopies
	head    store.SnapshotHead // of the file
	partial bool               // more than ids are lacking
	ids     []store.ValueID
	starts  []uint64 // of each in the stream, and its end

	next int    // the id that is arriving
	part []byte // what has arrived of it and its value
}

func (b *borrower) Size() uint64 { return b.starts[len(b.ids)] }

func (b *borrower) Partial() bool { return b.partial }

func (b *borrower) Request(offset uint64, length uint32) []byte {
	i := sort.Search(len(b.ids), func(i int) bool { return b.starts[i+1] > offset })
	request := binary.AppendUvarint(nil, offset-b.starts[i])
	for ; i < len(b.ids) && b.starts[i] < offset+uint64(length); i++ {
		request = append(binary.AppendUvarint(request, uint64(len(b.ids[i]))), b.ids[i]...)
	}
	return request
}

func (b *borrower) Write(data []byte) error {
	for len(data) > 0 {
		if b.next == len(b.ids) {
			return errValue
		}
		id := b.ids[b.next]
		n := min(len(data), len(id)+id.Size()-len(b.part))
		if b.part, data = append(b.part, data[:n]...), data[n:]; len(b.part) < len(id)+id.Size() {
			break
		}
		if !bytes.Equal(id, b.part[:len(id)]) {
			return errValue
		}
		value := b.part[len(id):]
		if !id.Matches(value) { // the lender has no intact copy; the chunk has a checksum of its own
			value = b.own.find(b.d, id)
		}
		if err := b.d.put(id, value); err != nil {
			return err
		}
		b.d.received(b.head.Compacted)
		b.next, b.part = b.next+1, b.part[:0]
	}
	return nil
}

func (b *borrower) Finish() error {
	if b.next < len(b.ids) {
		return errPartial
	}
	if !b.partial { // the file becomes a snapshot
		b.d.owned.raise(b.head.Revision)
	}
	return b.d.Flush()
}

// Lend implements replica.Annex.
func (d *Disk) Lend() replica.Lender {
	d.mu.Lock()
	defer d.mu.Unlock()
	hold := d.holdSlowly(d.collector.floor)
	hold.lent = true
	return &lender{SlowHold: hold, d: d}
}

// A lender reads values for other members. After its hold has given way, it still reads the values that
// exist. At the first one that does not, the peer asks for a newer file.
type lender struct {
	*SlowHold
	d     *Disk
	id    store.ValueID // of the last value, which the next request may continue
	value []byte
}

// valueOf returns a value, or zeros if it is damaged. The peer then repairs it as this member does, so that
// damage delays no transfer.
func (l *lender) valueOf(id store.ValueID) ([]byte, error) {
	value, err := l.d.read(id)
	if !repairable(err) {
		return value, err
	}
	known := l.d.damage.unreadable(id)
	if !known {
		_ = l.d.damage.want(id, wantsMax, err != ErrMissing)
	}
	if err == ErrMissing && !known { // it may have been freed
		return nil, err
	}
	return make([]byte, id.Size()), nil
}

func (l *lender) Read(request []byte, length int) ([]byte, error) {
	l.Moved()
	skip, n := binary.Uvarint(request)
	if n <= 0 {
		return nil, errRequest
	}
	data := make([]byte, 0, length)
	for request = request[n:]; len(data) < length; {
		size, n := binary.Uvarint(request)
		if n <= 0 || size > uint64(len(request)-n) {
			return nil, errRequest
		}
		id := store.ValueID(request[n:][:size])
		if request = request[n:][size:]; !id.Valid() || skip >= uint64(len(id)+id.Size()) {
			return nil, errRequest
		}
		if !bytes.Equal(id, l.id) {
			value, err := l.valueOf(id)
			if err != nil {
				return nil, err
			}
			l.id, l.value = id, value
		}
		for _, part := range [...][]byte{id, l.value} {
			from := min(skip, uint64(len(part)))
			part, skip = part[from:], skip-from
			data = append(data, part[:min(len(part), length-len(data))]...)
		}
	}
	return data, nil
}
