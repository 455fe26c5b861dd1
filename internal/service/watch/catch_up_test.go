package watch

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"veche/internal/state/store"
)

// A tight client has little memory, and notes its responses.
type tight struct {
	recorder
	limits    Limits
	responses []Events
	canceled  []Notice
	waiting   func() // is called whenever the server waits for it
}

func (c *tight) Limits() Limits { return c.limits }

func (c *tight) Reserve(ctx context.Context, _ int64) error {
	if ctx.Err() != nil {
		return ctx.Err() // it has no memory at once
	}
	c.waiting()
	return nil
}

func (c *tight) SendEvents(e Events) error {
	c.responses = append(c.responses, e)
	c.waiting()
	return c.recorder.SendEvents(e)
}

func (c *tight) SendNotice(n *Notice) error {
	if n.Canceled {
		c.canceled = append(c.canceled, *n)
	}
	return nil
}

// drain passes on all changes, and sends until the queue stays empty.
func (st *stream) drain() error {
	st.hub.advance()
	for items := st.take(); len(items) > 0; items = st.take() {
		if err := st.sendItems(context.Background(), items); err != nil {
			return err
		}
	}
	return nil
}

func (m *member) putAll(n int, value string) {
	for i := range n {
		m.apply(store.EncodePut(nil, &store.Put{Key: fmt.Appendf(nil, "k%05d", i), Value: []byte(value)}))
	}
}

func (m *member) deleteAll() {
	m.apply(store.EncodeDeleteRange(nil, &store.DeleteRange{Key: []byte("k"), End: []byte("l")}))
}

func (m *member) compact() {
	m.apply(store.EncodeCompact(nil, &store.Compact{Revision: m.store.Revision()}))
}

// Goal: no response exceeds its limits or splits a revision unasked, and a watcher gets all events or all up to
// the revision at which it is canceled. Method: random revisions and limits, against the store's changes.
func TestCatchUp_KeepsToItsLimits(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		h, m := newHub(t)
		for range rapid.IntRange(1, 4).Draw(r, "deletes") {
			m.putAll(rapid.IntRange(1, 30).Draw(r, "keys"), strings.Repeat("v", rapid.SampledFrom([]int{0, 200, shareBytes}).Draw(r, "value")))
			m.deleteAll()
		}
		c := &tight{waiting: func() {}, limits: Limits{Fragment: rapid.Int64Range(1, 20_000).Draw(r, "fragment"), Memory: rapid.Int64Range(1, 100_000).Draw(r, "memory")}}
		q := Request{Key: []byte("k"), End: []byte("l"), Start: 1, Prev: true, Fragment: rapid.Bool().Draw(r, "fragments"), NoPut: rapid.Bool().Draw(r, "no puts")}
		st := h.newStream(c)
		st.create(q)
		if err := st.drain(); err != nil {
			r.Fatal(err)
		}
		end := m.store.Revision() + 1
		if len(c.canceled) > 0 {
			if end = c.canceled[0].Compacted - 1; q.Fragment || c.canceled[0].Refusal != ErrTooLarge {
				r.Fatalf("canceled: %+v", c.canceled)
			}
		}
		var want []string
		var revisions []store.Revision
		_ = m.store.Changes(1, func(e store.Change) bool { // nothing is compacted
			if e.Revision < end && (e.Deleted() || !q.NoPut) {
				want = append(want, strings.Fields(string(m.AppendEvent(nil, e, m.store.Previous(e), copyValue)))...)
				revisions = append(revisions, e.Revision)
			}
			return true
		})
		if !slices.Equal(c.events, want) {
			r.Fatalf("%d events, want %d", len(c.events), len(want))
		}
		sent := 0
		for _, e := range c.responses {
			size := int64(len(bytes.Join(e.Parts, nil)))
			sent += e.Count
			splits := sent < len(revisions) && revisions[sent] == revisions[sent-1]
			large := e.Reserved > c.limits.Memory || q.Fragment && size > c.limits.Fragment
			if e.More != splits || splits && !q.Fragment || size > e.Reserved || large && e.Count > 1 {
				r.Fatalf("%d events of %d bytes in %d; more: %v, split: %v", e.Count, size, e.Reserved, e.More, splits)
			}
		}
	})
}

// Goal: a compaction between two fragments cancels the watcher, before any response for another one. Method:
// the store is compacted while the first fragment is sent, and a second watcher has an event.
func TestCatchUp_CompactionBetweenFragments(t *testing.T) {
	h, m := newHub(t)
	m.putAll(10, "value")
	m.deleteAll()
	c := &tight{limits: Limits{Fragment: 30, Memory: 1 << 20}}
	c.waiting = func() {
		if len(c.responses) == 1 {
			m.put("other")
			m.compact()
			h.advance()
		}
		if len(c.responses) == 2 && len(c.canceled) == 0 {
			t.Error("a response follows the fragment before the notice")
		}
	}
	st := h.newStream(c)
	st.create(Request{Key: []byte("other")})
	st.create(Request{Key: []byte("k"), End: []byte("l"), Start: 12, Fragment: true})
	if err := st.drain(); err != nil || len(c.responses) != 2 || !c.responses[0].More || !slices.Equal(c.canceled, []Notice{{ID: 1, Canceled: true, Compacted: 13}}) {
		t.Errorf("%v; events %q; canceled: %+v", err, c.events, c.canceled)
	}
}

// Goal: a revision of very many keys costs only its own watchers their place in the hub, even if a compaction
// follows at once. Method: the hub sees both together.
func TestHub_LargeRevisionSparesOtherWatchers(t *testing.T) {
	h, m := newHub(t)
	m.putAll(QueueMax/eventBytes, "")
	c := &tight{waiting: func() {}}
	st := h.newStream(c)
	st.create(Request{Key: []byte("k"), End: []byte("l")})
	st.create(Request{Key: []byte("other")})
	m.deleteAll()
	m.put("other")
	m.put("other")
	m.compact()
	if err := st.drain(); err != nil || len(c.events) != 2 || len(c.canceled) != 1 || c.canceled[0].Compacted != m.store.Revision() {
		t.Errorf("%v; %d events; canceled: %+v", err, len(c.events), c.canceled)
	}
}

// Goal: a watcher that is up to date gets a revision that is too large for the hub. Method: small fragments.
func TestHub_LeavesALargeRevisionToItsWatcher(t *testing.T) {
	h, m := newHub(t)
	m.putAll(10, "")
	c := &tight{waiting: func() {}, limits: Limits{Fragment: 100, Memory: 1 << 20}}
	st := h.newStream(c)
	st.create(Request{Key: []byte("k"), End: []byte("l"), Fragment: true})
	m.deleteAll()
	if err := st.drain(); err != nil || len(c.events) != 10 || c.responses[0].Reserved == 0 {
		t.Errorf("%v; events %q", err, c.events)
	}
}

// Goal: a watcher that takes no fragments is canceled at a revision that is too large for its client's memory.
// Method: one revision deletes many keys, and the watcher wants their previous values.
func TestCatchUp_RefusesARevisionBeyondItsMemory(t *testing.T) {
	for memory, canceled := range map[int64]int{1 << 20: 0, 2000: 1} {
		h, m := newHub(t)
		m.putAll(30, strings.Repeat("v", 200))
		m.deleteAll()
		c := &tight{waiting: func() {}, limits: Limits{Fragment: 1 << 20, Memory: memory}}
		st := h.newStream(c)
		st.create(Request{Key: []byte("k"), End: []byte("l"), Start: 1, Prev: true, NoPut: true})
		if err := st.drain(); err != nil {
			t.Fatal(err)
		}
		if len(c.canceled) != canceled {
			t.Errorf("with %d bytes, the cancellations are %+v", memory, c.canceled)
		}
		if len(c.responses) != 1-canceled {
			t.Errorf("with %d bytes, there are %d responses", memory, len(c.responses))
		}
	}
}
