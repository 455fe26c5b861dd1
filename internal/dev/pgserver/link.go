//go:build linux

package pgserver

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"veche/internal/dev/testenv"
)

// A Link is the network between a client and a server. It knows the queries of the simple protocol.
type Link struct {
	// Queries counts those that the client has sent, and Received the bytes that it has got.
	Queries, Received atomic.Int64
	// Rate limits the answers, in bytes a second. A query above Largest bytes ends its connection. 0 is no limit.
	Rate, Largest atomic.Int64
	// Deaf makes the link lose the notifications that reach an idle client, and Unheard counts those.
	Deaf    atomic.Bool
	Unheard atomic.Int64

	port   net.Listener
	ctx    context.Context
	tasks  sync.WaitGroup
	target atomic.Pointer[string]
	cut    atomic.Bool
	trap   atomic.Pointer[Trap]
	tap    atomic.Pointer[func(query string)]
	drops  atomic.Int64
}

// A Trap takes one query away from a client, whose connection then ends.
type Trap struct {
	// Sprung is closed when the query is caught.
	Sprung chan struct{}

	parts           []string
	freed, answered chan struct{}
}

func (t *Trap) fits(query []byte) bool {
	return slices.ContainsFunc(t.parts, func(part string) bool { return bytes.Contains(query, []byte(part)) })
}

// LinkTo returns a link to an address, which lasts as long as the test.
func LinkTo(t testing.TB, addr string) *Link {
	l := &Link{port: testenv.Listen(t), ctx: t.Context()}
	l.Aim(addr)
	l.tasks.Go(func() {
		for client, err := l.port.Accept(); err == nil; client, err = l.port.Accept() {
			l.tasks.Go(func() { l.serve(client) })
		}
	})
	t.Cleanup(func() { l.port.Close(); l.tasks.Wait() })
	return l
}

// URL returns the URL of Database for User.
func (l *Link) URL() string {
	return "postgres://" + User + ":" + Password + "@" + l.port.Addr().String() + "/" + Database + "?sslmode=disable"
}

// Aim sends further connections to another address.
func (l *Link) Aim(addr string) { l.target.Store(&addr) }

// Cut says whether the link holds everything back. What it has held arrives late.
func (l *Link) Cut(cut bool) { l.cut.Store(cut) }

// Drop makes the open connections lose everything from now on, and tells neither end. New ones work.
func (l *Link) Drop() { l.drops.Add(1) }

// Tap has f called with each query, which passes on when f returns. Several connections may call it at once.
func (l *Link) Tap(f func(query string)) { l.tap.Store(&f) }

// Catch sets a trap for the next query that contains one of some texts.
func (l *Link) Catch(parts ...string) *Trap {
	t := &Trap{make(chan struct{}), parts, make(chan struct{}), make(chan struct{})}
	l.trap.Store(t)
	return t
}

// Deliver removes a trap, and reports whether it has caught a query. If so, the server has then dealt with that.
func (l *Link) Deliver(t *Trap) bool {
	if l.trap.CompareAndSwap(t, nil) {
		return false
	}
	close(t.freed)
	<-t.answered
	return true
}

func (l *Link) serve(client net.Conn) {
	defer client.Close()
	server, err := net.Dial("tcp", *l.target.Load())
	if err != nil {
		return
	}
	defer server.Close()
	defer context.AfterFunc(l.ctx, func() { server.Close() })()
	ended := make(chan struct{})
	l.tasks.Go(func() {
		defer close(ended)
		l.pass(server, client, func(b []byte) bool {
			if rate := l.Rate.Load(); rate > 0 {
				time.Sleep(time.Duration(len(b)) * time.Second / time.Duration(rate))
			}
			l.Received.Add(int64(len(b)))
			return true
		})
		client.Close()
		_, _ = io.Copy(io.Discard, server) // until its end
	})
	l.pass(client, server, func(b []byte) bool {
		if b[0] != 'Q' {
			return true
		}
		l.Queries.Add(1)
		if tap := l.tap.Load(); tap != nil {
			(*tap)(string(b))
		}
		if most := l.Largest.Load(); most > 0 && int64(len(b)) > most {
			return false
		}
		t := l.trap.Load()
		if t == nil || !t.fits(b) || !l.trap.CompareAndSwap(t, nil) {
			return true
		}
		defer close(t.answered)
		client.Close()
		close(t.Sprung)
		select {
		case <-t.freed:
			last, _ := (&pgproto3.Terminate{}).Encode(b) // it cannot fail
			_, _ = server.Write(last)                    // the server may have ended
		case <-l.ctx.Done():
		}
		<-ended
		return false
	})
}

// pass copies one direction until either side ends, or allows refuses a part.
func (l *Link) pass(from, to net.Conn, allows func([]byte) bool) {
	for buffer, drops := make([]byte, 64<<10), l.drops.Load(); ; {
		n, err := from.Read(buffer)
		for l.cut.Load() && l.ctx.Err() == nil {
			time.Sleep(10 * time.Millisecond)
		}
		if err == nil && l.drops.Load() != drops {
			continue
		}
		if l.Deaf.Load() && n > 5 && buffer[0] == 'A' && int(binary.BigEndian.Uint32(buffer[1:])) == n-1 {
			l.Unheard.Add(1)
			continue
		}
		if err != nil || !allows(buffer[:n]) {
			return
		}
		if _, err := to.Write(buffer[:n]); err != nil {
			return
		}
	}
}
