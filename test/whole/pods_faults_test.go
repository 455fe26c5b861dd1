package whole

import (
	"slices"
	"time"

	"veche/internal/dev/testbed"
)

// playPods leads a workload through the faults of machines and the work of an operator.
func (r *run) playPods(replicas int) {
	w := r.startWorkload(replicas)
	w.recovers()
	w.masters.tenure.Store(int64(3 * time.Second))
	steps := []func(){
		w.changeTTL, w.visitDNS, w.split, w.tamperBehindTheCluster, w.troubled(w.evict), w.troubled(w.sleepAndWake),
		func() { w.restartAll(w.tamper) }, func() { w.foundDespite(w.api.LoseAnswers) }, func() { w.foundDespite(w.delayWrites) },
	}
	for _, round := range r.deal(machineFaults) {
		for part := range slices.Chunk(round, replicas) {
			steps = append(steps, w.troubled(func() { w.sufferTampered(part) }))
		}
	}
	for _, k := range r.draws.Perm(len(steps)) {
		if steps[k](); oneIn(r.draws, 2) {
			w.recovers()
		}
	}
	w.recovers()
	w.masters.awaitTerm()
}

// troubled returns a step that meets a fault of the API server in half of the runs.
func (w *workload) troubled(step func()) func() {
	return pick(w.draws, step, func() { w.withoutAPI(step) })
}

// withoutAPI takes a step during a fault of the API server.
func (w *workload) withoutAPI(step func()) {
	end := w.api.Heal
	pick(w.draws,
		w.api.Down, w.api.LoseAnswers, w.delayWrites, w.api.RotateAuthority,
		func() { w.api.Cut(pick(w.draws, w.machines...)) },
		func() { w.api.Cut(w.machines...) },
		func() { w.api.Delay(upTo(w.draws, ttl)) },
		func() { w.api.Forbid("list", "pods") },
		func() { w.api.DeleteLease(); end = w.api.Recreate },
	)()
	step()
	w.Pass(upTo(w.draws, ttl))
	end()
}

func (w *workload) delayWrites() { w.api.DelayWrites(upTo(w.draws, 6*ttl)) }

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

func (w *workload) mayTamper() {
	if w.copies = append(w.copies, w.api.Copy()); oneIn(w.draws, 4) {
		w.tamper()
	}
}

// tamper does to the Lease what tools for deploys and backups do.
func (w *workload) tamper() {
	old := pick(w.draws, w.copies...)
	pick(w.draws, w.api.Reset, w.api.Recreate, func() { w.api.Restore(old) }, func() { w.api.Recreate(); w.api.Restore(old) })()
}

// tamperBehindTheCluster shows a wrong roster to a new pod, while a cluster serves that reaches neither that pod nor the API server.
func (w *workload) tamperBehindTheCluster() {
	w.recovers()
	w.api.Cut(w.machines...)
	w.tamper()
	lists := w.api.Requests("list pods")
	if w.addOutsider(); w.api.Requests("list pods") == lists {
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
		w.api.Cut(far...)
	}
	for _, near := range append(slices.Clone(w.machines), m) {
		if !slices.Contains(far, near) {
			near.Cut(far...)
		}
	}
	w.addPod(m)
	w.Pass(upTo(w.draws, 2*ttl))
	w.mayTamper()
	w.Pass(5 * ttl)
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
	writes := w.api.Requests("update leases")
	restart()
	w.Until("a founder writes", func() bool { return w.api.Requests("update leases") > writes })
	w.Pass(upTo(w.draws, 2*ttl))
	if w.api.Heal(); oneIn(w.draws, 2) {
		blackout(&w.group, nil)()
	}
}
