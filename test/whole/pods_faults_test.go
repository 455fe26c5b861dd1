package whole

import (
	"slices"
	"time"

	"veche/internal/dev/testbed"
)

// playPods leads a workload through the faults of machines and the work of an operator.
func (r *run) playPods(f features) {
	w := r.startWorkload(f)
	w.recovers()
	w.masters.tenure.Store(int64(3 * time.Second))
	steps := w.steps()
	for _, k := range r.draws.Perm(len(steps)) {
		if steps[k](); oneIn(r.draws, 2) {
			w.recovers()
		}
	}
	w.recovers()
	w.masters.awaitTerm()
	w.countLogs()
	r.mustHaveSeen(sawKept, sawBound, sawPair)
}

// steps returns what happens to the workload. It gets storms, and so only a few of the other steps.
func (w *workload) steps() []func() {
	steps := []func(){
		w.changeTTL, w.split, w.tamperBehindTheCluster, w.troubled(w.evict), w.troubled(w.sleepAndWake),
		func() { w.restartAll(w.tamper) },
		func() { w.foundDespite(w.k.LoseAnswers) },
		func() { w.foundDespite(w.delayWrites) },
	}
	var rounds []func()
	for _, round := range w.deal(machineFaults) {
		for part := range slices.Chunk(round, w.replicas) {
			rounds = append(rounds, w.troubled(func() { w.sufferTampered(part) }))
		}
	}
	steps, rounds = w.someOf(append(steps, w.changeTimeout), 3), w.someOf(rounds, 2)
	steps = append(steps, w.losePartner, w.stormAfterRecovery, w.stormAfterRecovery)
	return append(steps, rounds...)
}

func (w *workload) someOf(steps []func(), n int) []func() {
	w.draws.Shuffle(len(steps), func(i, j int) { steps[i], steps[j] = steps[j], steps[i] })
	return steps[:n]
}

func (w *workload) listsPods() bool {
	return !w.features.unlabelled && !w.features.noRights
}

// mayErase reports whether the guarantees cover the loss of the record now. They do not if the pods
// differ in their times, or if a founder trusts a list of pods that lacks one.
func (w *workload) mayErase() bool {
	differs := func(m *testbed.Member) bool {
		return w.pods[m].timeout != w.template.timeout || w.pods[m].ttl != w.template.ttl
	}
	excepted := slices.ContainsFunc(w.machines, differs) || w.forces && w.listsPods()
	return !excepted
}

// troubled returns a step that meets a fault of the API server in half of the runs.
func (w *workload) troubled(step func()) func() {
	return pick(w.draws, step, func() { w.withoutAPI(step) })
}

// withoutAPI takes a step during a fault of the API server.
func (w *workload) withoutAPI(step func()) {
	pick(w.draws, append(w.outages(),
		w.k.LoseAnswers, w.delayWrites,
		func() { w.k.Cut(pick(w.draws, w.machines...)) },
		func() { w.k.Cut(w.machines...) },
		func() { w.k.Delay(upTo(w.draws, ttl)) },
		func() { w.lag(pick(w.draws, w.machines...)) },
		func() {
			if w.mayErase() {
				w.k.DeleteLease()
			}
		},
	)...)()
	step()
	w.Pass(upTo(w.draws, ttl))
	w.healAPI()
}

// outages returns the faults in which the API server refuses requests.
func (w *workload) outages() []func() {
	k := w.k
	return []func(){
		k.Down, k.RotateAuthority, func() { k.Forbid("list", "pods") }, func() { k.ForbidWrites(w.machines...) },
	}
}

// healAPI gives no rights that the pods are to lack.
func (w *workload) healAPI() {
	if w.k.Heal(); w.features.noRights {
		w.k.Forbid("list", "pods")
		w.k.Forbid("get", "pods")
	}
}

func (w *workload) delayWrites() { w.k.DelayWrites(upTo(w.draws, 6*ttl)) }

// lag makes some of one pod's requests or answers late, or loses them.
func (w *workload) lag(m *testbed.Member) {
	w.saw("late requests of one pod")
	d := pick(w.draws, upTo(w.draws, ttl), upTo(w.draws, 5*time.Second), upTo(w.draws, 15*time.Second), testbed.Lost)
	pick(w.draws,
		func() { w.k.DelayFor(m, d, 0) },
		func() { w.k.DelayFor(m, 0, d) },
		func() { w.k.DelayFor(m, d/2, d/2) },
		func() { w.k.DelayReadsFor(m, d) },
		func() { w.k.DelayReadAnswersFor(m, d) },
	)()
}

// sufferTampered is suffer for a round during which the Lease may lose its roster.
func (w *workload) sufferTampered(round []fault) {
	var tampering []fault
	for _, strike := range round {
		tampering = append(tampering, func(g *group, m *testbed.Member) func() {
			defer w.mayTamper()
			return strike(g, m)
		})
	}
	w.suffer(tampering, []*group{&w.group})
}

// copyLease keeps the present Lease, so that tamper can restore it.
func (w *workload) copyLease() { w.copies = append(w.copies, w.k.Copy()) }

func (w *workload) mayTamper() {
	if w.copyLease(); oneIn(w.draws, 4) {
		w.tamper()
	}
}

// tamper does to the record what tools for deploys and backups do.
func (w *workload) tamper() {
	if !w.mayErase() {
		return
	}
	w.saw("an erased or restored record")
	k, old := w.k, pick(w.draws, w.copies...)
	pick(w.draws, k.Reset, k.Recreate, k.DeleteLease, func() { k.Restore(old) }, func() { k.Recreate(); k.Restore(old) })()
}

// tamperBehindTheCluster shows a wrong roster to a new pod, while a cluster serves that reaches neither that pod nor the API server.
func (w *workload) tamperBehindTheCluster() {
	w.recovers()
	w.k.Cut(w.machines...)
	w.tamper()
	lists := w.k.Requests("list pods")
	if w.addForeigner(4*ttl + w.template.timeout); w.listsPods() && w.k.Requests("list pods") == lists {
		w.violated("the new pod has not considered a founding")
	}
	w.scaleTo(w.replicas)
}

// split parts the pods and a new one into two sides, for long enough that each could begin again.
// The far side often loses the API server too, and so cannot learn of a new cluster.
func (w *workload) split() {
	w.masters.awaitWrite()
	m := w.newMachine()
	far := pick(w.draws, w.someBut(m), w.machines)
	if !oneIn(w.draws, 3) {
		w.k.Cut(far...)
	}
	for _, near := range append(slices.Clone(w.machines), m) {
		if !slices.Contains(far, near) {
			near.Cut(far...)
		}
	}
	w.addPod(m)
	w.Pass(upTo(w.draws, 2*ttl))
	w.mayTamper()
	w.Pass(5*ttl + w.template.timeout)
	w.Heal()
	w.scaleTo(w.replicas)
}

// restartAll kills all stewards when a term has just begun, and starts them at once. The master's job goes on.
func (w *workload) restartAll(meanwhile func()) {
	w.masters.awaitTerm()
	restart := blackout(&w.group, nil)
	meanwhile()
	restart()
	w.masters.awaitTerm()
}

// foundDespite kills all stewards, and lets the write of a founder meet a fault. That founder may be killed too.
func (w *workload) foundDespite(fault func()) {
	w.recovers()
	restart := blackout(&w.group, nil)
	w.mayTamper()
	fault()
	writes := w.k.Requests("update leases")
	restart()
	w.Until("a founder writes", func() bool { return w.k.Requests("update leases") > writes })
	w.Pass(upTo(w.draws, 2*ttl))
	if w.healAPI(); oneIn(w.draws, 2) {
		blackout(&w.group, nil)()
	}
}
