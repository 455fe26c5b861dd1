package values

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"veche/internal/consensus/replica"
	"veche/internal/state/store"
	"veche/raft"
)

func (m *member) lacking(file []byte) replica.Borrower {
	m.t.Helper()
	b, err := m.Lacking(bytes.NewReader(file), replica.Outgoing{View: func(f func()) { f() }, Commands: func() []raft.Entry { return m.log }})
	m.ok(err)
	return b
}

// fetch fetches what a member lacks for a peer's file, and returns its size. It is interrupted after
// a number of chunks, unless that is negative.
func (m *member) fetch(peer *member, file []byte, chunk uint64, chunks int) uint64 {
	m.t.Helper()
	b, lender := m.lacking(file), peer.Lend()
	defer lender.Release()
	for at := uint64(0); at < b.Size(); at += chunk {
		if chunks--; chunks == -1 {
			return b.Size()
		}
		length := min(chunk, b.Size()-at)
		data, err := lender.Read(b.Request(at, uint32(length)), int(length))
		m.ok(err)
		m.ok(b.Write(data))
	}
	m.ok(b.Finish())
	return b.Size()
}

// Goal: values and keys of any size arrive, and are durable at the end. Method: keys and a value of
// several chunks, among others; then a power cut.
func TestTransfer_IsDurableInChunksOfAnySize(t *testing.T) {
	for _, chunk := range []int{100, 1021, 256 << 10} { // the second is just the first id and value
		m, peer := newMember(t), newMember(t)
		peer.put("a", strings.Repeat("k", 3*chunk), "b", strings.Repeat("l", chunk), "a")
		peer.apply(store.Command{Put: &store.Put{Key: []byte("c"), Value: bytes.Repeat([]byte("123"), chunk+1)}})
		file := peer.checkpoint()
		if m.fetch(peer, file, uint64(chunk), -1); m.restart(file).state() != peer.state() {
			t.Errorf("another state with chunks of %d bytes", chunk)
		}
	}
}

// Goal: no value is fetched twice. Method: interrupt a transfer within its third value, replace the
// file, and ask for it again at the end.
func TestTransfer_FetchesOnlyTheDifference(t *testing.T) {
	const each = 1021 // with its id
	m, peer := newMember(t), newMember(t)
	m.put("a")
	peer.put("a", "b", "c", "d", "e")
	first := m.fetch(peer, peer.checkpoint(), 500, 5)
	peer.put("f")
	file := peer.checkpoint()
	second, third := m.fetch(peer, file, 500, -1), m.fetch(peer, file, 500, -1)
	if first != 4*each || second != 3*each || third != 0 || m.restart(file).state() != peer.state() {
		t.Errorf("it lacked %d, %d and %d bytes, or has another state", first, second, third)
	}
}

// Goal: a wrong or incomplete stream is refused, and stops no member. Method: write such streams.
func TestTransfer_RefusesWrongValues(t *testing.T) {
	m, peer := newMember(t), newMember(t)
	peer.put("a")
	file := peer.checkpoint()
	b := m.lacking(file)
	if err := b.Write(make([]byte, b.Size())); !errors.Is(err, errValue) {
		t.Errorf("a wrong value: %v", err)
	}
	if err := m.lacking(file).Finish(); !errors.Is(err, errPartial) {
		t.Errorf("no value: %v", err)
	}
	if _, err := m.Lend().Read(b.Request(0, 10), 10); !errors.Is(err, ErrMissing) || m.stopped != nil || m.engine.Len() > 0 {
		t.Errorf("a request for a value that it lacks: %v; it stops with %v, and has %d", err, m.stopped, m.engine.Len())
	}
}

// Goal: no request makes a member panic or stop, or send another length. Method: fuzzing.
func FuzzLend(f *testing.F) {
	peer := newMember(f)
	peer.put("a", "b")
	b := newMember(f).lacking(peer.checkpoint())
	f.Add(b.Request(0, 2000), uint16(2000))
	f.Add(b.Request(1020, 2), uint16(3000))
	f.Add([]byte{0, 1, 1}, uint16(1))
	f.Fuzz(func(t *testing.T, request []byte, length uint16) {
		lender := peer.Lend()
		defer lender.Release()
		if data, err := lender.Read(request, int(length)); err == nil && len(data) != int(length) || peer.stopped != nil {
			t.Fatalf("%d of %d bytes; it stops with %v", len(data), length, peer.stopped)
		}
	})
}

// Goal: a member never has more than its own values and those of one file. Method: the peer overwrites all
// values but one after each interrupted transfer.
func TestTransfer_DropsWhatAnAbandonedOneHasLeft(t *testing.T) {
	m, peer := newMember(t), newMember(t)
	m.put("a", "b")
	own := m.checkpoint()
	m.put("c") // only in its log
	state := m.state()
	peer.put("a", "b", "c", "stays")
	var file []byte
	for range 4 {
		peer.put("a", "b", "c")
		peer.compact()
		file = peer.checkpoint()
		if m.fetch(peer, file, 1000, 3); m.engine.Len() <= 3 || m.engine.Len() > 3+4 || m.state() != state {
			t.Fatalf("%d values, or another state", m.engine.Len())
		}
	}
	had := m.engine.Len()
	m.ok(m.Flush())
	m = m.restart(own)
	if m.lacking(file); m.engine.Len() != had-1 { // the log will put c again
		t.Errorf("%d of %d values are left after a restart", m.engine.Len(), had)
	}
	if m.fetch(peer, file, 1000, -1); m.restart(file).state() != peer.state() {
		t.Error("another state")
	}
}

// Goal: the list of lacking values is bounded, and its rounds fetch each value once. Method: long keys.
func TestTransfer_ListsInRounds(t *testing.T) {
	const keys, long = 40, 256 << 10
	m, peer := newMember(t), newMember(t)
	for i := range keys {
		peer.put(strings.Repeat(string(rune('0'+i*7%keys)), long))
	}
	file, rounds, bytes := peer.checkpoint(), 0, uint64(0)
	for partial := true; partial; rounds++ {
		b := m.lacking(file).(*borrower)
		if partial = b.Partial(); len(b.ids)*long > listMin {
			t.Fatalf("a list of %d ids", len(b.ids))
		}
		bytes += m.fetch(peer, file, 1<<20, -1)
	}
	if rounds != 3 || bytes != keys*(long+1020) || m.restart(file).state() != peer.state() {
		t.Errorf("%d bytes in %d rounds, or another state", bytes, rounds)
	}
}
