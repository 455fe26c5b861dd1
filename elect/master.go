package elect

import (
	"context"
	"fmt"
	"strconv"

	"veche/internal/rules/election"
)

// AwaitMaster waits until an election has a master, and returns it. Otherwise it returns the error of
// ctx, or ErrClosed, or why the name was refused.
//
// The master is the first candidate of the current queue, so its job may be about to begin or to end.
// With [Config.Local], its job is certain to be called, and its term has not ended.
func (s *Steward) AwaitMaster(ctx context.Context, name string) (Member, error) {
	if err := election.Check(name, ""); err != nil {
		return Member{}, fmt.Errorf("elect: %w", err)
	}
	t := topic{"observe", name}
	f := s.subscribe(t)
	defer s.unsubscribe(t, f)
	for {
		s.mu.Lock()
		state, taken := *f, s.taken
		master, ok := s.master(name, f)
		s.mu.Unlock()
		switch {
		case s.closing.Err() != nil:
			return Member{}, ErrClosed
		case state.err != nil:
			return Member{}, state.err
		case ok:
			return master, nil
		}
		select {
		case <-state.changed:
		case <-taken:
		case <-s.closing.Done():
		case <-ctx.Done():
			return Member{}, ctx.Err()
		}
	}
}

// master returns the first candidate of a current queue, unless its job is known not to run.
func (s *Steward) master(name string, f *feed) (Member, bool) {
	if f.stale || len(f.words) < 2 {
		return Member{}, false
	}
	first := Member{uint64(number(f.words[0])), f.words[1]}
	if e := s.entries[name]; e != nil && e.term != nil && (Term{e.term}).Token() == first.Token {
		return first, e.term.running()
	}
	return first, !s.cfg.Local // in local mode, that term is over or has not begun
}

// Depose ends this process's term of an election as if it had been lost: the context of the job ends with
// the cause ErrDeposed, and Lead waits for another term. It is meant for tests.
//
// Depose reports whether a job had a term that was not lost yet. It does not wait for that job.
func (s *Steward) Depose(name string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.entries[name]
	if e == nil || e.term == nil || !e.term.running() {
		return false
	}
	l, token := e.term.link, e.term.held.Token
	l.send("stopping", name, strconv.FormatInt(token, 10))
	l.stop(name, token, election.Stopping)
	return true
}
