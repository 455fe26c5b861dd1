package watch

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
)

// recorder is a client that keeps its events, and sends a number of requests for watches of nothing.
type recorder struct {
	left   int
	events []string
}

func (r *recorder) Receive() (Request, error) {
	if r.left--; r.left < 0 {
		return Request{}, io.EOF
	}
	return Request{Verb: Create, Key: []byte("b"), End: []byte("a")}, nil
}

func (r *recorder) SendEvents(e Events) error {
	r.events = append(r.events, strings.Fields(string(bytes.Join(e.Parts, nil)))...)
	return nil
}

func (*recorder) Limits() Limits                       { return Limits{Fragment: 1 << 20, Memory: 1 << 20} }
func (*recorder) SendNotice(*Notice) error             { return nil }
func (*recorder) Reserve(context.Context, int64) error { return nil }
func (*recorder) Release()                             {}

// Goal: a request for progress that waits for a watcher is answered when that has caught
// up, also if it knows more than the hub, or is gone. Method: a stream without a sender.
func TestWatch_ProgressIsAnsweredLater(t *testing.T) {
	for name, end := range map[string]func(*Hub, *watcher){
		"caught up": func(h *Hub, w *watcher) { h.caughtUp(w, 4) },
		"canceled":  func(h *Hub, w *watcher) { h.cancel(w.stream, w.id) },
		"compacted": func(h *Hub, w *watcher) { h.drop(w) },
	} {
		h, n := newHub(t)
		n.put("a")
		st := h.newStream(&recorder{})
		st.create(Request{Key: []byte("b")})
		st.create(Request{Key: []byte("b"), Start: 2})
		st.hub.askProgress(st)
		n.put("a")
		end(st.hub, st.watchers[1])
		items := st.take()
		if m := items[len(items)-1].control; m == nil || *m != (Notice{Revision: 3, ID: NoID}) {
			t.Errorf("%s: the last answer is %v", name, m)
		}
	}
}

// Goal: the hub holds the store up for a limited number of changes, and each watcher gets
// the others all the same. Method: many changes while the hub is stopped, and watchers of
// their key and of another one.
func TestWatch_ManyMissedChanges(t *testing.T) {
	h, n := newHub(t)
	client := &recorder{}
	st := h.newStream(client)
	for _, key := range []string{"a", "b"} {
		st.create(Request{Key: []byte(key)})
	}
	var want []string
	for _, c := range []struct {
		key        string
		puts, slow int
	}{{"a", 5 * scanMax / 2, 2}, {"b", 1, 0}} {
		for range c.puts {
			n.put(c.key)
			want = append(want, fmt.Sprintf("%s@%d", c.key, len(want)+2))
		}
		if h.advance(); h.slow != c.slow {
			t.Errorf("after %d changes %d watchers read the rest from the store, want %d", c.puts, h.slow, c.slow)
		}
		for items := st.take(); len(items) > 0; items = st.take() {
			if err := st.sendItems(t.Context(), items); err != nil {
				t.Fatal(err)
			}
		}
	}
	if !slices.Equal(client.events, want) {
		t.Errorf("got %d events, want %d in order", len(client.events), len(want))
	}
}

// Goal: a client that sends requests and does not read the answers makes no long queue.
// Method: requests without end, and a sender that takes the queue now and then.
func TestWatch_ManyRequestsUnread(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, _ := newHub(t)
		ctx, cancel := context.WithCancel(t.Context())
		st := h.newStream(&recorder{left: 50_000})
		ended := make(chan error)
		go func() { ended <- st.receive(ctx) }()
		for range 5 {
			synctest.Wait()
			if n := len(st.take()); n == 0 || n > answersMax+1 {
				t.Errorf("%d answers were in the queue", n)
			}
		}
		synctest.Wait()
		cancel()
		if err := <-ended; err != context.Canceled {
			t.Error(err)
		}
	})
}
