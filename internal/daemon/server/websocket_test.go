package server

import (
	"net/http"
	"strings"
	"testing"

	"github.com/coder/websocket"

	"veche/internal/dev/testenv"
	"veche/internal/service/listen"
)

// Goal: a watch works over WebSocket, ends with its client, and is refused to pages of other
// sites. Method: messages in both directions, a message that cannot be read, a client that
// leaves, and a foreign Origin.
func TestWebSocket_Watches(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		r.put("a", "1")
		url := strings.Replace(r.clientURL("/v3/watch"), "http:", "ws:", 1)
		dial := func(origin string) (*websocket.Conn, *http.Response, error) {
			return websocket.Dial(r.context(), url, &websocket.DialOptions{HTTPClient: r.http, HTTPHeader: http.Header{"Origin": {origin}}, Subprotocols: []string{"Bearer", "token"}})
		}
		if _, res, err := dial("http://evil.example"); err == nil || res == nil || res.StatusCode != http.StatusForbidden {
			t.Errorf("a page of another site is answered %v", res)
		}
		for _, last := range []string{`{"cancel_request":{"watch_id":"0"}}`, `{"cancel_request"}`} {
			c, _, err := dial(r.clientURL(""))
			testenv.Check(t, err)
			say := func(text string) {
				t.Helper()
				if err := c.Write(r.context(), websocket.MessageText, []byte(text)); err != nil {
					t.Fatal(err)
				}
			}
			expect := func(want string) {
				t.Helper()
				_, text, err := c.Read(r.context())
				if got := strings.NewReplacer(`": `, `":`, `, "`, `,"`).Replace(string(text)); err != nil || !strings.HasPrefix(got, "{") || !strings.HasSuffix(got, "}") || !strings.Contains(got, want) {
					t.Fatalf("got %s, %v, want %s", text, err, want)
				}
			}
			say(`{"create_request":{"key":"YQ==","start_revision":"2"}}`)
			expect(`"created":true`)
			expect(`"events":[{"kv":{"key":"YQ=="`)
			say(last)
			if last == `{"cancel_request"}` {
				expect("cannot be decoded")
				if _, _, err := c.Read(r.context()); websocket.CloseStatus(err) != websocket.StatusNormalClosure {
					t.Errorf("it ends with %v", err)
				}
				continue
			}
			expect(`"canceled":true`)
			say(`{"create_request":{"key":"YQ=="}}`)
			expect(`"created":true`)
			_ = c.CloseNow()
		}
		r.idle()
	})
}

// Goal: a request over WebSocket without a message ends with its connection, or when another
// request needs its memory. Method: clients that connect, send nothing, and leave or stay.
func TestWebSocket_SilentClient(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		budget := &r.s.memory.Requests
		for _, test := range []struct {
			path   string
			leaves bool
		}{{"/v3/kv/range", true}, {"/v3/lock/lock", true}, {"/v3/watch", true}, {"/v3/kv/range", false}} {
			c, _, err := websocket.Dial(r.context(), strings.Replace(r.clientURL(test.path), "http:", "ws:", 1), &websocket.DialOptions{HTTPClient: r.http})
			testenv.Check(t, err)
			r.await(test.path+" has begun", func() bool { return budget.Bytes() > 0 })
			if !test.leaves {
				all, ok := budget.Acquire(budget.Max, &listen.Conn{})
				if !ok {
					t.Fatal("there is no room for another request")
				}
				if _, text, err := c.Read(r.context()); !strings.Contains(string(text), "memory for requests") {
					t.Errorf("%s ends with %s, %v", test.path, text, err)
				}
				all.Release()
			}
			_ = c.CloseNow()
			r.await(test.path+" has ended", func() bool { return budget.Bytes() == 0 })
		}
		r.idle()
	})
}

// Goal: a request of one message is answered over WebSocket, and then the connection ends.
func TestWebSocket_OneMessage(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		r.put("a", "1")
		c, _, err := websocket.Dial(r.context(), strings.Replace(r.clientURL("/v3/kv/range"), "http:", "ws:", 1), &websocket.DialOptions{HTTPClient: r.http})
		testenv.Check(t, err)
		if err := c.Write(r.context(), websocket.MessageText, []byte(`{"key":"YQ=="}`)); err != nil {
			t.Fatal(err)
		}
		if _, text, err := c.Read(r.context()); err != nil || !strings.Contains(string(text), `"count":`) {
			t.Errorf("got %s, %v", text, err)
		}
		if _, _, err := c.Read(r.context()); websocket.CloseStatus(err) != websocket.StatusNormalClosure {
			t.Errorf("it ends with %v", err)
		}
	})
}
