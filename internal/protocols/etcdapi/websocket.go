package etcdapi

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/coder/websocket"

	"veche/internal/service/listen"
)

// webSocket serves requests in JSON over WebSocket as well, as etcd does: each message is one
// of the stream, in both directions. A page of another site is refused.
func (s *Front) webSocket(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.EqualFold(r.Header.Get("Upgrade"), "websocket") {
			next.ServeHTTP(w, r)
			return
		}
		conn, err := websocket.Accept(w, r, &websocket.AcceptOptions{Subprotocols: []string{"Bearer"}}) // with which etcd's clients send a token
		if err != nil {
			return // the client has the answer
		}
		conn.SetReadLimit(s.gatewayBytesMax())
		many := strings.HasSuffix(r.URL.Path, "/watch") || strings.HasSuffix(r.URL.Path, "/keepalive")
		ctx, cancel := context.WithCancel(context.WithoutCancel(r.Context())) // net/http no longer knows whether the client is there
		body, requests := io.Pipe()
		done := make(chan struct{})
		go func() {
			defer close(done)
			defer requests.Close() // after cancel, so that an empty request is not executed
			defer cancel()
			for {
				_, message, err := conn.Reader(context.Background())
				if err == nil {
					_, err = io.CopyBuffer(requests, message, make([]byte, listen.ProgressMin))
				}
				if err != nil {
					return
				}
				if !many {
					_ = requests.Close()                        // the gateway reads to the end before it executes a request
					_, _, _ = conn.Reader(context.Background()) // returns when the client leaves, or sends more
					return
				}
			}
		}()
		r = r.Clone(ctx)
		r.Method, r.Body, r.ContentLength = http.MethodPost, body, -1
		late := time.AfterFunc(listen.BodyMax, func() { _ = requests.CloseWithError(os.ErrDeadlineExceeded) })
		defer late.Stop()
		out := &socketWriter{conn: conn, header: http.Header{}, late: late}
		next.ServeHTTP(out, r)
		_ = body.Close()
		if out.FlushError() == nil && ctx.Err() == nil && s.cfg.Running.Err() == nil {
			_ = conn.Close(websocket.StatusNormalClosure, "")
		}
		_ = conn.CloseNow()
		<-done
	})
}

// A socketWriter sends what is written up to a flush as one message.
type socketWriter struct {
	conn   *websocket.Conn
	header http.Header
	line   []byte         // not sent yet
	long   io.WriteCloser // of a message that is sent in frames; nil if none is
	late   *time.Timer    // ends the request's body
}

func (w *socketWriter) Header() http.Header { return w.header }

// WriteHeader does nothing: the client has got the header of the connection.
func (w *socketWriter) WriteHeader(int) {}

// Write keeps a short message until the flush, and sends a long one at once. It drops the line
// break after a message.
func (w *socketWriter) Write(b []byte) (n int, err error) {
	switch {
	case string(b) == "\n":
		return len(b), nil
	case w.long == nil && len(w.line)+len(b) < listen.Piece:
		w.line = append(w.line, b...)
		return len(b), nil
	case w.long == nil:
		if w.long, err = w.conn.Writer(context.Background(), websocket.MessageText); err != nil {
			return 0, err
		}
		if len(w.line) > 0 {
			if _, err := w.long.Write(w.line); err != nil {
				return 0, err
			}
		}
	}
	return w.long.Write(b)
}

// SetReadDeadline is for http.ResponseController, like FlushError.
func (w *socketWriter) SetReadDeadline(t time.Time) error {
	if w.late.Stop(); !t.IsZero() {
		w.late.Reset(time.Until(t))
	}
	return nil
}

// FlushError sends what was written. The connection limits the time of a write.
func (w *socketWriter) FlushError() error {
	message, long := bytes.TrimSpace(w.line), w.long
	w.line, w.long = nil, nil
	switch {
	case long != nil:
		return long.Close()
	case len(message) == 0:
		return nil
	}
	return w.conn.Write(context.Background(), websocket.MessageText, message)
}
