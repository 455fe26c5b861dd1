package zkapi

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"time"

	"veche/host"
	"veche/internal/protocols/zkconn"
	"veche/internal/service/listen"
	"veche/internal/state/store"
	"veche/internal/state/zkwire"
	"veche/internal/state/znode"
)

// greet answers the first frame, and reports whether the connection now holds a session.
func (c *conn) greet() bool {
	record, word, ok := c.in.first()
	c.socket.Spoke()
	if word != "" {
		c.answerWord(word)
	}
	hello, wellFormed := zkwire.ParseHello(record)
	if !ok || !wellFormed || c.cfg.Service.Refusal() != nil || !c.identify() {
		return false
	}
	timeout := c.grant(&hello)
	if !c.closeIfRefused(timeout) {
		return false
	}
	stop, ok := c.closeIfCutOff(timeout)
	if !ok {
		return false
	}
	defer stop()
	command := commandFor(&hello, timeout)
	if !c.countAddress(command.Session) {
		return false
	}
	var w zkwire.Writer
	if command.Verb != znode.Open || !c.login.Due() {
		w.Hello(hello, false)
	} else if w.Bytes, ok = c.awaitLogin(hello, timeout); !ok {
		return false
	}
	ctx, cancel := c.timeout(zkconn.Time(timeout))
	defer cancel()
	c.out.init(zkconn.NewGate(zkconn.Time(timeout), c.now()))
	err := c.attach(ctx, command)
	switch {
	case errors.Is(err, store.ErrSessionGone) && command.Verb == znode.Attach:
		w.Bytes = nil
		w.Hello(zkwire.Hello{Password: make([]byte, zkwire.PasswordBytes), HasReadOnly: hello.HasReadOnly}, false)
		c.sayLast(w.Bytes)
	case errors.Is(err, errNoSlot):
		c.cfg.Memory.Refusals.Add(listen.LimitConnections, c.socket.From.Addr)
	case err != nil: // the client tries another member
		c.explain(c.socket.From.Addr, err)
	default:
		c.caughtUp.Store(true)
		c.client.Outlet, c.client.Who = c, c.login.Who
		c.queue(w.Bytes, false)
		c.cfg.Service.View(func(s *store.Store) { ok = c.enter(s.Tree()) })
	}
	return ok && err == nil
}

// grant returns the timeout for a hello. A session keeps one above the range, as from an import, since its client may rely on that.
func (f *Front) grant(hello *zkwire.Hello) time.Duration {
	asked, longest := time.Duration(hello.Timeout)*time.Millisecond, f.cfg.TimeoutMax
	if hello.Session != 0 && asked > longest {
		f.cfg.Service.View(func(s *store.Store) {
			had := time.Duration(s.ResumedTimeout(hello.Session, sha256.Sum256(hello.Password))) * time.Millisecond
			longest = max(longest, min(had, TimeoutCeiling))
		})
	}
	return min(max(asked, f.cfg.TimeoutMin), longest)
}

// commandFor returns the command that opens or resumes a session, and turns the client's hello into the answer.
func commandFor(hello *zkwire.Hello, timeout time.Duration) *znode.Command {
	command := &znode.Command{Verb: znode.Attach, Timeout: timeout.Milliseconds(), Zxid: hello.Zxid}
	if hello.Session == 0 {
		random := make([]byte, 8+zkwire.PasswordBytes)
		_, _ = rand.Read(random) // it never fails
		command.Verb, hello.Session, hello.Password = znode.Open, int64(binary.BigEndian.Uint64(random)>>1|1), random[8:]
	}
	command.Session, command.Hash, hello.Timeout = hello.Session, sha256.Sum256(hello.Password), int32(command.Timeout)
	return command
}

var errNoSlot = errors.New("there are too many connections")

// attach opens or resumes a session. The command is applied on this member after all that the client can have seen elsewhere.
func (c *conn) attach(ctx context.Context, command *znode.Command) error {
	if command.Verb == znode.Attach { // so that a client learns of its loss also while nothing can be written
		if err := c.cfg.Service.Read(ctx, false, func(s *store.Store) error {
			if !s.Tree().Resumes(command) {
				return store.ErrSessionGone
			}
			return nil
		}); err != nil {
			return err
		}
	}
	if !c.socket.Claim() { // only now, so that a made-up session gets a stranger no slot
		return errNoSlot
	}
	outcome, err := c.cfg.Service.ChangeTree(ctx, command)
	if (errors.Is(err, store.ErrNoSpace) || errors.Is(err, host.ErrLogFull)) && command.Verb == znode.Open && c.takeSpare() {
		command.Spare = true
		outcome, err = c.cfg.Service.ChangeTree(ctx, command)
	}
	if err == nil {
		c.client.Owner = znode.Owner{Session: command.Session, Attachment: outcome.Session.Attachment}
	}
	return err
}

// takeSpare reports whether a session may be opened although the store is full. The slots limit those that keep their connection,
// and this limits the others.
func (f *Front) takeSpare() bool {
	if !f.cfg.Service.HasTree() { // there is nothing to delete
		return false
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if time.Since(f.sparesFrom) > f.cfg.TimeoutMax {
		f.spares, f.sparesFrom = 0, time.Now()
	}
	f.spares++
	return f.spares <= spareSessions
}

// sayLast sends the only answer of a connection without a session.
func (c *conn) sayLast(answer []byte) {
	if _, err := c.socket.Write(answer); err == nil {
		c.in.drain()
	}
}
