package library

import (
	"log/slog"
	"sync"
	"testing"
	"time"

	"veche"
)

// slowRegister calls wait before each command.
type slowRegister struct {
	register
	wait func()
}

func (r *slowRegister) Apply(e veche.Entry) (any, error) {
	r.wait()
	return r.register.Apply(e)
}

// Open returns with all that the member had acknowledged. It also returns if Apply waits for that.
func TestOpen_ReplaysBeforeItReturns(t *testing.T) {
	dir := t.TempDir()
	with := func(sm veche.StateMachine, use func(*veche.Node)) {
		n, err := veche.Open(dir, "a", map[string]string{"a": "127.0.0.1:0"}, sm, veche.Config{Found: true, Logger: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		use(n)
		if err := n.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	with(&register{}, func(n *veche.Node) {
		for _, command := range []string{"1", "2", "3", "last"} {
			if _, err := n.Propose(t.Context(), []byte(command)); err != nil {
				t.Fatal(err)
			}
		}
	})
	slow := &slowRegister{wait: func() { <-time.After(20 * time.Millisecond) }}
	with(slow, func(*veche.Node) {
		if slow.value != "last" {
			t.Errorf("after Open the state is %q", slow.value)
		}
	})
	opened := make(chan struct{})
	with(&slowRegister{wait: func() { <-opened }}, func(*veche.Node) { close(opened) })
}

// In virtual time, a program may call Open with the mutex that its Apply takes.
func TestOpen_HoldingTheMutexOfApply(t *testing.T) {
	virtual(t, func(t *testing.T, w *trio) {
		w.all(t)
		if err := w.n["a"].Close(t.Context()); err != nil {
			t.Fatal(err)
		}
		var mu sync.Mutex
		mu.Lock()
		w.open(t, "a", w.Peers(), &slowRegister{wait: func() { mu.Lock(); defer mu.Unlock() }})
		mu.Unlock()
		if before, err := w.n["a"].Propose(t.Context(), []byte("y")); err != nil || before != "x" {
			t.Errorf("the state was %q: %v", before, err)
		}
	})
}
