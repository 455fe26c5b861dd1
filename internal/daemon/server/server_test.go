package server

import (
	"io"
	"strings"
	"testing"
	"testing/synctest"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"

	"veche/internal/dev/memnet"
	"veche/internal/dev/testenv"
)

// Goal: Stop ends everything, including a stream without end and a server that never
// served. Method: a bubble, a stream of events, a call after Stop.
func TestServer_StopEndsAll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		on := memnet.Loopback(t)
		s, err := New(Config{Node: newFakeNode(), Self: 1, Client: listenOn(t, on), HTTP: listenOn(t, on)})
		testenv.Check(t, err)
		s.Stop(t.Context())
		s.Stop(t.Context())

		r := newRig(t, nil)
		r.put("a", "1")
		res, err := r.http.Get(r.monitorURL("/events"))
		testenv.Check(t, err)
		defer res.Body.Close()
		r.s.Stop(t.Context())
		if _, err := io.ReadAll(res.Body); err != nil {
			t.Errorf("the stream did not end cleanly: %v", err)
		}
		if _, err := r.node.dial(t.Context(), "tcp", r.s.cfg.Client.Addr().String()); err == nil {
			t.Error("the client port is still open")
		}
		if _, err := r.kv.Put(t.Context(), nil); status.Code(err) != codes.Unavailable {
			t.Errorf("a put after Stop ends in %v", err)
		}
	})
}

// Goal: New refuses an incomplete configuration. Method: leave out one field at a time.
func TestNew_RefusesIncompleteConfig(t *testing.T) {
	l := bufconn.Listen(1)
	defer l.Close()
	for want, c := range map[string]Config{
		"Node":        {Self: 1, Client: l},
		"Client":      {Node: newFakeNode(), Self: 1},
		"Self":        {Node: newFakeNode(), Client: l},
		"is negative": {Node: newFakeNode(), Self: 1, Client: l, RequestTimeout: -1},
	} {
		if _, err := New(c); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want a sentence with %q", err, want)
		}
	}
}
