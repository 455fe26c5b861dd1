package steward

import (
	"os"
	"os/signal"
	"syscall"
)

// A job that is told to stop often exits with 0. This file decides whether a run has done its work. The history gets
// that for each run, and the claim and the exit code get it under --once-per.

// An outcome is what is known of the success of a run.
type outcome struct {
	halted    syscall.Signal // the one that may have cut the run short, or 0
	listened  bool           // its success has waited for signalLag
	succeeded bool           // no signal can change that any more
}

// noteOwnSignals notes a signal to end that the steward gets beside its front, as from systemd. Only the front's copy
// is passed on, but that may come after the job has ended by its own copy. It runs beside the loop.
func (c *command) noteOwnSignals() {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT, syscall.SIGQUIT)
	for {
		select {
		case sig := <-signals:
			c.post(func() { c.noteHalt(sig.(syscall.Signal)) })
		case <-c.ctx.Done():
			return
		}
	}
}

// noteHalt notes a signal that may cut the run short, before it is passed on. SIGTERM is passed on as StopSignal,
// but its sender may have sent it to the run too.
func (c *command) noteHalt(sig syscall.Signal) {
	if !c.Once || c.token == 0 || c.succeeded {
		return
	}
	c.mute.Store(true)
	halts := func(sig syscall.Signal) bool { return c.stop.Halts(c.now(), c.look(sig)) }
	if c.halted == 0 && (halts(sig) || sig == syscall.SIGTERM && halts(c.StopSignal)) {
		c.halted = sig
	}
}

// succeed takes a run that has ended well towards its release, and reports whether that is due. If not, it calls again
// later. Only a claim waits for a late signal, since that would slow down each turn of a lock.
func (c *command) succeed(again func()) bool {
	if c.claim != nil && !c.listened {
		c.listened = true
		c.after(signalLag, again)
		return false
	}
	if c.succeeded = true; c.claim != nil {
		c.recordSuccess(again)
		return false
	}
	c.history.unstop(c.Election, c.token)
	return true
}
