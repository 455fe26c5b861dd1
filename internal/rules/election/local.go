package election

// A lease and its promises are short so that a rival can take over from a master that has fallen silent. A local
// steward has the whole cluster in its own process, and no rival. So its lease and its promises outlast any pause,
// and it takes no silence for a failure. The TTL then only sets the pace, and limits the end of a stopped term.

// LocalWord is the last word of the hello of a local steward.
const LocalWord = "local"

// LeaseTTL returns the TTL that the steward asks the service for.
func (c Config) LeaseTTL() Time {
	if c.Local {
		return localLease
	}
	return c.TTL
}

// cutPromises lets the promises of a local term that is being stopped run out as any others would.
func (s *Steward) cutPromises(now Time, t *term) {
	if s.cfg.Local {
		t.bound = min(t.bound, now+s.cfg.TTL)
	}
}
