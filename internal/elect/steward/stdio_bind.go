package steward

import (
	"bufio"
	"context"
	"net"
	"os"
	"strconv"
	"strings"
	"time"

	"veche/internal/rules/election"
)

// acceptPause follows a failure to accept a connection, as when no descriptor is left.
const acceptPause = 10 * time.Millisecond

// offerBinding lets the application have its programs marked before they run, if it has asked for that.
//
// Each program has a connection of its own, so that a forked child can ask while its parent is blocked.
func (s *stdio) offerBinding() {
	if s.app == nil || os.Getenv(election.BindVariable) == "" {
		return
	}
	listener, err := s.app.Listen()
	if err != nil {
		s.cfg.Log.Warn("a job's programs are marked only after their start, so Veche may miss a daemon that one "+
			"starts at once, and not kill it with the term; run them in the foreground", "err", err)
		return
	}
	context.AfterFunc(s.ctx, func() { listener.Close() })
	s.out.line("bind", nameOf(listener))
	s.cleanups.Go(func() {
		for s.ctx.Err() == nil {
			if conn, err := listener.Accept(); err == nil {
				s.cleanups.Go(func() { s.serveBinding(conn) })
			} else if s.ctx.Err() == nil {
				time.Sleep(acceptPause)
			}
		}
	})
}

// nameOf returns the name of an abstract unix address, as the protocol has it.
func nameOf(l net.Listener) string { return strings.TrimPrefix(l.Addr().String(), "@") }

// serveBinding answers the lines of one connection. It refuses a line by closing the connection.
func (s *stdio) serveBinding(conn net.Conn) {
	defer conn.Close()
	defer context.AfterFunc(s.ctx, func() { conn.Close() })()
	for lines := bufio.NewScanner(conn); lines.Scan(); {
		words, err := election.Words(lines.Bytes())
		if err != nil || len(words) == 0 {
			return
		}
		m, err := parse(bindingForms, words, "")
		if err != nil {
			return
		}
		answers := make(chan []string, 1)
		s.post(func() { answers <- s.answerBinding(m) })
		select {
		case answer := <-answers:
			if answer == nil {
				return
			}
			_, _ = conn.Write(election.AppendLine(nil, answer...)) // after an error, the next read fails too
		case <-s.ctx.Done():
			return
		}
	}
}

// answerBinding carries out a line of a connection, and returns nil if its term can take no program.
func (s *stdio) answerBinding(m message) []string {
	s.lanes.arm(false)
	t := s.programs.of(m)
	switch {
	case t == nil:
		return nil
	case m.verb == "mark":
		return []string{"mark", strconv.FormatUint(uint64(t.Mark), 10)}
	}
	if err := s.programs.bind(s.app, m); err != nil {
		s.programs.warn(m, err)
	}
	if s.programs.stepped(); t.killed { // that sets the kernel's timer
		return nil
	}
	return []string{"run"}
}
