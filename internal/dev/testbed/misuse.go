package testbed

import "fmt"

// checkOptions ends the test if one of its options would do nothing.
func (c *Cluster) checkOptions() {
	c.Helper()
	switch o := c.options; {
	case o.TLS && (o.Secret || o.Proxied):
		c.Fatal("the option TLS excludes Secret and Proxied")
	case c.isVirtual() && (o.Program != "" || o.Starter != nil || o.Proxied):
		c.Fatal("the options Program, Starter and Proxied need testbed.Processes")
	case !c.isVirtual() && o.Disk != 0:
		c.Fatal("the option Disk needs testbed.Virtual")
	}
}

// virtualFault notes an action that processes do not have.
func (c *Cluster) virtualFault(format string, args ...any) {
	c.Helper()
	if !c.isVirtual() {
		c.Fatalf("only a test in virtual time can %s", fmt.Sprintf(format, args...))
	}
	c.Notef(format, args...)
}

func (c *Cluster) needProcesses(method string) {
	c.Helper()
	if c.isVirtual() {
		c.Fatalf("%s needs testbed.Processes", method)
	}
}

func (c *Cluster) needOthers(others []*Member) {
	c.Helper()
	if len(others) == 0 {
		c.Fatal("the fault names no other member, and so strikes no link; c.Others(m) names all")
	}
}

func (m *Member) mustHaveStarted() {
	m.c.Helper()
	if m.process == nil {
		m.c.Fatalf("%s has never run; call Serve, Elect or Exec first", m)
	}
}

// state completes a sentence about the member.
func (m *Member) state() string {
	if m.process == nil {
		return "has never run"
	}
	select {
	case <-m.process.ended():
		if err := m.process.result(); err != nil {
			return "has exited: " + err.Error()
		}
	default:
	}
	switch {
	case !m.Runs():
		return "does not run"
	case m.process.isPaused():
		return "is paused"
	}
	return "runs"
}

// ailments has a line for each member that cannot answer, since that often explains a failed wait.
func (c *Cluster) ailments() (text string) {
	for _, m := range c.Members {
		if state := m.state(); state != "runs" {
			text += fmt.Sprintf("\n%s %s", m, state)
		}
	}
	return text
}
