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
// Its DNS lists all pods, for the templates that use it.
type workload struct {
	group
	api      *testbed.Kubernetes
	replicas int
	template testbed.Pod         // of new pods; its Args are their flags
	copies   []testbed.LeaseCopy // of earlier moments
}

// startWorkload starts pods, and does not wait for them.
func (r *run) startWorkload(replicas int) *workload {
	w := &workload{group: group{run: r, masters: r.newMasters("pods"), dns: r.AddDNS()}, api: r.AddKubernetes(), replicas: replicas}
	r.Add("idle") // so that a single pod has a link to lose
	w.recovers = w.awaitRecovery
	w.setTemplate(w.api.Peers(), fmt.Sprint("--ttl=", ttl))
	w.scaleTo(replicas)
	return w
}

func (w *workload) setTemplate(flags ...string) {
	w.template = testbed.Pod{Template: fmt.Sprint("t", len(w.Members)), Args: append(flags, "--ephemeral")}
}

func (w *workload) newMachine() *testbed.Member { return w.Add(fmt.Sprint("p", len(w.Members)+1)) }

// addPod starts a pod on one of three machines. Kubernetes may learn its address only afterwards.
func (w *workload) addPod(m *testbed.Member) {
	pod := w.template
	pod.Machine, pod.Unaddressed = pick(w.draws, "a", "b", "c"), oneIn(w.draws, 4)
	w.api.AddPod(m, pod)
	w.machines = append(w.machines, m)
	w.dns.List(w.machines...)
	if w.Keys == nil {
		m.Flags = []string{"--listen-peer=" + m.PeerAddr()} // without keys, only loopback is allowed
	}
	m.Elect(pod.Args...)
	w.masters.campaign(m)
	if pod.Unaddressed {
		w.Pass(upTo(w.draws, time.Second))
		pod.Unaddressed = false
		w.api.ChangePod(m, pod)
	}
}

// endPod ends a pod with or without a warning, and its application with it. Its object may remain.
func (w *workload) endPod(m *testbed.Member) {
	switch w.draws.IntN(6) {
	case 0:
		m.Kill()
	case 1: // its machine is lost, which Kubernetes learns later
		m.Cut(w.Others(m)...)
		m.Kill()
		w.Pass(upTo(w.draws, 2*ttl))
		w.Heal()
	default:
		w.api.TerminatePod(m)
		m.Stop()
	}
	w.masters.endApplications(m)
	w.machines = slices.DeleteFunc(w.machines, func(other *testbed.Member) bool { return other == m })
	w.dns.List(w.machines...)
	pick(w.draws, w.api.EndPod, w.api.DeletePod, w.api.DeletePod)(m)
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

// changeTTL deploys another TTL, which the next founder has to wait for.
func (w *workload) changeTTL() {
	w.setTemplate(w.api.Peers(), fmt.Sprint("--ttl=", pick(w.draws, ttl/2, 2*ttl, 3*ttl)))
	w.troubled(w.roll)()
	w.restartAll(func() {})
}

// visitDNS rolls over to DNS, and back once that has a master. The first pod of the way back cannot reach the others for a while.
func (w *workload) visitDNS() {
	home := w.template
	w.setTemplate(w.dns.Peers("app.test"), fmt.Sprint("--dns-delay=", dnsDelay), fmt.Sprint("--expect=", w.replicas), fmt.Sprint("--ttl=", ttl))
	w.template.Unlabelled = oneIn(w.draws, 2)
	w.troubled(w.roll)()
	w.masters.awaitWrite()
	w.template = home
	w.addOutsider()
	w.troubled(w.roll)()
	w.scaleTo(w.replicas)
}

// addOutsider adds a pod that reaches no other, for so long that a cluster of its own would get a master.
func (w *workload) addOutsider() {
	m := w.newMachine()
	m.Cut(w.machines...)
	w.addPod(m)
	w.Pass(4 * ttl)
	w.Heal()
}

// awaitRecovery waits until a master writes, all candidates are ready, and the roster has as many of them as can vote.
func (w *workload) awaitRecovery() {
	w.Helper()
	w.masters.awaitWrite()
	w.AwaitReady(w.machines...)
	w.Await(func(context.Context) error {
		r := w.api.Roster()
		stale := slices.ContainsFunc(r.Voters, func(v roster.Voter) bool {
			return !slices.ContainsFunc(w.machines, func(m *testbed.Member) bool { return m.Name == v.Pod.Name })
		})
		if stale || len(r.Voters) != min(len(w.machines), 3) || r.Next != nil || r.Closed {
			return fmt.Errorf("the pods %v have the roster %+v", w.machines, r)
		}
		return nil
	})
	w.copies = append(w.copies, w.api.Copy())
}
