package stopping

import "slices"

// partOfRun reports whether p may have work of a run. A daemon has said that it has none, unless it is a stray.
func (p Process) partOfRun() bool { return (!p.Daemon || p.stray) && !p.idle() }

// Begin notes the daemons that precede the command. A health check has left them, even if it has lost its mark.
func (s *Stop) Begin(look Look) {
	for _, p := range look.where(func(p Process) bool { return p.Daemon }) {
		s.exempt[p.Session] = true
	}
}

// noteStrays returns a look in which the strays of a run are marked. Those are the daemons whose session has lost its
// leader. They get their signal as daemons do, but the run is cut if they need one.
//
// su -c begins a session for the job, so what that leaves behind looks just like a daemon that has forked twice.
// A needless failure is noticed, and a cut backup is not. The workers of a leader that was told to end are no strays,
// and neither is what a health check has left.
func (s *Stop) noteStrays(look Look) Look {
	led := map[int]bool{}
	for _, p := range look {
		led[p.PID] = !p.Dying
	}
	look = slices.Clone(look)
	for i, p := range look {
		leaderless := p.PID != p.Session && !led[p.Session] && !s.exempt[p.Session]
		look[i].stray = s.Run && p.Daemon && !p.Aside && leaderless
	}
	return look
}
