package whole

import (
	"context"
	"fmt"
	"slices"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/rules/founding/roster"
)

// A workload is ephemeral candidates in the pods of Kubernetes, which keep a roster. The test is their kubelet.
type workload struct {
	group
	features features
	k        *testbed.Kubernetes
	copies   []testbed.LeaseCopy // of earlier moments
	replicas int
	template template // of new pods
	pods     map[*testbed.Member]*pod
	forces   bool // pods may be deleted while they run
}

// A template is the settings of pods. Its Args are their flags.
type template struct {
	testbed.Pod
	ttl, timeout time.Duration
}

// A pod is what runs at the address of one of the group's machines.
type pod struct {
	template
	processes []*testbed.Member // that machine, and perhaps a secondary process
	deleted   bool              // by force
}

// The default and the least value of --witness-timeout.
const timeout, timeoutMin = 12 * time.Second, 5 * time.Second

// startWorkload starts pods, and does not wait for them.
func (r *run) startWorkload(f features) *workload {
	w := &workload{features: f, replicas: f.pods, pods: map[*testbed.Member]*pod{}}
	w.group = group{run: r, masters: r.newMasters("pods")}
	w.k = r.AddKubernetes()
	r.Add("idle") // so that a single pod has a link to lose
	w.recovers, w.masters.stores = w.awaitRecovery, true
	if w.template = w.withTimes(ttl, timeout); f.brief {
		w.template = w.withTimes(ttl, timeoutMin)
	}
	if w.healAPI(); oneIn(r.draws, 2) {
		w.k.DeleteLease()
	}
	w.scaleTo(w.replicas)
	return w
}

// withTimes returns a new template.
func (w *workload) withTimes(ttl, witnessTimeout time.Duration) template {
	args := []string{w.k.Witness(), fmt.Sprint("--ttl=", ttl)}
	if witnessTimeout != timeout {
		args = append(args, fmt.Sprint("--witness-timeout=", witnessTimeout))
	}
	pod := testbed.Pod{Template: fmt.Sprint("t", len(w.Members)), Args: args, Unlabelled: w.features.unlabelled}
	return template{Pod: pod, ttl: ttl, timeout: witnessTimeout}
}

func (w *workload) newMachine() *testbed.Member { return w.Add(fmt.Sprint("p", len(w.Members)+1)) }

// addPod starts a pod on one of the machines. Kubernetes may learn its address only afterwards.
func (w *workload) addPod(m *testbed.Member) {
	p := &pod{template: w.template, processes: []*testbed.Member{m}}
	p.Machine, p.Unaddressed = fmt.Sprint("m", w.draws.IntN(w.features.hosts)), oneIn(w.draws, 4)
	m.Host, m.ClockRate = p.Machine, pick(w.draws, 1, 1.1)
	w.k.AddPod(m, p.Pod)
	w.machines, w.pods[m] = append(w.machines, m), p
	if w.Keys == nil {
		m.Flags = []string{"--listen-peer=" + m.PeerAddr()} // without keys, only loopback is allowed
	}
	if oneIn(w.draws, 6) {
		w.saw("a further process in a pod")
		p.processes = append(p.processes, m.Beside(m.Name+"+"))
	}
	for _, process := range p.processes {
		process.Elect(p.Args...)
		w.masters.campaign(process)
	}
	if p.Unaddressed {
		w.Pass(upTo(w.draws, time.Second))
		p.Unaddressed = false
		w.k.ChangePod(m, p.Pod)
	}
}

// endPod ends a pod with or without a warning, and its applications with it. Its object may remain.
func (w *workload) endPod(m *testbed.Member) {
	switch w.draws.IntN(6) {
	case 0:
		w.killPod(m)
	case 1: // its machine is lost, which Kubernetes learns later
		m.Cut(w.Others(m)...)
		w.killPod(m)
		w.Pass(upTo(w.draws, 2*ttl))
		w.Heal()
	default:
		w.k.TerminatePod(m)
		for _, process := range slices.Backward(w.pods[m].processes) {
			process.Stop()
		}
	}
	w.forget(m)
	pick(w.draws, w.k.EndPod, w.k.DeletePod, w.k.DeletePod)(m)
}

func (w *workload) killPod(m *testbed.Member) {
	for _, process := range w.pods[m].processes {
		process.Kill()
	}
}

// forget ends the applications of a pod whose stewards have ended, and takes it from the group.
func (w *workload) forget(m *testbed.Member) {
	for _, process := range w.pods[m].processes {
		w.masters.endApplications(process)
	}
	w.machines = slices.DeleteFunc(w.machines, func(other *testbed.Member) bool { return other == m })
}

func (w *workload) scaleTo(replicas int) {
	for len(w.machines) > replicas {
		w.endPod(pick(w.draws, w.machines...))
	}
	for len(w.machines) < replicas {
		w.addPod(w.newMachine())
	}
}

// evict replaces some pods. The first new one gets the address of an old one.
func (w *workload) evict() {
	old, heir := pick(w.draws, w.machines...), w.newMachine()
	w.endPod(old)
	w.scaleTo(w.draws.IntN(w.replicas))
	w.mayTamper()
	heir.IP = old.IP
	w.addPod(heir)
	w.scaleTo(w.replicas)
}

func (w *workload) sleepAndWake() {
	w.scaleTo(0)
	w.mayTamper()
	w.Pass(upTo(w.draws, ttl))
	w.scaleTo(w.replicas)
}

// roll replaces all pods with a surge, at any speed and without a probe.
func (w *workload) roll() {
	pace := pick(w.draws, 100*time.Millisecond, ttl)
	for _, old := range slices.Clone(w.machines) {
		w.addPod(w.newMachine())
		w.Pass(upTo(w.draws, pace))
		w.mayTamper()
		w.endPod(old)
	}
}

// rollTo deploys another template. A storm may come while old and new pods run.
func (w *workload) rollTo(t template) {
	w.recovers() // a blank record would not tell the new pods of the old settings
	if w.template = t; oneIn(w.draws, 2) {
		w.saw("a storm during a deploy")
		w.addPod(w.newMachine())
		w.Pass(upTo(w.draws, ttl))
		w.weatherStorm()
	}
	w.troubled(w.roll)()
}

// changeTTL deploys another TTL, which the next founder has to wait for.
func (w *workload) changeTTL() {
	w.rollTo(w.withTimes(pick(w.draws, ttl/2, 2*ttl, 3*ttl), w.template.timeout))
	w.restartAll(func() {})
}

func (w *workload) changeTimeout() {
	w.rollTo(w.withTimes(w.template.ttl, pick(w.draws, timeoutMin, 8*time.Second, 20*time.Second)))
}

// addForeigner adds a pod that reaches no other for some time.
func (w *workload) addForeigner(d time.Duration) {
	m := w.newMachine()
	m.Cut(w.machines...)
	w.addPod(m)
	w.Pass(d)
	w.Heal()
}

// awaitRecovery waits until a master writes, all candidates are ready, and the roster has as many of them as can vote.
func (w *workload) awaitRecovery() {
	w.Helper()
	w.masters.awaitWrite()
	w.AwaitReady(w.machines...)
	w.Await(func(context.Context) error {
		r := w.k.Roster()
		stale := slices.ContainsFunc(r.Voters, func(v roster.Voter) bool { return w.podOf(v) == nil })
		if stale || len(r.Voters) != w.votes() || r.Next != nil || r.Closed || timeoutOf(r) != w.template.timeout {
			return fmt.Errorf("the pods %v have the roster %+v", w.machines, r)
		}
		return nil
	})
	w.copyLease()
}

// votes returns how many pods are to vote.
func (w *workload) votes() int {
	machines := map[string]bool{}
	for _, m := range w.machines {
		machines[m.Host] = true
	}
	if len(machines) == 2 {
		return 2
	}
	return min(len(w.machines), 3)
}

// podOf returns the pod of a voter, or nil if that has ended.
func (w *workload) podOf(v roster.Voter) *testbed.Member {
	if k := slices.IndexFunc(w.machines, func(m *testbed.Member) bool { return m.Name == v.Instance.Name }); k >= 0 {
		return w.machines[k]
	}
	return nil
}

func timeoutOf(r roster.Roster) time.Duration { return time.Duration(r.Timeout) * time.Millisecond }
