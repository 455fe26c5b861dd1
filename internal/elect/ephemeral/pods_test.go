package ephemeral_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/rules/founding/roster"
)

// A workload is candidates with the default settings in the pods of a bed.
type workload struct {
	*testbed.Cluster
	k      *testbed.Kubernetes
	token  int64 // the latest
	rounds int
	flags  []string // by which the candidates find their cluster
}

// withWitness runs a test once some pods have a cluster with a stored value. They have no Lease at first.
func withWitness(t *testing.T, replicas int, test func(w *workload, pods []*testbed.Member), flags ...string) {
	withSecret.Virtual(t, 0, func(bed *testbed.Cluster) {
		w := &workload{Cluster: bed, k: bed.AddKubernetes()}
		w.k.DeleteLease()
		w.flags = append([]string{w.k.Witness()}, flags...)
		var pods []*testbed.Member
		for range replicas {
			pods = append(pods, w.start(w.create(testbed.Pod{})))
		}
		if replicas > 0 {
			w.electsWithin(pods[0], 0, time.Second)
			w.settle(pods...)
			pods[0].Put("kept", "yes", 0)
		}
		test(w, pods)
	})
}

func (w *workload) create(spec testbed.Pod) *testbed.Member {
	m := w.Add(fmt.Sprint("p", len(w.Members)+1))
	w.k.AddPod(m, spec)
	return m
}

func (w *workload) start(m *testbed.Member, flags ...string) *testbed.Member {
	m.Elect(slices.Concat(w.flags, flags)...).MustHear("hello 1")
	return m
}

// remove deletes a pod in good order.
func (w *workload) remove(m *testbed.Member) {
	w.k.TerminatePod(m)
	m.Stop()
	w.k.DeletePod(m)
}

// lose makes the machine of a pod fall silent. Its process runs on.
func (w *workload) lose(m *testbed.Member) {
	m.Cut(w.Others(m)...)
	w.k.Cut(m)
}

// settle waits until some pods are ready, and the roster has as many of them as may vote.
func (w *workload) settle(pods ...*testbed.Member) {
	w.Helper()
	w.AwaitReady(pods...)
	w.awaitRoster(func(r roster.Roster) bool {
		return r.Next == nil && len(r.Voters) == min(3, len(pods)) && len(w.voters(pods)) == len(r.Voters)
	})
}

func (w *workload) awaitRoster(holds func(roster.Roster) bool) {
	w.Helper()
	w.Await(func(context.Context) error {
		if r := w.k.Roster(); !holds(r) {
			return fmt.Errorf("the roster is %+v", r)
		}
		return nil
	})
}

// voters returns those of some pods that the roster names.
func (w *workload) voters(pods []*testbed.Member) []*testbed.Member {
	return slices.DeleteFunc(slices.Clone(pods), func(m *testbed.Member) bool {
		return !slices.ContainsFunc(w.k.Roster().Voters, func(v roster.Voter) bool { return v.Instance.Name == m.Name })
	})
}

// electsWithin has a pod win and leave a new election, and checks the token and the virtual time that this takes.
func (w *workload) electsWithin(m *testbed.Member, least, most time.Duration) {
	w.Helper()
	w.rounds++
	began, name := time.Now(), fmt.Sprint("job", w.rounds)
	token := m.App().Win(name)
	if took := time.Since(began); took < least || took > most || token <= w.token {
		w.Fatalf("%s has got the token %d after %v; want one above %d after %v to %v", m, token, took, w.token, least, most)
	}
	w.token = token
	m.App().Say("withdraw %s", name)
	m.App().Say("done %s %d", name, token)
}

// foundsNothing lets some time pass, in which the roster's epoch must stay the same.
func (w *workload) foundsNothing(d time.Duration) {
	w.Helper()
	before := w.k.Roster()
	if w.Pass(d); w.k.Roster().Epoch != before.Epoch {
		w.Fatalf("the roster %+v has replaced %+v", w.k.Roster(), before)
	}
}

func killAll(all []*testbed.Member) {
	for _, m := range all {
		m.Kill()
	}
}

var withSecret = testbed.Options{Secret: true}
