package steward

import "time"

// startLasts is for how long a command must run so that its start counts as a success.
const startLasts = 10 * time.Second

// failureCounts is for how long a failure counts. A standby may never get another start by which to prove itself.
const failureCounts = 5 * time.Minute

// noteStart records that the command has started in a term. With a crash pause no container restarts,
// so only the candidate's readiness can show a command that never works.
func (c *command) noteStart(token int64) {
	if c.works {
		return
	}
	c.after(startLasts, func() {
		if c.token == token && !c.killed {
			c.works = true
			c.setBroken(false)
		}
	})
}

// noteFailure records that the command has failed.
func (c *command) noteFailure() {
	c.setBroken(!c.works)
	c.fails++
	this := c.fails
	c.after(c.CrashPause+failureCounts, func() {
		if c.fails == this {
			c.setBroken(false)
		}
	})
}

func (l *loop) setBroken(broken bool) {
	if l.broken = broken; l.candidate != nil {
		l.candidate.SetBroken(broken)
	}
}
