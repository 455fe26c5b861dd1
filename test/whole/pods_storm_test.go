package whole

import (
	"maps"
	"slices"
	"time"

	"veche/internal/dev/testbed"
)

// A storm is faults of a workload that pile up, and then stop changing without being healed.
type storm struct {
	*workload
	ailments map[*testbed.Member]func() // what ends the fault of a pod's processes or disk
	loops    map[*testbed.Member]*loop  // by their pods
	blind    []*testbed.Member          // the pods that are to stay cut off from the API server
	unborn   []*testbed.Member          // the pods that cannot pull their image
	isolated bool                       // no pod reaches another
	hampers  []func()                   // what ends the faults that must not last
}

// A loop is the processes of a pod that crash again and again.
type loop struct {
	up, down time.Duration // how long they run, and how long they do not
	next     time.Duration // when that changes
}

// stormStep is how often a storm looks at its loops and at the master.
const stormStep = 100 * time.Millisecond

func (w *workload) stormAfterRecovery() {
	w.recovers()
	w.weatherStorm()
}

// weatherStorm lets a storm pass. A master must follow while it lasts.
func (w *workload) weatherStorm() {
	s := &storm{workload: w, ailments: map[*testbed.Member]func(){}, loops: map[*testbed.Member]*loop{}}
	before := w.k.Roster()
	longest := template{ttl: time.Duration(before.TTL) * time.Second, timeout: timeoutOf(before)}
	longest.ttl, longest.timeout = max(longest.ttl, w.template.ttl), max(longest.timeout, w.template.timeout)
	w.forces = !before.Blank() && oneIn(w.draws, 2)
	for range 1 + w.draws.IntN(8) {
		s.strike(s.victim())
		s.pass(upTo(w.draws, pick(w.draws, ttl/10, ttl/2, ttl, 2*ttl, longest.timeout+ttl)))
	}
	s.spareOne()
	s.awaitMaster(longest)
	s.end()
}

// victim draws a pod. It prefers those of the master and of the voters.
func (s *storm) victim() *testbed.Member {
	likely := slices.Clone(s.machines)
	for _, v := range s.k.Roster().Voters {
		likely = append(likely, s.podOf(v))
	}
	likely = append(likely, s.mastersPod(), s.mastersPod())
	return pick(s.draws, slices.DeleteFunc(likely, func(m *testbed.Member) bool { return m == nil })...)
}

func (s *storm) strike(m *testbed.Member) {
	g := &s.group
	pick(s.draws,
		func() { s.ail(m, pick(s.draws, processFaults...)) },
		func() { s.ail(m, pick(s.draws, diskFaults...)) },
		func() { s.ail(m, pick(s.draws, kill, hangDisk)); s.ail(s.victim(), hangDisk) },
		func() { s.cure(m); s.ail(m, kill); s.cure(m) },
		func() { s.crashAgainAndAgain(m) },
		func() { s.cure(m) },
		func() { pick(s.draws, linkFaults...)(g, m) },
		func() { pick(s.draws, linkFaults...)(g, m) },
		func() { s.hamper(m) },
		func() { s.hamper(m) },
		func() { s.isolate() },
		func() { s.loseMachine(m.Host) },
		func() { s.Heal(); s.blind, s.isolated = nil, false },
		func() { s.cutFromAPI(m) },
		func() { m.Cut(s.Others(m)...); s.cutFromAPI(s.someBut(m)...) },
		func() { s.lag(m) },
		func() { s.lag(m); m.Cut(s.someBut(m)...) },
		func() { pick(s.draws, append(s.outages(), s.k.LoseAnswers, s.delayWrites)...)() },
		func() { s.healAPI(); s.blind = nil },
		func() { s.force(m); s.tamper() },
		func() { s.force(m); s.tamper() },
		func() { pick(s.draws, s.addUnborn, func() { s.addNewcomer() })() },
	)()
}

// ail strikes one of a pod's processes, unless the pod has such a fault already.
func (s *storm) ail(m *testbed.Member, strike fault) {
	if s.ailments[m] == nil {
		s.ailments[m] = strike(&s.group, pick(s.draws, s.pods[m].processes...))
	}
}

func (s *storm) cure(m *testbed.Member) {
	if end := s.ailments[m]; end != nil {
		delete(s.ailments, m)
		end()
	}
}

// hamper lets a cluster commit, but perhaps too slowly or too seldom for a term. The bound does not cover that.
func (s *storm) hamper(m *testbed.Member) {
	others := s.Others(m)
	s.hampers = append(s.hampers, pick(s.draws,
		func() func() {
			s.ail(m, slowDisk)
			return func() { s.cure(m) }
		},
		func() func() {
			m.Delay(upTo(s.draws, pick(s.draws, ttl/5, ttl)), others...)
			return func() { m.Delay(0, others...) }
		},
		func() func() {
			resetConnections(&s.group, m)
			return func() { m.ResetAt(nil, s.Others(m)...) }
		},
	)())
}

func (s *storm) crashAgainAndAgain(m *testbed.Member) {
	s.cure(m)
	s.saw("a crash loop")
	s.loops[m] = &loop{up: upTo(s.draws, ttl), down: upTo(s.draws, 5*ttl)}
	s.ailments[m] = func() {
		if delete(s.loops, m); !m.Runs() {
			s.startPod(m)
		}
	}
}

func (s *storm) startPod(m *testbed.Member) {
	for _, process := range s.pods[m].processes {
		s.start(process)
	}
}

// pass lets time pass, and keeps the crash loops going.
func (s *storm) pass(d time.Duration) {
	for end := s.now() + d; s.now() < end; s.Pass(min(stormStep, end-s.now())) {
		for _, m := range s.machines {
			switch l := s.loops[m]; {
			case l == nil || s.now() < l.next:
			case m.Runs():
				s.killPod(m)
				l.next = s.now() + l.down
			default:
				s.startPod(m)
				l.next = s.now() + l.up
			}
		}
	}
}

// isolate is a network policy that lets no pod reach another.
func (s *storm) isolate() {
	s.saw("pods that cannot reach each other")
	s.isolated = true
	for _, m := range s.machines {
		m.Cut(s.Others(m)...)
	}
}

// loseMachine cuts all pods of a machine off. Kubernetes may delete them by force.
func (s *storm) loseMachine(host string) {
	s.saw("a lost machine")
	lost := slices.DeleteFunc(slices.Clone(s.machines), func(m *testbed.Member) bool { return m.Host != host })
	for _, m := range lost {
		m.Cut(s.Others(lost...)...)
	}
	if s.cutFromAPI(lost...); oneIn(s.draws, 2) {
		s.pass(upTo(s.draws, ttl))
		for _, m := range lost {
			s.force(m)
		}
	}
}

func (s *storm) cutFromAPI(pods ...*testbed.Member) {
	s.k.Cut(pods...)
	s.blind = append(s.blind, pods...)
}

// force deletes a pod that runs on, and starts another one, if the storm is of that kind.
func (s *storm) force(m *testbed.Member) {
	if p := s.pods[m]; s.forces && !p.deleted {
		s.saw("a forced deletion")
		p.deleted = true
		s.k.DeletePod(m)
		s.addNewcomer()
	}
}

// addNewcomer starts a pod, which may be unable to reach some of the others.
func (s *storm) addNewcomer() *testbed.Member {
	m := s.newMachine()
	if s.isolated {
		m.Cut(s.machines...)
	} else if oneIn(s.draws, 2) {
		m.Cut(s.someBut(m)...)
	}
	s.addPod(m)
	return m
}

func (s *storm) addUnborn() {
	s.saw("a pod without its image")
	m := s.newMachine()
	s.k.AddPod(m, s.template.Pod)
	s.unborn = append(s.unborn, m)
}

// spareOne makes one pod healthy, and lets it reach the API server. Its links to the others stay as they are.
func (s *storm) spareOne() {
	m := pick(s.draws, s.machines...)
	if s.pods[m].deleted || oneIn(s.draws, 6) {
		m = s.addNewcomer()
	}
	for _, end := range s.hampers {
		end()
	}
	s.cure(m)
	s.healAPI()
	s.blind = slices.DeleteFunc(s.blind, func(other *testbed.Member) bool { return other.IP == m.IP })
	if len(s.blind) > 0 {
		s.k.Cut(s.blind...)
	}
	unhealthy := slices.Collect(maps.Keys(s.ailments))
	s.Notef("the faults stop changing; %s is healthy, %v ail and %v are blind", m, unhealthy, s.blind)
}

// end heals all faults, and ends the pods that Kubernetes has deleted.
func (s *storm) end() {
	s.Heal()
	for _, m := range slices.Clone(s.machines) {
		if s.cure(m); s.pods[m].deleted {
			s.killPod(m)
			s.forget(m)
		}
	}
	for _, m := range s.unborn {
		s.k.DeletePod(m)
	}
	s.forces = false
	s.mustRun()
	s.scaleTo(s.replicas)
}
