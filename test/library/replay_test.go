//go:build system

package library

import (
	"testing"
	"time"

	"veche"
)

// Open returns with all that the member had acknowledged. It also returns if Apply waits for that.
// The member is a real one, since Open does not wait with Config.Test.
func TestOpen_ReplaysBeforeItReturns(t *testing.T) {
	w := bed.Real(t, "a")
	w.Peers["a"] = "127.0.0.1:0" // so Open waits for nothing else
	with := func(sm veche.StateMachine, use func(*veche.Node)) {
		n := w.Open("a", sm, veche.Config{Found: true})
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
