package etcdapi

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/test/bufconn"

	"veche/internal/service/auth"
	"veche/internal/service/listen"
)

// Goal: a request in JSON may be ended for others while it arrives, and its client learns
// why; once it has arrived it is served, however long that takes. Method: a client in
// virtual time, whose request is the only one to make room.
func TestMemory_JSONRequestHasArrived(t *testing.T) {
	for _, test := range []struct {
		body string // of 4 bytes
		want int
	}{{"1234", http.StatusOK}, {"123", http.StatusTooManyRequests}} {
		synctest.Test(t, func(t *testing.T) {
			s := &Front{cfg: Config{Memory: listen.NewMemory(1 << 20)}}
			listener := bufconn.Listen(1 << 10)
			guard := &listen.Guard{Gate: auth.NewGate(nil, "n1", nil), Log: slog.New(slog.DiscardHandler)}
			server := guard.NewHTTP(s.chargeJSON(unaryJSON(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if _, err := io.ReadAll(r.Body); err != nil {
					writeError(w, http.StatusTooManyRequests, endError(r.Context(), err))
					return
				}
				select {
				case <-time.After(2 * listen.BodyMax):
				case <-r.Context().Done():
					t.Errorf("ended while it waits for its answer: %v", context.Cause(r.Context()))
				}
			}))))
			go func() { _ = server.Serve(listener) }()
			defer server.Close()
			client, err := listener.Dial()
			if err != nil {
				t.Fatal(err)
			}
			fmt.Fprintf(client, "POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 4\r\n\r\n%s", test.body)
			synctest.Wait()
			if _, ok := s.cfg.Memory.Requests.Acquire(s.cfg.Memory.Requests.Max, &listen.Conn{}); ok != (test.want != http.StatusOK) {
				t.Errorf("room for another request: %v", ok)
			}
			res, err := http.ReadResponse(bufio.NewReader(client), nil)
			if err != nil || res.StatusCode != test.want {
				t.Errorf("%v, %v, want %d", res, err, test.want)
			}
			time.Sleep(time.Second) // net/http lingers before it closes a connection whose body it has not read
		})
	}
}
