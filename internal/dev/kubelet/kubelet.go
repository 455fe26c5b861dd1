//go:build linux

package kubelet

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"veche/internal/dev/testenv"
	"veche/internal/sys/sleep"
)

const (
	// Relist is how often a real kubelet looks for containers that have started or ended.
	Relist = time.Second

	heartbeat  = 5 * time.Second
	retryPause = 250 * time.Millisecond
)

// Config has the settings of a Kubelet.
type Config struct {
	API      *API
	Machines []string
	Team     string        // the value of the machines' label team
	Image    string        // a directory, whose entries appear at the root of each container
	Relist   time.Duration // 0 notices each start and end at once

	// Output gets each line of a container, and reports whether it belongs in the log. Any goroutine may call it.
	Output func(pod string, number int, line string) bool
	// Notef gets what the stand-in does. Any goroutine may call it.
	Notef func(format string, args ...any)
}

// A Kubelet runs the pods of all machines.
type Kubelet struct {
	Config
	t     testing.TB
	ctx   context.Context
	dir   string
	hub   netns
	off   map[string]*atomic.Bool // by machine; also true while it is cut off
	tasks sync.WaitGroup

	isolated, noImages atomic.Bool

	mu         sync.Mutex      // guards: pods, route, closeRoute
	pods       []*pod          // all that it has had, oldest first
	route      context.Context // ends when the pods lose the API server
	closeRoute context.CancelFunc
}

// Start registers the machines, and runs their pods until the test ends.
func Start(t testing.TB, c Config) *Kubelet {
	t.Helper()
	hub, err := newNetns()
	if err != nil {
		t.Fatalf("make a network namespace, which needs root: %v", err)
	}
	k := &Kubelet{Config: c, t: t, ctx: t.Context(), dir: t.TempDir(), hub: hub, off: map[string]*atomic.Bool{}}
	logs := httptest.NewTLSServer(http.HandlerFunc(k.serveLog))
	t.Cleanup(func() {
		logs.Close()
		k.tasks.Wait()
		hub.Close()
	})
	k.route, k.closeRoute = context.WithCancel(k.ctx)
	testenv.Check(t, k.openHub())
	for _, machine := range c.Machines {
		k.off[machine] = new(atomic.Bool)
	}
	for _, machine := range c.Machines {
		k.repeat(heartbeat, func() error { return k.beat(machine, logs.Listener.Addr().(*net.TCPAddr).Port) })
	}
	k.repeat(time.Second, k.watch)
	return k
}

// Name returns that of the pod with a number.
func (k *Kubelet) Name(number int) string { return k.all()[number].Metadata.Name }

func (k *Kubelet) all() []*pod {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Clone(k.pods)
}

func (k *Kubelet) running(match func(*pod) bool) []*pod {
	return slices.DeleteFunc(k.all(), func(p *pod) bool {
		c := p.container.Load()
		return c == nil || c.life.Err() != nil || !match(p)
	})
}

// repeat calls f, with pauses, until the test ends.
func (k *Kubelet) repeat(every time.Duration, f func() error) {
	k.tasks.Go(func() {
		for k.retry(k.ctx, f) {
			sleep.For(k.ctx, every)
		}
	})
}

// retry calls f until it succeeds, and reports false if the context ends first.
func (k *Kubelet) retry(ctx context.Context, f func() error) bool {
	for noted := ""; ctx.Err() == nil; sleep.For(ctx, retryPause) {
		err := f()
		if err == nil {
			return true
		}
		if err.Error() != noted && ctx.Err() == nil {
			noted = err.Error()
			k.Notef("the kubelet tries again: %s", noted)
		}
	}
	return false
}

// beat tells Kubernetes that a machine is ready, and registers it if necessary.
func (k *Kubelet) beat(machine string, logPort int) error {
	if k.off[machine].Load() {
		return nil
	}
	room := fields{"cpu": "64", "memory": "256Gi", "pods": "110"}
	node := fields{"status": fields{
		"capacity": room, "allocatable": room,
		"conditions":      []fields{{"type": "Ready", "status": "True", "reason": "KubeletReady", "lastHeartbeatTime": timestamp()}},
		"addresses":       []fields{{"type": "InternalIP", "address": "127.0.0.1"}},
		"daemonEndpoints": fields{"kubeletEndpoint": fields{"Port": logPort}},
	}}
	err := k.API.Do(k.ctx, http.MethodPatch, "/api/v1/nodes/"+machine+"/status", node, nil)
	if !errors.Is(err, errGone) {
		return err
	}
	labels := fields{"kubernetes.io/hostname": machine, "kubernetes.io/os": "linux", "team": k.Team}
	node["metadata"] = fields{"name": machine, "labels": labels}
	return k.API.Do(k.ctx, http.MethodPost, "/api/v1/nodes", node, nil)
}

// watch follows the pods until the API server ends the watch.
func (k *Kubelet) watch() error {
	var list struct {
		Metadata struct{ ResourceVersion string }
		Items    []Pod
	}
	if err := k.API.Get(k.ctx, "/api/v1/pods", &list); err != nil {
		return err
	}
	for _, p := range k.all() {
		if !slices.ContainsFunc(list.Items, func(o Pod) bool { return o.Metadata.UID == p.Metadata.UID }) {
			k.see(p.Pod, true)
		}
	}
	for _, object := range list.Items {
		k.see(object, false)
	}
	stream, err := k.API.open(k.ctx, http.MethodGet, "/api/v1/pods?watch=true&resourceVersion="+list.Metadata.ResourceVersion, nil)
	if err != nil {
		return err
	}
	defer stream.Close()
	for events := json.NewDecoder(stream); events.More(); {
		var e struct {
			Type   string
			Object Pod
		}
		if err := events.Decode(&e); err != nil {
			return fmt.Errorf("watch the pods: %w", err)
		}
		k.see(e.Object, e.Type == "DELETED")
	}
	return nil
}

// see starts or stops a pod, as its object demands.
func (k *Kubelet) see(object Pod, gone bool) {
	if k.off[object.Spec.NodeName] == nil {
		return // not scheduled yet, or on the machine of another Kubelet
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	i := slices.IndexFunc(k.pods, func(p *pod) bool { return p.Metadata.UID == object.Metadata.UID })
	if i < 0 {
		i = len(k.pods)
		k.pods = append(k.pods, newPod(k, object, i))
		defer k.tasks.Go(k.pods[i].run) // once it knows whether it is deleted
	}
	p := k.pods[i]
	if grace := object.Metadata.DeletionGracePeriodSeconds; grace != nil {
		p.grace.Store(*grace)
		p.delete()
	}
	if gone {
		p.forget()
	}
}

// serveLog answers kubectl logs, with the lines of all runs of the container.
func (k *Kubelet) serveLog(w http.ResponseWriter, r *http.Request) {
	for _, p := range slices.Backward(k.all()) {
		if path.Dir(r.URL.Path) != path.Join("/containerLogs", p.Metadata.Namespace, p.Metadata.Name) {
			continue
		}
		for sent := 0; ; {
			text := p.log.String()
			fmt.Fprint(w, text[sent:])
			sent = len(text)
			if http.NewResponseController(w).Flush() != nil || r.FormValue("follow") != "true" || p.exists.Err() != nil ||
				!sleep.For(r.Context(), retryPause) {
				return
			}
		}
	}
	http.NotFound(w, r)
}
