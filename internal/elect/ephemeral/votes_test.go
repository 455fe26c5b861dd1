package ephemeral_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/rules/founding/roster"
)

const waits, strands = "this voter waits before it ends", "this is the last voter"

// createOn creates a pod for each letter, which names its machine.
func (w *workload) createOn(machines string) (added []*testbed.Member) {
	for _, machine := range machines {
		added = append(added, w.create(testbed.Pod{Machine: string(machine)}))
	}
	return added
}

func (w *workload) startAll(pods []*testbed.Member, flags ...string) []*testbed.Member {
	for _, m := range pods {
		w.start(m, flags...)
	}
	return pods
}

// removeAll deletes some pods at once, calls meanwhile, and returns how long they have taken.
func (w *workload) removeAll(pods []*testbed.Member, meanwhile func()) time.Duration {
	began := time.Now()
	for _, m := range pods {
		w.k.TerminatePod(m)
		m.Terminate()
	}
	meanwhile()
	for _, m := range pods {
		testenv.Check(w, m.Exit())
		w.k.DeletePod(m)
	}
	return time.Since(began)
}

// logged returns how often a text is in all logs.
func (w *workload) logged(text string) (n int) {
	for _, m := range w.Members {
		n += strings.Count(m.Logs(), text)
	}
	return n
}

// wrongAddress returns a flag with which a candidate reaches the others, but they do not reach it.
func (w *workload) wrongAddress() string { return "--advertise-peer=" + w.Add("nowhere").PeerAddr() }

// Goal: a deploy without probes keeps the cluster, and stopping all candidates is quick.
// Method: all old pods are deleted when the new ones have only been created.
func TestLeave_KeepsTheClusterForNewcomers(t *testing.T) {
	testenv.Long(t)
	withWitness(t, 4, func(w *workload, old []*testbed.Member) {
		next := w.createOn("abcd")
		w.removeAll(old, func() { w.Pass(6 * time.Second); w.startAll(next) })
		if w.logged("another candidate to start") != 1 || w.logged(strands) != 0 {
			w.Error("the last voter has not said what it waits for, or has given up")
		}
		w.settle(next...)
		next[0].MustHave("kept", "yes")
		if took := w.removeAll(next, func() {}); took > 3*time.Second {
			w.Errorf("stopping all has taken %v", took)
		}
	})
}

// Goal: a last voter that has waited long for its successors stays until they have taken its vote.
// Method: its links are slow, so that each change of members is uncommitted for a while.
func TestLeave_FinishesALateHandover(t *testing.T) {
	for _, delay := range testenv.Rows([]time.Duration{60, 20, 150, 200}) {
		withWitness(t, 1, func(w *workload, old []*testbed.Member) {
			next := w.createOn("bcd")
			old[0].Delay(delay*time.Millisecond, next...)
			w.removeAll(old, func() { w.Pass(6 * time.Second); w.startAll(next) })
			if old[0].MustLog(waits); w.logged("no other candidate has taken over the vote") != 0 {
				w.Errorf("with a delay of %d ms, the last voter has ended with its vote", delay)
			}
			w.settle(next...)
			next[0].MustHave("kept", "yes")
		})
	}
}

// Goal: the wait of a last voter ends within a grace of 30 s, of which its job has used a part.
// A restart with other settings outlasts it.
func TestLeave_EndsWithinTheGrace(t *testing.T) {
	testenv.Long(t)
	withWitness(t, 0, func(w *workload, _ []*testbed.Member) {
		pods := w.createOn("a")
		again := pods[0].Beside("again")
		w.start(pods[0]).App().Win("job") // the job never says that it is done
		w.createOn("b")
		took := w.removeAll(pods, func() {
			pods[0].MustLog(waits)
			again.Elect(w.k.Witness(), "--heartbeat=40ms")
		})
		if took.Round(time.Second) != 25*time.Second {
			w.Errorf("it has ended after %v", took)
		}
		again.MustLog("it is ending")
		again.App().MustHear("hello 1")
	})
}

// Goal: a last voter does not wait for a candidate that dials out but accepts no connection, and warns of the loss.
// That one then founds a cluster at once, which serves it and a secondary process despite the wrong address.
// Method: its pod lacks the label, since the list would show it at its true address.
func TestLeave_AwaitsNoUnreachableOne(t *testing.T) {
	withWitness(t, 1, func(w *workload, old []*testbed.Member) {
		next, wrong := w.create(testbed.Pod{Unlabelled: true}), w.wrongAddress()
		secondary := next.Beside("further")
		w.start(next, wrong).App().AwaitUnready("the leader cannot connect")
		if took := w.removeAll(old, func() {}); took > 5*time.Second {
			w.Errorf("the last voter has ended after %v", took)
		}
		old[0].MustLog("WARN", strands)
		w.electsWithin(next, 0, 5*time.Second)
		w.electsWithin(w.start(secondary, wrong), 0, time.Second)
	})
}

// Goal: a successor has little to write, since the last voter waits only briefly.
// Method: the disks are large enough for a server's largest segments.
func TestLeave_SuccessorWritesLittle(t *testing.T) {
	testbed.Options{Secret: true, Disk: 64 << 30}.Virtual(t, 0, func(bed *testbed.Cluster) {
		w := &workload{Cluster: bed, k: bed.AddKubernetes()}
		w.flags = []string{w.k.Witness()}
		w.settle(w.start(w.create(testbed.Pod{})))
		next := w.start(w.create(testbed.Pod{}))
		w.remove(w.Members[0])
		w.settle(next)
		var written int64
		segments, _ := filepath.Glob(filepath.Join(next.Dir(), "*", "*", "*.wal"))
		for _, name := range segments {
			info, err := os.Stat(name)
			testenv.Check(w, err)
			written += info.Size()
		}
		if written == 0 || written > 2<<20 {
			w.Errorf("the new voter has written a log of %d bytes", written)
		}
	})
}

// Goal: a leader warns once if the candidates on other machines cannot vote. Votes move once some can, so that the
// cluster outlasts the first machine.
func TestSpread_OverMachines(t *testing.T) {
	testenv.Long(t)
	withWitness(t, 0, func(w *workload, _ []*testbed.Member) {
		const warning = "a quorum of the voters runs on one machine"
		first := w.startAll(w.createOn("aaa"))
		w.settle(first...)
		first[0].Put("kept", "yes", 0)
		w.start(w.createOn("b")[0], w.wrongAddress())
		if w.Pass(70 * time.Second); w.logged(warning) != 1 {
			w.Errorf("there were %d warnings", w.logged(warning))
		}
		others := w.startAll(w.createOn("cd"))
		w.awaitRoster(func(r roster.Roster) bool {
			return r.Next == nil && len(r.Voters) == 3 && len(w.voters(others)) == 2
		})
		killAll(first)
		w.electsWithin(others[0], 0, 5*time.Second)
		others[0].MustHave("kept", "yes")
	})
}

// Goal: zones count before machines, and a name that a shell or a manifest has failed to expand is refused.
func TestSpread_OverZones(t *testing.T) {
	testenv.Long(t)
	withWitness(t, 3, func(w *workload, east []*testbed.Member) {
		others := w.createOn("dd")
		w.start(others[0], "--failure-domain=west")
		w.start(others[1], "--failure-domain=north")
		w.awaitRoster(func(r roster.Roster) bool { return r.Next == nil && len(w.voters(others)) == 2 })
		killAll(east)
		w.electsWithin(others[0], 0, 5*time.Second)
		others[0].MustHave("kept", "yes")
		for _, name := range []string{"$(ZONE)", "a b", strings.Repeat("z", 64)} {
			east[0].Elect(w.k.Witness(), "--failure-domain="+name)
			east[0].MustExit("--failure-domain is")
		}
		east[0].Elect("--peers="+testbed.List(east...), "--failure-domain=east")
		east[0].MustExit("--failure-domain needs")
	}, "--failure-domain=east")
}
