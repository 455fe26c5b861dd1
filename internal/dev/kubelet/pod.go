//go:build linux

package kubelet

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"veche/internal/dev/child"
	"veche/internal/sys/sleep"
)

const (
	// These are the values of a real kubelet.
	backOffMin, backOffMax = 10 * time.Second, 5 * time.Minute
	graceMin               = 2 * time.Second
)

// A pod is one that is bound to a machine.
type pod struct {
	Pod    // as it was first seen
	k      *Kubelet
	spec   *containerSpec
	number int
	ip     string // also the name of its link at the bridge
	dir    string
	log    *child.Lines
	status *status

	// exists ends with its object, and wanted when its deletion begins.
	exists, wanted context.Context
	forget, delete context.CancelFunc

	grace     atomic.Int64 // in seconds
	evicted   atomic.Bool
	looping   atomic.Bool               // it has often crashed
	container atomic.Pointer[container] // the latest; nil before the first

	// These are set before the first container starts.
	net netns
	env map[string]string
}

func newPod(k *Kubelet, object Pod, number int) *pod {
	p := &pod{Pod: object, k: k, spec: &object.Spec.Containers[0], number: number, dir: filepath.Join(k.dir, object.Metadata.UID)}
	p.ip = fmt.Sprintf("10.244.%d.%d", number/250, number%250+1)
	p.log, p.status = child.NewLines(k.t, p.Metadata.Name, func(string) {}), newStatus()
	p.exists, p.forget = context.WithCancel(k.ctx)
	p.wanted, p.delete = context.WithCancel(p.exists)
	return p
}

// run takes the pod through its life.
func (p *pod) run() {
	var reporter sync.WaitGroup
	reporter.Go(p.report)
	p.status.wait("ContainerCreating", "")
	code, err := p.host()
	if err != nil && p.k.ctx.Err() == nil { // the end of the test may interrupt a start
		p.k.t.Errorf("pod %s: %v", p.Metadata.Name, err)
	}
	p.status.finish(code, p.evicted.Load())
	reporter.Wait()
	<-p.wanted.Done()
	p.tell(func() error {
		options := fields{"gracePeriodSeconds": 0, "preconditions": fields{"uid": p.Metadata.UID}}
		return p.k.API.Do(p.exists, http.MethodDelete, p.path("pods", p.Metadata.Name), options, nil)
	})
}

// host gives the pod its volumes and its network while its container runs, and returns the last exit code.
func (p *pod) host() (code int, err error) {
	defer os.RemoveAll(p.dir)
	p.awaitPower()
	if !p.k.retry(p.wanted, func() error {
		err := p.prepare()
		if err != nil {
			p.status.wait("CreateContainerConfigError", err.Error())
		}
		return err
	}) {
		return killed, nil
	}
	if p.net, err = newNetns(); err != nil {
		return killed, err
	}
	defer p.net.Close()
	if err := p.connect(); err != nil {
		return killed, err
	}
	if p.k.noImages.Load() {
		p.status.lackImage(p.ip)
		<-p.wanted.Done()
		return killed, nil
	}
	return p.keepRunning()
}

// keepRunning restarts the container as the pod's policy says.
func (p *pod) keepRunning() (int, error) {
	for backOff := time.Duration(0); ; backOff = min(max(2*backOff, backOffMin), backOffMax) {
		c, err := p.startContainer()
		if err != nil {
			return killed, err
		}
		p.container.Store(c)
		p.k.Notef("%s has started on %s at %s, as process %d", p.Metadata.Name, p.Spec.NodeName, p.ip, c.first.Pid)
		p.attend(c)
		p.k.Notef("%s has exited with %d", p.Metadata.Name, c.code)
		p.awaitPower()
		p.awaitRelist(p.k.ctx)
		p.status.exit(c.code)
		if policy := p.Spec.RestartPolicy; p.evicted.Load() || p.wanted.Err() != nil || policy == "Never" || policy == "OnFailure" && c.code == 0 {
			return c.code, nil
		}
		if p.looping.Load() {
			backOff = backOffMax
		}
		if backOff > 0 {
			p.status.wait("CrashLoopBackOff", "")
		}
		if !sleep.For(p.wanted, backOff) {
			return c.code, nil
		}
		if err := p.plug(); err != nil { // its machine may have been off
			return c.code, err
		}
	}
}

// attend probes a container, and stops it if the pod is deleted. It returns when the container has ended.
func (p *pod) attend(c *container) {
	var tasks sync.WaitGroup
	defer tasks.Wait()
	tasks.Go(func() { p.renewVolumes(c.life) })
	tasks.Go(func() {
		p.awaitRelist(c.life)
		p.status.start(p.ip, p.spec.ReadinessProbe == nil)
		tasks.Go(func() { p.probe(c, p.spec.ReadinessProbe, p.status.setReady) })
		p.probe(c, p.spec.LivenessProbe, func(alive bool) {
			if !alive && p.wanted.Err() == nil {
				p.stop(c, seconds(p.Spec.TerminationGracePeriodSeconds))
			}
		})
	})
	select {
	case <-c.life.Done():
	case <-p.wanted.Done():
		p.awaitPower() // a machine that is cut off does not learn of the deletion
		p.stop(c, seconds(p.grace.Load()))
	}
}

// stop ends a container within a grace period.
func (p *pod) stop(c *container, grace time.Duration) {
	began := time.Now()
	if hook := p.spec.Lifecycle.PreStop; hook != nil {
		p.perform(c, hook, grace)
	}
	p.k.Notef("%s gets SIGTERM", p.Metadata.Name)
	_ = c.first.Signal(syscall.SIGTERM) // it may have ended
	if sleep.For(c.life, max(grace-time.Since(began), graceMin)) {
		p.k.Notef("%s has outlasted its grace period", p.Metadata.Name)
		_ = c.first.Kill()
	}
	<-c.life.Done()
}

// awaitRelist waits until the pod's kubelet next looks at its containers. The machines do that in turns.
func (p *pod) awaitRelist(ctx context.Context) {
	if period := p.k.Relist; period > 0 {
		turn := period * time.Duration(slices.Index(p.k.Machines, p.Spec.NodeName)) / time.Duration(len(p.k.Machines))
		sleep.For(ctx, period-(time.Duration(time.Now().UnixNano())+turn)%period)
	}
}

func (p *pod) awaitPower() {
	for p.k.off[p.Spec.NodeName].Load() && p.k.ctx.Err() == nil {
		sleep.For(p.k.ctx, retryPause)
	}
}

// tell repeats a request about the pod until it succeeds, or the pod's object is gone.
func (p *pod) tell(request func() error) {
	p.k.retry(p.exists, func() error {
		p.awaitPower()
		if err := request(); !errors.Is(err, errGone) {
			return err
		}
		return nil
	})
}

// report sends the pod's status whenever it has changed, up to the last one.
func (p *pod) report() {
	for range p.status.changed {
		p.tell(func() error {
			patch := fields{"metadata": fields{"uid": p.Metadata.UID}, "status": p.status.render(p.spec)}
			return p.k.API.Do(p.exists, http.MethodPatch, p.path("pods", p.Metadata.Name)+"/status", patch, nil)
		})
	}
}
