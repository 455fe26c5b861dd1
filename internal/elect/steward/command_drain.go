package steward

import (
	"fmt"
	"syscall"

	"veche/internal/rules/election"
)

// A drain is the time after a signal in which a worker may finish its work. It may outlast the command, since a wrapper
// such as npm or a shell ends at once.
type drain struct {
	running func() bool // whether a process remains that has not ignored the signal
	until   election.Time
}

// askToEnd sends a signal to the process group of the command. The first one begins the drain.
func (c *command) askToEnd(sig syscall.Signal) {
	if c.drain == nil {
		c.drain = &drain{c.gate.Heeding(sig), c.now() + election.Time(drainMax)}
	}
	c.gate.Signal(sig, true)
}

func (c *command) drains() bool {
	return c.drain != nil && c.now() < c.drain.until && c.drain.running()
}

// commandEnded kills what the command of a term has left, once that has had its drain.
func (c *command) commandEnded(token int64) {
	switch {
	case c.token != token || c.killed:
	case c.drains():
		c.after(drainEvery, func() { c.commandEnded(token) })
	default:
		c.killOrphans()
	}
}

// killOrphans is kill for a command that has ended.
func (c *command) killOrphans() {
	orphans, remedy := c.family.Orphans(), "have the command wait for them"
	if c.drain != nil {
		remedy = fmt.Sprintf("start the worker with exec; behind a wrapper, it has %v after the signal, "+
			"and only in the command's process group", drainMax)
	}
	if c.kill(); len(orphans) > 0 {
		c.cfg.Log.Warn("programs were killed, since they have outlasted the command",
			"election", c.Election, "token", c.token, "pids", orphans, "to_prevent", remedy)
	}
}
