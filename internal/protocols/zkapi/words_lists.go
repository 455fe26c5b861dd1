package zkapi

import (
	"bufio"
	"context"
	"fmt"
	"math"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"veche/internal/service/listen"
	"veche/internal/state/store"
)

// A list is sent while it is made, and no lock is held while it waits for its reader. So it needs little memory
// and holds up no command, but does not show a single moment.

// A printout is the answer to a four-letter command. Its methods report whether the client still reads.
type printout struct{ w *bufio.Writer }

func (p printout) printf(format string, args ...any) bool {
	_, err := fmt.Fprintf(p.w, format, args...)
	return err == nil
}

// text prints a string without copying all of it.
func (p printout) text(s string) bool {
	_, err := p.w.WriteString(s)
	return err == nil
}

// path prints a line with a path. That of a watch may have any bytes, so those that could forge a line or steer a terminal are escaped.
func (p printout) path(indent, path string) bool {
	for p.text(indent); ; {
		at := strings.IndexFunc(path, func(r rune) bool { return r == utf8.RuneError || !unicode.IsGraphic(r) })
		if at < 0 {
			return p.text(path) && p.text("\n")
		}
		p.text(path[:at])
		p.printf(`\x%02x`, path[at]) // the other bytes of that rune are now invalid
		path = path[at+1:]
	}
}

// inTurn sends a list with paths when it is its turn. A reader that stalls while others wait loses its connection.
func (c *conn) inTurn(list func(printout)) {
	ctx, cancel := context.WithTimeout(c.socket.Open, listen.HandshakeMax)
	defer cancel()
	turn, ok := c.lists.Wait(ctx, 1)
	if !ok {
		c.cfg.Memory.Refusals.Add(listen.LimitAnswerMemory, c.socket.From.Addr)
		return
	}
	defer turn.Release()
	turn.Begin(1, c.socket)
	p := printout{bufio.NewWriterSize(c.socket, listen.Piece)}
	list(p)
	_ = p.w.Flush() // the client may be gone
}

// conns yields the connections that hold a session.
func (f *Front) conns(yield func(*conn) bool) {
	for client := range f.hub.Clients {
		if !yield(client.Outlet.(*conn)) {
			return
		}
	}
}

// listConns lists the connections that hold a session, and the one that asks.
func (c *conn) listConns(p printout, brief bool) {
	for other := range c.conns {
		if !p.printf("%s\n", other.describe(brief)) {
			return
		}
	}
	p.printf(" /%s[0](queued=0,recved=1,sent=0)\n", c.remote())
}

func (f *Front) countWatches(p printout) {
	var clients, paths, watches int
	for client := range f.hub.Clients {
		f.hub.WatchedBy(client)(func(string) bool { clients++; return false })
	}
	for w := range f.hub.Watches {
		if watches++; w.First {
			paths++
		}
	}
	p.printf("%d connections watching %d paths\nTotal watches:%d\n", clients, paths, watches)
}

func (f *Front) listWatchesBySession(p printout) {
	for client := range f.hub.Clients {
		indent := fmt.Sprintf("%#x\n\t", uint64(client.Session))
		for path := range f.hub.WatchedBy(client) {
			if !p.path(indent, path) {
				return
			}
			indent = "\t"
		}
	}
	p.printf("\n")
}

func (f *Front) listWatchesByPath(p printout) {
	for w := range f.hub.Watches {
		if w.First && !p.path("", w.Path) || !p.printf("\t%#x\n", uint64(w.Session)) {
			return
		}
	}
	p.printf("\n")
}

// dump has the form of ZooKeeper's followers on every member, since a session that is being renewed has no deadline.
func (c *conn) dump(p printout) {
	p.printf("SessionTracker dump:\nGlobal Sessions(%d):\n", c.cfg.Service.Tree().Sessions)
	for r := range c.rows(sessionRows) {
		if !p.printf("%#x\t%dms\n", uint64(r.session), r.timeout) {
			return
		}
	}
	var owners, last int64
	for r := range c.rows(ephemeralRows) {
		if r.session != last {
			owners, last = owners+1, r.session
		}
	}
	p.printf("ephemeral nodes dump:\nSessions with Ephemerals (%d):\n", owners)
	last = 0
	for r := range c.rows(ephemeralRows) {
		if r.session != last && !p.printf("%#x:\n", uint64(r.session)) || !p.path("\t", r.path) {
			return
		}
		last = r.session
	}
	n, _ := c.Counts()
	p.printf("Connections dump:\nConnections Sets (1)/(%d):\n%[1]d expire at %s:\n", n+1, time.Now().Add(c.cfg.TimeoutMax).UTC().Format("Mon Jan 02 15:04:05 MST 2006"))
	for other := range c.conns {
		if !p.printf("\tip: /%s sessionId: %#x\n", other.visit.Address, uint64(other.visit.Session)) {
			return
		}
	}
	p.printf("\tip: /%s sessionId: 0x0\n", c.remote())
}

// A row is a session with its timeout, or with one of its nodes.
type row struct {
	session int64
	timeout store.Time
	path    string
}

func sessionRows(s *store.Store, from row, yield func(row) bool) {
	s.Tree().SessionsFrom(from.session)(func(id int64) bool { return yield(row{session: id, timeout: s.SessionTimeout(id)}) })
}

func ephemeralRows(s *store.Store, from row, yield func(row) bool) {
	s.Tree().EphemeralsFrom(from.session, from.path)(func(id int64, path string) bool { return yield(row{session: id, path: path}) })
}

// rows yields all rows of a scan. It reads a few at a time, and yields them while the store may change.
func (f *Front) rows(scan func(s *store.Store, from row, yield func(row) bool)) func(yield func(row) bool) {
	return func(yield func(row) bool) {
		batch := make([]row, 0, rowsAtOnce)
		for next, more := (row{session: math.MinInt64}), true; more; {
			clear(batch)
			batch, more = batch[:0], false
			bytes := 0
			f.cfg.Service.View(func(s *store.Store) {
				scan(s, next, func(r row) bool {
					if next, more = r, len(batch) == rowsAtOnce || bytes > listen.Piece; !more {
						batch, bytes = append(batch, r), bytes+len(r.path)
					}
					return !more
				})
			})
			for _, r := range batch {
				if !yield(r) {
					return
				}
			}
		}
	}
}
