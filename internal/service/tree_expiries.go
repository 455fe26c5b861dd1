package service

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"veche/internal/service/api"
	"veche/internal/state/znode"
)

// An expiry is the line of the log for a ZooKeeper session.
type expiry struct {
	session, zxid    int64
	reason           string // empty if a snapshot has removed the session
	client           string // empty unless its latest connection was made to this member
	timeout, silence time.Duration
	nodes            int
	paths            string // the first ones
}

// expiryOf explains an expiry as far as this member can. v may be nil.
func expiryOf(x *znode.Expiry, v *Visit) expiry {
	e := expiry{session: x.Session, zxid: x.Zxid, timeout: time.Duration(x.Timeout) * time.Millisecond, nodes: x.Nodes}
	for i, path := range x.Paths {
		if i > 0 {
			e.paths += " "
		}
		e.paths += api.CleanText(path, expiryPathShown)
	}
	if v != nil {
		e.client, e.silence = v.Address, v.silence()
	}
	switch {
	case x.Barred:
		e.reason = "it could not be resumed after a restore or a recovery"
	case v == nil:
		e.reason = "no member has renewed it within its timeout"
	case v.stranded.Load() || e.silence < e.timeout/2:
		e.reason = "this member could not renew it, and its client has reached no other"
	case v.closed.Load():
		e.reason = "its connection was closed, and it was not resumed within its timeout"
	default:
		e.reason = "its connection was open, but silent for its timeout"
	}
	return e
}

func (e *expiry) size() int { return expiryBytes + len(e.paths) }

func (e *expiry) write(log *slog.Logger) {
	args := []any{"session", api.SessionName(e.session)}
	if e.reason == "" {
		log.Info("a ZooKeeper session has ended while this member was behind", append(args, "client", e.client)...)
		return
	}
	if args = append(args, "reason", e.reason, "timeout", e.timeout); e.client != "" {
		args = append(args, "client", e.client, "silent", e.silence.Round(time.Millisecond))
	}
	if args = append(args, "zxid", fmt.Sprintf("%#x", e.zxid), "ephemerals", e.nodes); e.nodes > 0 {
		args = append(args, "paths", e.paths)
	}
	log.Info("a ZooKeeper session has expired", args...)
}

// An expiryLog takes lines from the state machine, which must not wait for the log.
type expiryLog struct {
	wake chan struct{}

	mu      sync.Mutex // guards: all below
	waiting []*expiry
	bytes   int // of waiting
	dropped int
}

func (l *expiryLog) add(e expiry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.bytes+e.size() > expiryBacklogMax {
		l.dropped++
		return
	}
	l.waiting, l.bytes = append(l.waiting, &e), l.bytes+e.size()
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// take removes the oldest line. If there is none, it returns how many were dropped.
func (l *expiryLog) take() (e *expiry, dropped int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.waiting) == 0 {
		dropped, l.dropped, l.waiting = l.dropped, 0, nil
		return nil, dropped
	}
	e, l.waiting[0] = l.waiting[0], nil
	l.waiting, l.bytes = l.waiting[1:], l.bytes-e.size()
	return e, 0
}

// run writes the lines, until ctx has ended and none waits.
func (l *expiryLog) run(ctx context.Context, log *slog.Logger) {
	for {
		switch e, dropped := l.take(); {
		case e != nil:
			e.write(log)
		case dropped > 0:
			log.Warn("more ZooKeeper sessions have expired than the log could take", "omitted", dropped)
		case ctx.Err() != nil:
			return
		default:
			select {
			case <-l.wake:
			case <-ctx.Done():
			}
		}
	}
}
