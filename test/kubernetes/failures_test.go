//go:build kubernetes && linux

package kubernetes

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"veche/internal/dev/journal"
	"veche/internal/dev/testenv"
	"veche/internal/rules/founding/roster"
)

// This file has the events in which something fails. Each returns its longest time without a master.

// killAll counts from the restart of a majority.
func (a *trial) killAll() time.Duration {
	a.firstStart()
	before, began := a.value(), time.Now()
	a.kubelet.Kill(slices.Collect(maps.Keys(a.pods()))...)
	if a.version != clientGo && a.value() == before {
		a.Error("the cluster has outlived its pods")
	}
	a.settle()
	return a.vacancy(a.started(began, a.replicas/2+1))
}

func (a *trial) killMaster() time.Duration {
	return a.unbroken(func() { a.restart(a.podOf(a.master())) })
}

// crashJob kills the job of the manifest's own command. Kubernetes must see that, and restart the container.
func (a *trial) crashJob() time.Duration {
	a.apply()
	master, began := a.settle(), time.Now()
	pod := a.podOf(master)
	testenv.Check(a, a.kubelet.Command(pod, "sh", "-c", fmt.Sprint("kill -KILL ", master.PID)).Run())
	a.await("1", "get", "-n", a.namespace, "pod", pod, "-o=jsonpath={.status.containerStatuses[0].restartCount}")
	a.settle()
	return a.vacancy(began)
}

// killStandby kills it three times, each time once it votes again.
func (a *trial) killStandby() time.Duration {
	return a.unbroken(func() {
		standby := a.standbys()[0]
		for range 3 {
			a.restart(standby)
			a.settle()
		}
	})
}

// restart kills a container, and waits until it runs again and the process that was killed has no vote.
func (a *trial) restart(pod string) {
	voters, began := a.roster().Voters, time.Now()
	a.kubelet.Kill(pod)
	a.started(began, 1)
	a.awaitNoVoter(func(v roster.Voter) bool { return v.Instance.Name == pod && slices.Contains(voters, v) })
}

// evict evicts the master, whose object remains.
func (a *trial) evict() time.Duration {
	a.firstStart()
	master, began := a.podOf(a.master()), time.Now()
	a.kubelet.Evict(master)
	a.master()
	a.await("Failed Evicted", "get", "-n", a.namespace, "pod", master, "-o=jsonpath={.status.phase} {.status.reason}")
	a.settle()
	return a.vacancy(began)
}

// evictBesideStuckDeploy evicts the master while a new pod lacks its image. It counts from the replacement's start.
func (a *trial) evictBesideStuckDeploy() time.Duration {
	a.firstStart()
	a.kubelet.ServeImages(false)
	a.must("rollout", "restart", "deployment/scheduler")
	a.awaitWaiting("ImagePullBackOff", 1)
	a.kubelet.ServeImages(true)
	began := time.Now()
	a.kubelet.Evict(a.podOf(a.master()))
	return a.vacancy(a.started(began, 1))
}

// loseOnlyPod deletes the pod of a lost machine, as Kubernetes does after minutes.
// It counts from the successor's start.
func (a *trial) loseOnlyPod() time.Duration {
	a.firstStart()
	pod, began := a.podOf(a.master()), time.Now()
	machine := a.pods()[pod]
	a.cordon(machine)
	a.kubelet.PowerOff(machine)
	a.must("delete", "pod", pod, "--wait=false")
	return a.vacancy(a.started(began, 1))
}

func (a *trial) loseMaster() time.Duration {
	return a.unbroken(func() { a.lose(a.podOf(a.master())) })
}

func (a *trial) loseStandby() time.Duration { return a.unbroken(func() { a.lose(a.standbys()[0]) }) }

// lose powers off the machine of a pod, until the others have done without it for a while.
func (a *trial) lose(pod string) {
	pods := a.spread(min(a.replicas, len(machines)))
	a.kubelet.PowerOff(pods[pod])
	a.outlast()
	a.awaitNoVoter(func(v roster.Voter) bool { return pods[v.Instance.Name] == pods[pod] })
	a.kubelet.PowerOn(pods[pod])
}

func (a *trial) loseStandbys() time.Duration {
	a.firstStart()
	pods, standbys, began := a.spread(3), a.standbys(), time.Now()
	a.kubelet.PowerOff(pods[standbys[0]], pods[standbys[1]])
	a.outlast()
	return a.vacancy(began)
}

// A strike hits all pods of some machines, and returns once there is a master elsewhere.
type strike func(a *trial, machines ...string)

// strikeMajority hits the machine of the master and one more, and so two of three voters.
func strikeMajority(hit strike) func(*trial) time.Duration {
	return func(a *trial) time.Duration {
		a.firstStart()
		pods, began := a.spread(3), time.Now()
		first := pods[a.podOf(a.master())]
		hit(a, first, a.machines[slices.IndexFunc(a.machines, func(m string) bool { return m != first })])
		return a.vacancy(began)
	}
}

// onTwoMachines runs the master and a second pod on one machine, and a third pod on another. It hits the first.
func onTwoMachines(hit strike) func(*trial) time.Duration {
	return func(a *trial) time.Duration {
		a.cordon(a.machines[1:]...)
		a.replicas = 2
		a.firstStart()
		a.must("uncordon", a.machines[1])
		a.scale(3)
		master, began := a.podOf(a.settle()), time.Now()
		if pods := a.spread(2); pods[master] != a.machines[0] {
			a.Fatalf("the master %s has the machine to itself: %v", master, pods)
		}
		hit(a, a.machines[0])
		return a.vacancy(began)
	}
}

func (a *trial) powerOff(machines ...string) {
	a.kubelet.PowerOff(machines...)
	a.outlast()
}

// cutOff also deletes the pods by force, although they run on. It ends the cut once the others have a master.
func (a *trial) cutOff(machines ...string) {
	pods := a.podsOn(machines)
	a.cordon(machines...)
	a.kubelet.Cut(machines...)
	a.outlast()
	a.must(append([]string{"delete", "pod", "--force"}, pods...)...)
	if master := a.podOf(a.settle()); slices.Contains(pods, master) {
		a.Errorf("%s is the master, although it is cut off", master)
	}
	a.kubelet.PowerOn(machines...)
	a.masterAfter(5 * time.Second)
}

func (a *trial) crash(machines ...string) {
	pods := a.podsOn(machines)
	a.kubelet.Crash(pods...)
	a.master()
	a.awaitWaiting("CrashLoopBackOff", len(pods))
}

func (a *trial) evictWithoutImage(machines ...string) {
	pods := a.podsOn(machines)
	a.kubelet.ServeImages(false)
	a.kubelet.Evict(pods...)
	a.master()
	a.awaitWaiting("ImagePullBackOff", len(pods))
}

// isolate adds a network policy that keeps the pods from reaching each other.
func (a *trial) isolate() time.Duration {
	a.firstStart()
	began := time.Now()
	a.kubelet.Isolate()
	a.outlast()
	if r := a.roster(); len(r.Voters) > 1 {
		a.Errorf("isolated pods have the roster %+v", r)
	}
	return a.vacancy(began)
}

func (a *trial) loseIsolatedMaster() time.Duration {
	a.isolate()
	began := time.Now()
	a.kubelet.PowerOff(a.spread(a.replicas)[a.podOf(a.master())])
	return a.vacancy(began)
}

// pauseMaster does not count the pause itself if the term survives it.
func (a *trial) pauseMaster() time.Duration {
	a.firstStart()
	began := time.Now()
	a.kubelet.Pause(a.podOf(a.master()), 3*time.Second)
	a.outlast()
	return a.vacancy(began)
}

// outage takes the API server from the pods for some time.
func outage(d time.Duration) func(*trial) time.Duration {
	return func(a *trial) time.Duration {
		a.firstStart()
		began := time.Now()
		a.withoutAPI(d, func() {})
		return a.vacancy(began)
	}
}

func (a *trial) loseStandbyInOutage() time.Duration {
	a.firstStart()
	machine, began := a.spread(a.replicas)[a.standbys()[0]], time.Now()
	a.withoutAPI(6*time.Second, func() { a.kubelet.PowerOff(machine) })
	return a.vacancy(began)
}

// withoutAPI begins an outage with an event, and outlasts its end.
func (a *trial) withoutAPI(d time.Duration, event func()) {
	a.kubelet.ServeAPI(false)
	end := time.After(d)
	event()
	<-time.After(d / 2) // by when no request is under way
	before := a.lease().ResourceVersion
	<-time.After(d / 3)
	if after := a.lease().ResourceVersion; after != before {
		a.Errorf("the Lease has changed from version %s to %s during the outage", before, after)
	}
	<-end
	a.kubelet.ServeAPI(true)
	a.outlast()
}

// killAPIServerAndMaster starts the API server again once there is another master.
func (a *trial) killAPIServerAndMaster() time.Duration {
	return a.unbroken(func() {
		a.shared.apiServer.Kill()
		defer a.shared.serveAPI()
		a.kubelet.Kill(a.podOf(a.outlast()))
		a.master()
	})
}

// outlast waits for a master at a time by which any lease that is no longer renewed has ended.
func (a *trial) outlast() journal.Term { return a.masterAfter(20 * time.Second) }
