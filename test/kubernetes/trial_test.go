//go:build kubernetes && linux

package kubernetes

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os/exec"
	"path/filepath"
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
	*site  // with the trial's own test, time line and directory
	shared *site
	row
	team      string // the label of its machines
	machines  []string
	namespace string // empty until it exists
	kubelet   *kubelet.Kubelet
	terms     *journal.Journal

	mu     sync.Mutex       // guards: starts, values
	starts []time.Time      // of candidates
	values map[int64]string // what the master with a token has read
}

// try plays a row on machines of its own, and returns its time without a master.
func (s *site) try(t *testing.T, r row, team string) time.Duration {
	own, began := *s, time.Now()
	bed := testbed.Options{Program: filepath.Join(s.image, "veche")}.Processes(t, 0)
	own.controlPlane = &controlPlane{bed, t.TempDir(), s.addr}
	own.run("ln", "-s", filepath.Join(s.dir, "config"), filepath.Join(s.dir, "cache"), own.dir)
	a := &trial{site: &own, shared: s, row: r, team: team, terms: journal.New(), values: map[int64]string{}}
	for _, machine := range machines {
		a.machines = append(a.machines, team+"-"+machine)
	}
	config := kubelet.Config{
		API: s.api, Machines: a.machines, Team: team, Image: s.image, Output: a.hear, Notef: a.Notef,
	}
	if !r.hasty {
		config.Relist = kubelet.Relist
	}
	a.kubelet = kubelet.Start(t, config)
	defer func() {
		history := a.terms.History()
		for _, term := range history {
			a.Notef("%v is %s, and was the master from %.3f to %.3f",
				term.Job, a.podOf(term), term.First.Sub(began).Seconds(), term.Last.Sub(began).Seconds())
		}
		for _, violation := range journal.Violations(history) {
			t.Errorf("two masters, or a falling token: %s", violation)
		}
	}()
	defer a.remove()
	a.awaitMachines(team)
	return r.play(a)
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
	if _, err := fmt.Sscanf(line, "the candidate has started at %d", &n); err == nil {
		a.starts = append(a.starts, time.UnixMicro(n))
	} else if _, err := fmt.Sscanf(line, "the master with token %d reads %s", &n, &value); err == nil {
		a.values[n] = value
	}
	return true
}

// must runs kubectl in the application's namespace, and returns its output.
func (a *trial) must(args ...string) string {
	a.Helper()
	flags := []string{"--kubeconfig=config", "--cache-dir=cache", "--namespace=" + a.namespace}
	cmd := exec.Command("kubectl", append(flags, args...)...)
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

func (a *trial) cordon(machines ...string) {
	a.Helper()
	for _, machine := range machines {
		a.send(http.MethodPatch, "/api/v1/nodes/"+machine, `{"spec": {"unschedulable": true}}`)
	}
}

// remove deletes the Deployment and the machines, so that the control plane has no more work with them.
func (a *trial) remove() {
	a.Helper()
	a.send(http.MethodDelete, "/apis/apps/v1/namespaces/"+cmp.Or(a.namespace, a.team)+"/deployments", "null")
	a.send(http.MethodDelete, "/api/v1/nodes?labelSelector=team="+a.team, "null")
}

// send sends a request with a body in JSON. It costs far less than a run of kubectl.
func (a *trial) send(method, path, format string, args ...any) {
	a.Helper()
	var body map[string]any
	testenv.Check(a, json.Unmarshal(fmt.Appendf(nil, format, args...), &body))
	a.Notef("%s %s", method, path)
	testenv.Check(a, a.api.Do(a.Context(), method, path, body, nil))
}

func (a *trial) get(path string, answer any) {
	a.Helper()
	a.Await(func(ctx context.Context) error { return a.api.Get(ctx, path, answer) })
}

func (a *trial) podObjects() []kubelet.Pod {
	a.Helper()
	var list struct{ Items []kubelet.Pod }
	a.get("/api/v1/namespaces/"+a.namespace+"/pods", &list)
	return list.Items
}

// pods returns the machine of each pod that has not ended, by the pod's name.
func (a *trial) pods() map[string]string {
	a.Helper()
	pods := map[string]string{}
	for _, p := range a.podObjects() {
		if !p.Ended() {
			pods[p.Metadata.Name] = p.Spec.NodeName
		}
	}
	return pods
}

// spread returns the pods, which must be on that many machines.
func (a *trial) spread(machines int) map[string]string {
	a.Helper()
	pods := a.pods()
	if machinesOf(pods) != machines {
		a.Fatalf("the pods are not on %d machines: %v", machines, pods)
	}
	return pods
}

func machinesOf(pods map[string]string) int {
	return len(slices.Compact(slices.Sorted(maps.Values(pods))))
}

func (a *trial) podsOn(machines []string) (names []string) {
	for name, machine := range a.pods() {
		if slices.Contains(machines, machine) {
			names = append(names, name)
		}
	}
	return names
}

func (a *trial) podOf(term journal.Term) string { return a.kubelet.Name(term.Node) }

// standbys returns the pods other than the master.
func (a *trial) standbys() []string {
	pods := a.pods()
	delete(pods, a.podOf(a.master()))
	return slices.Sorted(maps.Keys(pods))
}

// awaitWaiting waits until the containers of n pods wait for a reason.
func (a *trial) awaitWaiting(reason string, n int) {
	a.Helper()
	a.Until(fmt.Sprintf("%d pods are in %s", n, reason), func() bool {
		return n == len(slices.DeleteFunc(a.podObjects(), func(p kubelet.Pod) bool {
			return p.Status.ContainerStatuses == nil || p.Status.ContainerStatuses[0].State.Waiting.Reason != reason
		}))
	})
}

type leaseMeta struct {
	ResourceVersion string
	Annotations     map[string]string
}

func (a *trial) leasePath() string {
	return "/apis/coordination.k8s.io/v1/namespaces/" + a.namespace + "/leases/scheduler"
}

// lease waits until the Lease exists.
func (a *trial) lease() leaseMeta {
	a.Helper()
	var lease struct{ Metadata leaseMeta }
	a.get(a.leasePath(), &lease)
	return lease.Metadata
}

// roster returns that of the Lease. With client-go, it is blank.
func (a *trial) roster() (r roster.Roster) {
	a.Helper()
	testenv.Check(a, json.Unmarshal([]byte(cmp.Or(a.lease().Annotations["veche/roster"], "{}")), &r))
	return r
}

func (a *trial) awaitNoVoter(gone func(roster.Voter) bool) {
	a.Helper()
	a.Until("the roster lacks the voters that are gone", func() bool {
		return !slices.ContainsFunc(a.roster().Voters, gone)
	})
}

// awaitRollout waits until all pods are new and ready, and no other one runs.
func (a *trial) awaitRollout() {
	a.Helper()
	a.Await(func(context.Context) error {
		var d struct {
			Metadata struct{ Generation int }
			Status   struct{ ObservedGeneration, Replicas, UpdatedReplicas, AvailableReplicas int }
		}
		a.get("/apis/apps/v1/namespaces/"+a.namespace+"/deployments/scheduler", &d)
		s, n := d.Status, a.replicas
		counted := s.Replicas == n && s.UpdatedReplicas == n && s.AvailableReplicas == n
		if s.ObservedGeneration < d.Metadata.Generation || !counted || len(a.pods()) != n {
			return fmt.Errorf("the deploy has not ended: %+v", d)
		}
		return nil
	})
}

// settle waits for the rollout, for the voters, and for a master.
func (a *trial) settle() journal.Term {
	a.Helper()
	a.awaitRollout()
	if a.version == clientGo {
		a.started(time.Time{}, a.replicas)
	} else {
		a.Await(func(context.Context) error { return a.checkVoters(a.roster(), a.pods()) })
	}
	return a.master()
}

// checkVoters returns an error unless up to three pods vote, on as many machines as there can be.
// Only two vote on two machines.
func (a *trial) checkVoters(r roster.Roster, pods map[string]string) error {
	used, want := map[string]bool{}, min(a.replicas, 3)
	for _, v := range r.Voters {
		used[pods[v.Instance.Name]] = true
	}
	if machinesOf(pods) == 2 {
		want = 2
	}
	if r.Next != nil || len(r.Voters) != want || used[""] || len(used) != machinesOf(pods) || !r.Timed() {
		return fmt.Errorf("the pods are %v, and the roster is %+v", pods, r)
	}
	return nil
}

// master waits for the next step of a job.
func (a *trial) master() journal.Term {
	a.Helper()
	return a.masterAfter(0)
}

// masterAfter waits for the first step after some time.
func (a *trial) masterAfter(d time.Duration) journal.Term {
	a.Helper()
	then := time.Now().Add(d)
	term, err := a.terms.Find(a.Context(), "a master", func(t journal.Term) bool { return t.Last.After(then) })
	testenv.Check(a, err)
	return term
}

// vacancy waits for a master, and returns the longest time without one since a moment.
func (a *trial) vacancy(since time.Time) time.Duration {
	a.Helper()
	until := a.master().Last
	return journal.Vacancy(a.terms.History(), since, until)
}

// started waits until n candidates have started since a moment, and returns when the last of those did.
func (a *trial) started(since time.Time, n int) time.Time {
	a.Helper()
	var starts []time.Time
	a.Until("the candidates have started", func() bool {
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
	if a.version == clientGo {
		return ""
	}
	a.Until("the master has read the stored value", func() bool {
		token := a.master().Token
		a.mu.Lock()
		defer a.mu.Unlock()
		value = a.values[token]
		return value != ""
	})
	return value
}

// unbroken starts the application, and returns the longest time without a master during an event.
// The event must keep the stored value.
func (a *trial) unbroken(event func()) time.Duration {
	a.Helper()
	a.apply()
	a.settle()
	a.masterAfter(3 * time.Second) // by when Raft's leadership has left the master's machine
	before, began := a.value(), time.Now()
	event()
	a.settle()
	if after := a.value(); after != before {
		a.Errorf("the stored value %s is lost, and a master has stored %s", before, after)
	}
	return a.vacancy(began)
}
