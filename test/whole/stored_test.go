package whole

const (
	sawKept = "a stored value that was kept"
	sawLost = "a stored value that ended with its cluster"

	// foundingGap is less than the distance between the tokens of two clusters, and more than a run uses in one.
	foundingGap = 500_000
)

// A lookup is a master's get of the latest write that was acknowledged before it.
type lookup struct {
	of    write
	token int64
}

func (m *masters) acknowledged(w write) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.stored = w
}

func (m *masters) lastStored() write {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.stored
}

func (a *application) holds(token int64) bool {
	return a.held != nil && a.held.Token == token && a.held.Valid(a.clock())
}

func (a *application) get() {
	if w := a.lastStored(); a.stores && w.key != "" && a.holds(a.token) {
		a.steward.Say("get %d %s", len(a.gets), w.key)
		a.gets = append(a.gets, lookup{w, a.token})
	}
}

// got checks that a value is lost only if the cluster has begun again. A voter that goes on alone does not do that.
func (a *application) got(l lookup, exists bool) {
	switch {
	case exists:
		a.saw(sawKept)
	case !a.holds(l.token): // a later cluster may have answered
	case l.token-l.of.token < foundingGap:
		a.violated("%s lacks the acknowledged key %s in the term %d of the same cluster", a.machine, l.of.key, l.token)
	default:
		a.saw(sawLost)
	}
}
