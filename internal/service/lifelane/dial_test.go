package lifelane

import (
	"context"
	"errors"
	"net"
	"sync"
	"testing"
)

// interrupted is a server, and the connection to it, whose first write ends the context of the caller.
type interrupted struct {
	ClientPorts
	net.Conn
	cancel context.CancelFunc
	open   sync.WaitGroup
}

func (c *interrupted) Dial(context.Context, string) (net.Conn, error) { return c, nil }

func (c *interrupted) Write([]byte) (int, error) {
	c.cancel()
	return 0, net.ErrClosed
}

func (c *interrupted) Close() error {
	c.open.Done()
	return nil
}

// Goal: a steward survives the loss of its lease while it opens a lane. Method: the request fails as
// the context ends, so open mostly returns before the context's function closes the connection too.
func TestOpen_EndsWithItsContext(t *testing.T) {
	for range 100 {
		ctx, cancel := context.WithCancel(t.Context())
		server := &interrupted{cancel: cancel}
		server.open.Add(2)
		if _, _, err := open(ctx, server, "127.0.0.1:1", 7); !errors.Is(err, context.Canceled) {
			t.Fatalf("open returns %v", err)
		}
		server.open.Wait()
	}
}
