package testbed

// StartAll starts the latest command of each member that does not run, and then is Settle.
func (c *Cluster) StartAll() (leader *Member) {
	c.Helper()
	for _, m := range c.Members {
		if c.rest(); !m.Runs() {
			m.Start()
		}
	}
	return c.Settle()
}

// StopAll is Stop for all members that run, at once.
func (c *Cluster) StopAll() {
	c.Helper()
	c.rest()
	c.Notef("stop all")
	var leaving []*Member
	for _, m := range c.Members {
		if m.Runs() {
			m.process.leave()
			leaving = append(leaving, m)
		}
	}
	for _, m := range leaving {
		if err := m.Exit(); err != nil {
			c.Fatalf("%s has left with an error: %v", m, err)
		}
	}
}
