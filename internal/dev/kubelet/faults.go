//go:build linux

package kubelet

import (
	"context"
	"slices"
	"syscall"
	"time"

	"veche/internal/dev/testenv"
	"veche/internal/sys/sleep"
)

// Kill kills the containers of some pods at once. They restart.
func (k *Kubelet) Kill(names ...string) {
	k.Notef("kill %v", names)
	kill(k.named(names))
}

// Crash is like Kill for pods that have often crashed before. They restart only after the longest pause.
func (k *Kubelet) Crash(names ...string) {
	for _, p := range k.named(names) {
		p.looping.Store(true)
	}
	k.Kill(names...)
}

// Evict kills some pods for good, as a kubelet does whose machine lacks memory. Their objects remain.
func (k *Kubelet) Evict(names ...string) {
	k.Notef("evict %v", names)
	pods := k.named(names)
	for _, p := range pods {
		p.evicted.Store(true)
	}
	kill(pods)
}

// Pause stops all processes of a pod, and lets them go on after some time.
func (k *Kubelet) Pause(name string, d time.Duration) {
	k.Notef("pause %s for %v", name, d)
	for _, p := range k.named([]string{name}) {
		signalAll(p.container.Load().first, syscall.SIGSTOP)
		defer signalAll(p.container.Load().first, syscall.SIGCONT)
	}
	sleep.For(k.ctx, d)
}

// PowerOff ends the containers of some machines, of which neither their peers nor Kubernetes learn.
// No pod may be starting or ending there.
func (k *Kubelet) PowerOff(machines ...string) {
	k.t.Helper()
	k.Notef("power %v off", machines)
	kill(k.unplug(machines, "nomaster"))
}

// Cut cuts some machines off. Their containers run on, even if their pods are deleted, and reach only each other.
// No pod may be starting or ending there.
func (k *Kubelet) Cut(machines ...string) {
	k.t.Helper()
	k.Notef("cut %v off", machines)
	k.unplug(machines, "master island")
}

// PowerOn undoes PowerOff and Cut. Unlike real ones, the containers that restart keep their addresses.
func (k *Kubelet) PowerOn(machines ...string) {
	k.t.Helper()
	k.Notef("power %v on", machines)
	for _, p := range k.placed(machines) {
		testenv.Check(k.t, p.plug())
	}
	for _, machine := range machines {
		k.off[machine].Store(false)
	}
}

// Isolate drops all packets between pods from now on, as a network policy can. They still reach the API server.
// No pod may be starting or ending.
func (k *Kubelet) Isolate() {
	k.t.Helper()
	k.Notef("isolate the pods")
	k.isolated.Store(true)
	for _, p := range k.placed(k.Machines) {
		testenv.Check(k.t, p.plug())
	}
}

// ServeAPI sets whether the pods reach the API server. If not, their connections to it are closed at once.
func (k *Kubelet) ServeAPI(up bool) {
	k.Notef("the pods reach the API server: %t", up)
	k.mu.Lock()
	defer k.mu.Unlock()
	if !up {
		k.closeRoute()
	} else if k.route.Err() != nil {
		k.route, k.closeRoute = context.WithCancel(k.ctx)
	}
}

// ServeImages sets whether new pods can pull their image. One that cannot does not try again.
func (k *Kubelet) ServeImages(up bool) {
	k.Notef("new pods get their image: %t", up)
	k.noImages.Store(!up)
}

// unplug silences some machines, and returns their running pods. It attaches the links of those pods to master.
func (k *Kubelet) unplug(machines []string, master string) []*pod {
	k.t.Helper()
	for _, machine := range machines {
		k.off[machine].Store(true)
	}
	pods := k.placed(machines)
	var commands []string
	for _, p := range pods {
		commands = append(commands, "link set "+p.ip+" "+master)
	}
	testenv.Check(k.t, k.hub.ip(commands...))
	return pods
}

func (k *Kubelet) named(names []string) []*pod {
	return k.running(func(p *pod) bool { return slices.Contains(names, p.Metadata.Name) })
}

func (k *Kubelet) placed(machines []string) []*pod {
	return k.running(func(p *pod) bool { return slices.Contains(machines, p.Spec.NodeName) })
}
