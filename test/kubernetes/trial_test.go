//go:build kubernetes && linux

package kubernetes

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
	"testing"
	"time"

	"veche/internal/dev/journal"
	"veche/internal/dev/kubelet"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/rules/founding/roster"
)

// A trial is the application of deploy/kubernetes on a site, from nothing until it is removed again.
type trial struct {
	*site  // with the trial's own test and time line
	shared *site
	row
	kubelet *kubelet.Kubelet
	terms   *journal.Journal

	mu     sync.Mutex       // guards: starts, values
	starts []time.Time      // of stewards
	values map[int64]string // what the master with a token has read
}

// try plays a row, and returns its time without a master and the number of its terms.
func (s *site) try(t *testing.T, r row) (time.Duration, int) {
	own, began := *s, time.Now()
	own.controlPlane = &controlPlane{testbed.Options{Program: filepath.Join(s.image, "veche")}.Processes(t, 0), s.dir, s.addr}
	a := &trial{site: &own, shared: s, row: r, terms: journal.New(), values: map[int64]string{}}
	config := kubelet.Config{API: s.api, Machines: machines, Image: s.image, Relist: kubelet.Relist, Output: a.hear, Notef: a.Notef}
	if r.hasty {
		config.Relist = 0
	}
	a.kubelet = kubelet.Start(t, config)
	defer func() {
		history := a.terms.History()
		for _, term := range history {
			a.Notef("%v is %s, and was the master from %.3f to %.3f", term.Job, a.kubelet.Name(term.Node), term.First.Sub(began).Seconds(), term.Last.Sub(began).Seconds())
		}
		for _, violation := range journal.Violations(history) {
			t.Errorf("two masters, or a falling token: %s", violation)
		}
	}()
	defer a.remove()
	a.awaitMachines()
	gap := r.play(a)
	return gap, len(a.terms.History())
}

// hear takes a line of a pod.
func (a *trial) hear(pod string, number int, line string) bool {
	if a.terms.Record(number, line) {
		return false
	}
	a.Notef("%s: %s", pod, line)
	a.mu.Lock()
	defer a.mu.Unlock()
	var n int64
	var value string
	if _, err := fmt.Sscanf(line, "the steward has started at %d", &n); err == nil {
		a.starts = append(a.starts, time.UnixMicro(n))
	} else if _, err := fmt.Sscanf(line, "the master with token %d reads %s", &n, &value); err == nil {
		a.values[n] = value
	}
	return true
}

// An edit replaces what a regular expression matches in the manifest.
type edit struct{ pattern, with string }

// write puts the manifest into the site's directory.
func (a *trial) write(edits ...edit) {
	a.Helper()
	text, err := os.ReadFile(applicationManifest)
	testenv.Check(a, err)
	for _, e := range edits {
		pattern := regexp.MustCompile(e.pattern)
		if !pattern.Match(text) {
			a.Fatalf("the manifest has nothing like %s", e.pattern)
		}
		text = pattern.ReplaceAll(text, []byte(e.with))
	}
	testenv.Check(a, os.WriteFile(filepath.Join(a.dir, "application.yaml"), text, 0o600))
}

// apply applies the manifest with Erlang nodes, and with the row's replicas and edits.
func (a *trial) apply(edits ...edit) {
	a.Helper()
	a.write(slices.Concat([]edit{{`command: \[/veche\]`, "command: [/node]"}, {`replicas: \d+`, fmt.Sprint("replicas: ", a.replicas)}}, a.edits, edits)...)
	a.must("apply", "--validate=strict", "-f", "application.yaml")
}

// must runs kubectl in the application's namespace, and returns its output.
func (a *trial) must(args ...string) string {
	a.Helper()
	cmd := exec.Command("kubectl", append([]string{"--kubeconfig=config", "--cache-dir=cache", "--namespace=scheduler"}, args...)...)
	cmd.Dir = a.dir
	p := a.Spawn(cmd)
	p.MustExit(0)
	return p.Out.String()
}

func (a *trial) scale(replicas int) {
	a.Helper()
	a.replicas = replicas
	a.must("scale", "deployment/scheduler", fmt.Sprint("--replicas=", replicas))
}

// remove deletes the pods and the Lease.
func (a *trial) remove() {
	a.Helper()
	a.must("delete", "deployment/scheduler", "--cascade=foreground")
	a.Until("no pod is left", func() bool { return len(a.pods()) == 0 })
	a.must("delete", "lease/scheduler", "--ignore-not-found")
}

func (a *trial) get(path string, answer any) {
	a.Helper()
	a.Await(func(ctx context.Context) error { return a.api.Get(ctx, path, answer) })
}

// pods returns the machine of each pod that has not ended, by the pod's name.
func (a *trial) pods() map[string]string {
	a.Helper()
	var list struct{ Items []kubelet.Pod }
	a.get("/api/v1/namespaces/scheduler/pods", &list)
	pods := map[string]string{}
	for _, p := range list.Items {
		if !p.Ended() {
			pods[p.Metadata.Name] = p.Spec.NodeName
		}
	}
	return pods
}

func (a *trial) roster() (r roster.Roster) {
	a.Helper()
	var lease struct {
		Metadata struct{ Annotations map[string]string }
	}
	a.get("/apis/coordination.k8s.io/v1/namespaces/scheduler/leases/scheduler", &lease)
	testenv.Check(a, json.Unmarshal([]byte(cmp.Or(lease.Metadata.Annotations["veche/roster"], "{}")), &r))
	return r
}

// awaitRollout waits until all pods are new and ready, and no other one runs.
func (a *trial) awaitRollout() {
	a.Helper()
	a.Await(func(context.Context) error {
		var d struct {
			Metadata struct{ Generation int }
			Status   struct{ ObservedGeneration, Replicas, UpdatedReplicas, AvailableReplicas int }
		}
		a.get("/apis/apps/v1/namespaces/scheduler/deployments/scheduler", &d)
		s, n := d.Status, a.replicas
		if s.ObservedGeneration < d.Metadata.Generation || s.Replicas != n || s.UpdatedReplicas != n || s.AvailableReplicas != n || len(a.pods()) != n {
			return fmt.Errorf("the deploy has not ended: %+v", d)
		}
		return nil
	})
}

// settle waits for the rollout, for up to three voters on as many machines as there can be, and for a master.
func (a *trial) settle() journal.Term {
	a.Helper()
	a.awaitRollout()
	a.Await(func(context.Context) error {
		r, pods := a.roster(), a.pods()
		used := map[string]bool{}
		for _, v := range r.Voters {
			used[pods[v.Pod.Name]] = true
		}
		if r.Next != nil || len(r.Voters) != min(a.replicas, 3) || used[""] || len(used) != len(slices.Compact(slices.Sorted(maps.Values(pods)))) {
			return fmt.Errorf("the pods are %v, and the roster is %+v", pods, r)
		}
		return nil
	})
	return a.master()
}

// master waits for the next step of a job.
func (a *trial) master() journal.Term {
	a.Helper()
	term, err := a.terms.Master(a.Context())
	testenv.Check(a, err)
	return term
}

// vacancy waits for a master, and returns the longest time without one since a moment.
func (a *trial) vacancy(since time.Time) time.Duration {
	a.Helper()
	until := a.master().Last
	return journal.Vacancy(a.terms.History(), since, until)
}

// started waits until n stewards have started since a moment, and returns when the last of those did.
func (a *trial) started(since time.Time, n int) time.Time {
	a.Helper()
	var starts []time.Time
	a.Until("the stewards have started", func() bool {
		a.mu.Lock()
		defer a.mu.Unlock()
		starts = slices.DeleteFunc(slices.Clone(a.starts), since.After)
		return len(starts) >= n
	})
	slices.SortFunc(starts, time.Time.Compare)
	return starts[n-1]
}

// value returns the stored value, as the master has read it. It is the token of the first master that found none.
func (a *trial) value() (value string) {
	a.Helper()
	a.Until("the master has read the stored value", func() bool {
		token := a.master().Token
		a.mu.Lock()
		defer a.mu.Unlock()
		value = a.values[token]
		return value != ""
	})
	return value
}

// unbroken starts the application, and returns the longest time without a master during an event that must keep the stored value.
func (a *trial) unbroken(event func()) time.Duration {
	a.Helper()
	a.apply()
	a.settle()
	before, began := a.value(), time.Now()
	event()
	a.settle()
	if after := a.value(); after != before {
		a.Errorf("the stored value %s is lost, and a master has stored %s", before, after)
	}
	return a.vacancy(began)
}
