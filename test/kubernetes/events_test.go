//go:build kubernetes && linux

package kubernetes

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"veche/internal/dev/testenv"
	"veche/internal/rules/founding/roster"
)

// Each event returns its longest time without a master.

var (
	withoutProbe = edit{` {10}readinessProbe:.*\n( {12}.*\n)+`, ""}
	fullSurge    = edit{`maxSurge: 1\b`, "maxSurge: 100%"}
	// longestTTL keeps the stalls of a busy machine from ending a cluster.
	longestTTL = edit{`( +)- --ephemeral\n`, "$0$1- --ttl=10s\n"}
	// beforeVeche makes the application as it was without a steward.
	beforeVeche = []edit{withoutProbe, {`(?m)^ {8}veche/lease:.*\n`, ""}, {` +serviceAccountName:.*\n`, ""}, {` +ports:\n.*\n`, ""},
		{`command: .*\n +args:\n( {12}.*\n)+`, "command: [sh, -c, 'trap exit TERM; sleep infinity & wait']\n"}}
)

// asShipped applies the manifest unchanged, and deploys once.
func (a *trial) asShipped() time.Duration {
	a.write()
	a.shell(applyCommand)
	master := a.kubelet.Name(a.settle().Node)
	if log := a.must("logs", master); !strings.Contains(log, "as user 65532") {
		a.Errorf("the master's log does not name its user:\n%s", log)
	}
	a.await("1", "get", "-n", "scheduler", "pdb/scheduler", "-o", "jsonpath={.status.disruptionsAllowed}")
	began := time.Now()
	a.roll("restart")
	return a.vacancy(began)
}

func (a *trial) firstStart() time.Duration {
	began := time.Now()
	a.apply()
	a.settle()
	return a.vacancy(a.started(began, a.replicas))
}

func (a *trial) introduce() time.Duration {
	a.apply(beforeVeche...)
	a.awaitRollout()
	a.must("delete", "lease/scheduler")
	began := time.Now()
	a.apply()
	a.settle()
	return a.vacancy(a.started(began, 1))
}

func (a *trial) wake() time.Duration {
	replicas := a.replicas
	a.firstStart()
	a.scale(0)
	a.awaitRollout()
	a.Notef("the roster is %+v", a.roster())
	began := time.Now()
	a.scale(replicas)
	a.settle()
	return a.vacancy(a.started(began, replicas))
}

// roll replaces all pods by a command of kubectl rollout.
func (a *trial) roll(command string) {
	old := a.pods()
	a.must("rollout", command, "deployment/scheduler")
	a.awaitRollout()
	for name := range a.pods() {
		if old[name] != "" {
			a.Errorf("%s was not replaced", name)
		}
	}
}

func (a *trial) deploy() time.Duration { return a.unbroken(func() { a.roll("restart") }) }

func (a *trial) deployAndRollBack() time.Duration {
	return a.unbroken(func() {
		a.roll("restart")
		a.roll("undo")
	})
}

// rollBackMidway undoes a deploy once its last steward has started.
func (a *trial) rollBackMidway() time.Duration {
	return a.unbroken(func() {
		began := time.Now()
		a.must("rollout", "restart", "deployment/scheduler")
		a.started(began, a.replicas)
		a.must("rollout", "undo", "deployment/scheduler")
	})
}

func (a *trial) killAll() time.Duration {
	a.firstStart()
	before, began := a.value(), time.Now()
	a.kubelet.Kill(slices.Collect(maps.Keys(a.pods()))...)
	if a.value() == before {
		a.Error("the cluster has outlived its pods")
	}
	a.settle()
	return a.vacancy(a.started(began, a.replicas/2+1))
}

// lose powers off the master's machine, or another one that has a pod. It returns once there is a master without it.
func (a *trial) lose(masters bool) {
	pods, old := a.pods(), a.master()
	used := slices.Compact(slices.Sorted(maps.Values(pods)))
	if len(used) != min(a.replicas, len(machines)) {
		a.Fatalf("the pods are not spread: %v", pods)
	}
	machine := used[slices.IndexFunc(used, func(m string) bool { return masters == (m == pods[a.kubelet.Name(old.Node)]) })]
	a.kubelet.PowerOff(machine)
	defer a.kubelet.PowerOn(machine)
	a.Until("no voter is on the lost machine", func() bool {
		return !slices.ContainsFunc(a.roster().Voters, func(v roster.Voter) bool { return pods[v.Pod.Name] == machine })
	})
	_, err := a.terms.Successor(a.Context(), old)
	testenv.Check(a, err)
}

func loseOneOfTwo(masters bool) func(*trial) time.Duration {
	return func(a *trial) time.Duration {
		a.firstStart()
		began := time.Now()
		a.lose(masters)
		a.settle()
		return a.vacancy(began)
	}
}

func (a *trial) loseOneOfThree() time.Duration { return a.unbroken(func() { a.lose(true) }) }

// evict evicts the master, whose object remains.
func (a *trial) evict() time.Duration {
	a.firstStart()
	master, began := a.kubelet.Name(a.master().Node), time.Now()
	a.kubelet.Evict(master)
	a.master()
	a.await("Failed Evicted", "get", "-n", "scheduler", "pod", master, "-o", "jsonpath={.status.phase} {.status.reason}")
	a.settle()
	return a.vacancy(began)
}

// resetLease resets the roster of a living cluster with kubectl replace, while a further pod starts.
func resetLease(flags ...string) func(*trial) time.Duration {
	return func(a *trial) time.Duration {
		return a.unbroken(func() {
			a.write(edit{`(?s)^.*(apiVersion: coordination.*?)---.*`, "$1"})
			a.scale(a.replicas + 1)
			var out string
			a.Await(func(context.Context) (err error) { // it conflicts if the leader writes at that moment
				out, err = a.kubectl(append([]string{"replace", "-f", "application.yaml", "-o", "yaml"}, flags...)...)
				a.Notef("kubectl replace has printed %q", out)
				return err
			})
			if !strings.Contains(out, "kind: Lease") || strings.Contains(out, "veche/roster") {
				a.Errorf("the Lease was not reset:\n%s", out)
			}
		})
	}
}

// outage kills the API server. It kills the master too before it starts the API server again, and does not count that gap.
func (a *trial) outage() (gap time.Duration) {
	a.unbroken(func() {
		began := time.Now()
		a.shared.apiServer.Kill()
		defer a.shared.serveAPI()
		for left := *outageFor; left > 0; left -= time.Minute {
			fmt.Printf("The API server is down for another %v.\n", left)
			<-time.After(min(left, time.Minute))
		}
		gap = a.vacancy(began)
		crashed := time.Now()
		a.kubelet.Kill(a.kubelet.Name(a.master().Node))
		fmt.Printf("A crash of the master during the outage has cost %v.\n", a.vacancy(crashed).Round(time.Millisecond))
	})
	return gap
}
