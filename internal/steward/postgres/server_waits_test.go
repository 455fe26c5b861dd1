//go:build postgres

package postgres_test

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"veche/internal/dev/loopback"
	"veche/internal/dev/testenv"
)

// Goal: a lock of another client is named, nothing goes on waiting for it, and no refused write is applied later.
func TestClient_GivesUpAtALock(t *testing.T) {
	s := newServer(t)
	for lock, stopsReads := range map[string]bool{
		"lock veche_witness":                   true,
		"lock veche_witness in share mode":     false,
		"select from veche_witness for update": false,
	} {
		t.Run(lock, func(t *testing.T) {
			s, c, holder := s.in(t), open(t, s.URL()), connect(t, s.URL())
			read := c.write(1)
			holder.do("begin; " + lock)
			if stopsReads {
				c.mustRefuse("another client holds a lock")
			} else {
				c.read()
			}
			mustBeUnknown(t, c.swap(read, 2), "another client holds a lock")
			for range 10 {
				ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
				mustBeUnknown(t, c.Write(ctx, read, record(2), ""))
				cancel()
			}
			c.Close()
			s.await("select count(*)"+backends, "0")
			holder.do("commit")
			c.mustHave(1)
			c.write(3)
		})
	}
}

// Goal: a statement that the role's statement_timeout ends is no conflict, and the client goes on.
func TestClient_OutlastsAStatementTimeout(t *testing.T) {
	s := newServer(t)
	c, holder := open(t, s.URL()), connect(t, s.URL())
	read := c.write(1)
	s.sql("alter role app set statement_timeout = '500ms'")
	c.Close()
	holder.do("begin; lock veche_witness")
	until(t, "the statement times out", func() bool {
		err := c.swap(read, 2)
		mustBeUnknown(t, err)
		return strings.Contains(err.Error(), "statement timeout")
	})
	holder.do("commit")
	until(t, "a swap is in time", func() bool { return c.swap(read, 3) == nil })
}

// Goal: a read does not fail because the server has closed the idle connection.
func TestRead_OutlastsAnIdleTimeout(t *testing.T) {
	s := newServer(t)
	s.sql("alter role app set idle_session_timeout = '1s'")
	c := open(t, s.URL())
	c.write(1)
	s.await("select count(*)"+backends, "0")
	if !strings.Contains(s.Log(), "idle-session timeout") {
		t.Fatal("the server has not closed the connection")
	}
	c.write(2)
}

// Goal: the client is never idle in a transaction, so the shortest limit for that does not end its one connection.
func TestClient_IsNeverIdleInATransaction(t *testing.T) {
	s := newServer(t)
	s.sql("alter role app set idle_in_transaction_session_timeout = '1ms'")
	c := open(t, s.URL())
	c.read()
	pid := s.sql("select pid" + backends)
	for serial := range uint64(20) {
		c.write(serial)
	}
	s.await("select pid, state"+backends, pid+"|idle")
	connect(t, s.URL()).do("begin")
	until(t, "the limit ends another session", func() bool { return strings.Contains(s.Log(), "idle-in-transaction") })
}

// Goal: after a connection has died silently, the next request uses a new one. A write that arrives late through the
// old one replaces no later write.
func TestClient_LeavesASilentConnection(t *testing.T) {
	s, l := newServer(t), testenv.Listen(t)
	var connections atomic.Int32
	proxy := loopback.NewProxy(func(io.Reader) (string, []byte, error) {
		return fmt.Sprint(connections.Add(1)), nil, nil
	})
	t.Cleanup(proxy.Close)
	proxy.Serve(l, "server", s.Addr())
	s.sql("alter role app set log_statement = mod")
	c := open(t, at(l.Addr().String())+"?sslmode=disable")
	read := c.write(1)
	proxy.Cut(loopback.Link{From: "1", To: "server"})
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	mustBeUnknown(t, c.Write(ctx, read, record(2), "sent late"), "no answer in time")
	c.mustHave(1)
	c.write(3)
	s.expect("select count(*)"+backends, "2")
	proxy.HealAll()
	s.await("select count(*)"+backends, "1")
	if !strings.Contains(s.Log(), "sent late") {
		t.Fatal("the late write has not arrived")
	}
	c.mustHave(3)
}
