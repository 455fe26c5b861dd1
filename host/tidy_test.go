package host

import (
	"testing"
	"testing/synctest"
)

// untidy is a state machine with work for later.
type untidy struct {
	nothing
	left int
	done chan struct{}
}

func (u *untidy) Apply(Entry) any {
	u.left = 100
	return nil
}

func (u *untidy) Tidy() bool {
	if u.left == 0 {
		return false
	}
	if u.left--; u.left == 0 {
		close(u.done)
	}
	return u.left > 0
}

// Goal: a state machine gets to do what it has put off, although no command follows. Method:
// one command that leaves a hundred pieces of work.
func TestHost_LetsTheMachineTidyUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := timeLimit(t)
		u := &untidy{done: make(chan struct{})}
		v := newTown(t, 1, func(c *Config) { c.StateMachine = u })
		v.startAll()
		if _, err := v.leader(ctx).h.Propose(ctx, nil); err != nil {
			t.Fatal(err)
		}
		select {
		case <-u.done:
		case <-ctx.Done():
			t.Fatal("there is work left")
		}
	})
}
