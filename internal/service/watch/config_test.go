package watch

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"veche/internal/service/listen"
	"veche/internal/state/store"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// A member is all that a Hub needs. It permits everything, and encodes an event as its key, its revision
// and its values.
type member struct {
	mu    sync.Mutex // guards: store
	store *store.Store
	feed  *Feed
	auth  *store.Auth
}

// newHub returns a hub that does not run, so that it advances only on request.
func newHub(t *testing.T) (*Hub, *member) {
	m := &member{store: store.New(), feed: NewFeed()}
	m.auth = m.store.Auth()
	return NewHub(Config{
		Store: m, Feed: m.feed, Permissions: m, Encoder: m, Running: t.Context(), Progress: time.Hour,
		Watchers: &listen.Budget{Max: 1 << 20}, EventBytes: 1 << 30,
	}), m
}

func (m *member) apply(command []byte) {
	m.View(nil, func(st *store.Store) {
		if store.DiscardsHistory(command) {
			m.feed.Keep(st, nil)
		}
		st.Apply(command)
	})
	m.feed.Notify()
}

func (m *member) put(key string) { m.apply(store.EncodePut(nil, &store.Put{Key: []byte(key)})) }

func (m *member) Present(f func(*store.Store, func() *store.Store)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f(m.store, m.store.Clone)
}

func (m *member) View(_ func(*store.Store) int64, f func(*store.Store)) {
	m.Present(func(st *store.Store, _ func() *store.Store) { f(st) })
}

func (m *member) Loaded(kv *store.KeyValue) (*store.KeyValue, error)                { return kv, nil }
func (m *member) FollowAuth() (*store.Auth, context.Context)                        { return m.auth, context.Background() }
func (*member) Permit(context.Context, store.Actor, func(store.Rights) error) error { return nil }
func (*member) EncodeHeader(store.Revision) []byte                                  { return nil }

func (m *member) EventSize(c store.Change, prev *store.KeyValue) int {
	return len(m.AppendEvent(nil, c, prev, copyValue))
}

func (*member) AppendEvent(b []byte, c store.Change, prev *store.KeyValue, appendValue func(b, value []byte) []byte) []byte {
	if b = fmt.Appendf(b, "%s@%d", c.KV.Key, c.Revision); !c.Deleted() {
		b = appendValue(b, c.KV.Bytes())
	}
	if prev != nil {
		b = appendValue(b, prev.Bytes())
	}
	return append(b, ' ')
}
