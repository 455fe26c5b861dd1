package cluster

import "veche/internal/local/cgroup"

// MemoryLimiter returns what enforces Options.Memory: "cgroup", or "GOMEMLIMIT" if this process
// may not make control groups. GOMEMLIMIT kills no server and does not limit the page cache.
func (c *Cluster) MemoryLimiter() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.memoryGroup().Limiter()
}

// memoryGroup returns the cluster's group, which it makes at the first call. The caller holds c.mu.
func (c *Cluster) memoryGroup() cgroup.Group {
	if c.group == nil {
		c.group = new(cgroup.Make())
	}
	return *c.group
}
