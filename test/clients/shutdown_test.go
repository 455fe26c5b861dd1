//go:build clients

package clients

import (
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"
)

// slowestExit is how long a steward may take to release its terms, to wait for a successor, and to hand its vote over.
const slowestExit = 30 * time.Second

// Goal: each orderly end of an application leaves its steward the time to hand its vote over, and is bounded.
// Method: a fake steward never exits after its input is closed. Both must live for slowestExit from the
// request to end, and the application must then give up. The cases mostly wait, so all run at once.
func TestShutdown_WaitsForTheHandOver(t *testing.T) {
	t.Parallel()
	puppets := configuredPuppets(t)
	witness := map[string]any{"witness": "kubernetes:app"}
	voter := map[string]any{"name": "a", "peers": map[string]string{"a": "127.0.0.1:1"}}
	var all sync.WaitGroup
	for _, c := range []struct {
		language, end string
		settings      map[string]any
	}{
		{"Go", "close 0", witness}, {"Python", "close 0", witness}, {"Python", "quit", witness},
		{"Erlang", "close", witness}, {"Erlang", "SIGTERM", witness},
		{"Go", "close 0", voter}, {"Python", "close 0", voter}, {"Python", "quit", voter},
	} {
		all.Go(func() {
			t.Run(c.language+"/"+c.end, func(t *testing.T) {
				puppet := puppets[c.language](c.settings)
				p := newPlayer(t, puppet.env, puppet.command)
				p.step("begin 500 100")
				begun := time.Now()
				if c.end == "SIGTERM" {
					must(t, p.process.Signal(syscall.SIGTERM))
				} else {
					p.step("call " + c.end)
				}
				p.step("eof")
				steward, died := p.steward, make(chan time.Duration, 1)
				must(t, steward.life.SetDeadline(time.Time{}))
				go func() {
					_, _ = steward.life.Read(make([]byte, 1))
					died <- time.Since(begun)
					steward.close() // as the pipes of a real one would
				}()
				if c.end == "SIGTERM" || c.end == "quit" {
					p.step("gone " + strconv.Itoa(p.process.Pid))
				} else {
					p.step("event closed")
				}
				waited := time.Since(begun)
				p.step("exit")
				if lived := <-died; min(waited, lived) < slowestExit {
					t.Errorf("the application has waited for %v, and the steward has lived for %v", waited, lived)
				}
			})
		})
	}
	all.Wait()
}
